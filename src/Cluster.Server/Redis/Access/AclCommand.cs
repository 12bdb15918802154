using System.Security.Cryptography;
using System.Text;
using Cluster.Commands.Access;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Config;
using Cluster.Server.Redis.Protocol;
using Cluster.Server.Users;

namespace Cluster.Server.Redis.Access;

/// <summary>ACL and its subcommands. The cluster stores each change of a user.</summary>
internal static class AclCommand
{
    private const int PasswordBitsMax = 4096;

    private const string NoFile = "ERR This Redis instance is not configured to use an ACL file. Set cluster.resp.acl-file.";

    public static void Acl(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Is(1, "SETUSER"u8)) Set(router, arguments);
        else if (arguments.Is(1, "DELUSER"u8)) Delete(router, Words(arguments, from: 2));
        else if (arguments.Is(1, "LOAD"u8)) Load(router);
        else router.Answer(Answer, arguments);
    }

    private static void Answer(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var access = router.Services.Access;
        switch (arguments.Text(1).ToUpperInvariant())
        {
            case "WHOAMI":
                output.Bulk(Encoding.Latin1.GetBytes(router.Session.User.Rules.Name));
                break;
            case "USERS":
                output.Texts([.. access.All.Select(rules => rules.Name)]);
                break;
            case "LIST":
                output.Texts([.. access.All.Select(rules => rules.ToString())]);
                break;
            case "GETUSER":
                Describe(ref output, access.Find(arguments[2])?.Rules);
                break;
            case "SAVE":
                output.Ok(); // Every change is stored already.
                break;
            case "DRYRUN":
                DryRun(ref output, access, router, arguments);
                break;
            case "CAT" when arguments.Count <= 3:
                Categories(ref output, arguments);
                break;
            case "GENPASS" when arguments.Count <= 3:
                GeneratePassword(ref output, arguments);
                break;
            case "LOG" when arguments.Count <= 3:
                Log(ref output, access.Log, arguments);
                break;
            default:
                Subcommands.HelpOrRefuse(ref output, "acl", arguments);
                break;
        }
    }

    private static void Load(CommandRouter router)
    {
        var services = router.Services;
        if (services.Access.File is { } file) SharedCommands.Commit(router, () => Task.Run(() => LoadAsync(file)), repliesWithCount: false);
        else router.Fail(NoFile);

        async Task<(string? Error, int Deleted)> LoadAsync(AclFile changed)
        {
            if (changed.Load() is { } reason) return ($"ERR the users are unchanged: {reason}", 0);
            ClientKill.CloseRevoked(services, caller: null);
            return (await services.Config.ShareChangedLines().ConfigureAwait(false), 0);
        }
    }

    private static void Set(CommandRouter router, CommandArguments arguments)
    {
        long bytes = 0;
        for (int i = 2; i < arguments.Count; i++) bytes += 1 + arguments[i].Length;
        if (bytes > UserEditor.UserBytesMax)
        {
            router.Fail($"ERR the rules of a user have at most {UserEditor.UserBytesMax} bytes");
            return;
        }

        var change = UserChange.Of(router.Services.Access, Encoding.Latin1.GetString(arguments[2]), Words(arguments, from: 3));
        SharedCommands.Commit(router, new() { User = change });
    }

    private static void Delete(CommandRouter router, string[] names)
    {
        if (names.Contains(AccessControl.DefaultName)) router.Fail("ERR The 'default' user cannot be removed"u8);
        else SharedCommands.DeleteUsers(router, names);
    }

    public static string[] Words(CommandArguments arguments, int from)
    {
        var words = new string[arguments.Count - from];
        for (int i = 0; i < words.Length; i++) words[i] = Encoding.Latin1.GetString(arguments[from + i]);
        return words;
    }

    private static void Describe(ref RespOutput output, UserRules? rules)
    {
        if (rules is null)
        {
            output.Nil();
            return;
        }

        output.MapHeader(7);
        output.Bulk("flags"u8);
        output.SetHeader(rules.Flags.Length);
        foreach (string flag in rules.Flags) output.Bulk(flag);
        output.Bulk("passwords"u8);
        output.Texts(rules.PasswordHashes);
        var selectors = rules.Permissions.Selectors;
        Describe(ref output, selectors[0]);
        output.Bulk("selectors"u8);
        output.ArrayHeader(selectors.Count - 1);
        foreach (var selector in selectors.Skip(1))
        {
            output.MapHeader(4);
            Describe(ref output, selector);
        }
    }

    private static void Describe(ref RespOutput output, Selector selector)
    {
        output.Pair("commands", selector.Commands);
        output.Pair("keys", selector.Keys);
        output.Pair("channels", selector.Channels);
        output.Pair("databases", selector.Databases.Listed is [] ? "" : selector.Databases.ToString());
    }

    private static void DryRun(ref RespOutput output, AccessControl access, CommandRouter router, CommandArguments arguments)
    {
        var tried = arguments.From(3);
        if (access.Find(arguments[2])?.Rules is not { } rules) output.Error($"ERR User '{arguments.Text(2)}' not found");
        else if (CommandTable.Find(tried[0]) is not { } spec || spec.Resolve(tried) is not { } named)
            output.Error($"ERR Command '{tried.Text(0)}' not found");
        else if (!named.Accepts(tried.Count)) output.Error($"ERR wrong number of arguments for '{named.Name}' command");
        else if (rules.Permissions.Check(spec, tried, [], router.Database, router.Services.Node.Databases) is { } denial)
            output.Bulk(denial.Describe(rules.Name, tried, namesObject: true));
        else output.Ok();
    }

    private static void Categories(ref RespOutput output, CommandArguments arguments)
    {
        if (arguments.Count == 2) output.Texts([.. AclCategories.All.Select(entry => entry.Name)]);
        else if (AclCategories.Find(arguments.Text(2)) is var category and not AclCategory.None)
            output.Texts([.. CommandTable.WithSubcommands.Where(spec => spec.IsIn(category)).Select(spec => spec.Name)]);
        else output.Error($"ERR Unknown category '{arguments.Text(2)}'");
    }

    private static void GeneratePassword(ref RespOutput output, CommandArguments arguments)
    {
        long bits = 256;
        if (arguments.Count == 3 && !StrictInteger.TryParse(arguments[2], out bits)) output.Error(CommandCall.NotAnInteger);
        else if (bits is > 0 and <= PasswordBitsMax) output.Bulk(RandomNumberGenerator.GetHexString((int)(bits + 3) / 4, lowercase: true));
        else
        {
            output.Error(
                $"ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to {PasswordBitsMax}");
        }
    }

    private static void Log(ref RespOutput output, AclLog log, CommandArguments arguments)
    {
        long count = 10;
        if (arguments.Count == 3 && arguments.Is(2, "RESET"u8))
        {
            log.Clear();
            output.Ok();
        }
        else if (arguments.Count == 3 && !StrictInteger.TryParse(arguments[2], out count)) output.Error(CommandCall.NotAnInteger);
        else WriteLog(ref output, log.Newest((int)Math.Clamp(count, 0, int.MaxValue)));
    }

    private static void WriteLog(ref RespOutput output, AclLog.Entry[] entries)
    {
        long now = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        output.ArrayHeader(entries.Length);
        foreach (var entry in entries)
        {
            output.MapHeader(10);
            output.Pair("count", entry.Count);
            output.Pair("reason", entry.Event.Reason);
            output.Pair("context", entry.Event.Context);
            output.Pair("object", entry.Event.Object);
            output.Pair("username", entry.Event.User);
            output.Bulk("age-seconds"u8);
            output.Double((now - entry.UpdatedAt) / 1000.0);
            output.Pair("client-info", entry.Client);
            output.Pair("entry-id", entry.Id);
            output.Pair("timestamp-created", entry.CreatedAt);
            output.Pair("timestamp-last-updated", entry.UpdatedAt);
        }
    }
}
