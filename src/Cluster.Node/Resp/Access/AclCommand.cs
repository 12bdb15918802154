using System.Security.Cryptography;
using System.Text;

namespace Cluster.Node.Resp;

/// <summary>ACL and its subcommands. As in a Redis Cluster, each concerns only the node that receives it.</summary>
internal static class AclCommand
{
    private const int PasswordBitsMax = 4096;

    private const string NoFile = "ERR This Redis instance is not configured to use an ACL file. Set cluster.resp.acl-file.";

    public static void Answer(ref RespOutput output, CommandRouter router, CommandArguments arguments)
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
            case "SETUSER":
                output.OkUnless(Set(access, arguments));
                ClientKill.CloseRevoked(router.Services, router.Session);
                break;
            case "DELUSER":
                Delete(ref output, access, arguments);
                ClientKill.CloseRevoked(router.Services, router.Session);
                break;
            case "LOAD":
                output.OkUnless(access.File is null ? NoFile : Failure("the users are unchanged", access.File.Load()));
                ClientKill.CloseRevoked(router.Services, router.Session);
                break;
            case "SAVE":
                output.OkUnless(access.File is null ? NoFile : Failure("the users were not saved", access.File.Save()));
                break;
            case "DRYRUN":
                DryRun(ref output, access, arguments);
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

    private static string? Failure(string outcome, string? reason) => reason is null ? null : $"ERR {outcome}: {reason}";

    private static string? Set(AccessControl access, CommandArguments arguments)
    {
        long bytes = 0;
        for (int i = 2; i < arguments.Count; i++) bytes += 1 + arguments[i].Length;
        if (bytes > UserEditor.UserBytesMax) return $"ERR the rules of a user have at most {UserEditor.UserBytesMax} bytes";
        var rules = new List<string>();
        for (int i = 3; i < arguments.Count; i++) rules.Add(Encoding.Latin1.GetString(arguments[i]));
        if (access.Set(Encoding.Latin1.GetString(arguments[2]), rules) is not { } error) return null;
        return error.Rule is null ? "ERR " + error.Reason : $"ERR Error in ACL SETUSER modifier '{error.Rule}': {error.Reason}";
    }

    private static void Delete(ref RespOutput output, AccessControl access, CommandArguments arguments)
    {
        for (int i = 2; i < arguments.Count; i++)
        {
            if (!arguments[i].SequenceEqual("default"u8)) continue;
            output.Error("ERR The 'default' user cannot be removed"u8);
            return;
        }

        int deleted = 0;
        for (int i = 2; i < arguments.Count; i++) deleted += access.Delete(Encoding.Latin1.GetString(arguments[i])) ? 1 : 0;
        output.Integer(deleted);
    }

    private static void Describe(ref RespOutput output, UserRules? rules)
    {
        if (rules is null)
        {
            output.Nil();
            return;
        }

        output.MapHeader(6);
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
            output.MapHeader(3);
            Describe(ref output, selector);
        }
    }

    private static void Describe(ref RespOutput output, Selector selector)
    {
        output.Pair("commands", selector.Commands);
        output.Pair("keys", selector.Keys);
        output.Pair("channels", selector.Channels);
    }

    private static void DryRun(ref RespOutput output, AccessControl access, CommandArguments arguments)
    {
        var tried = arguments.From(3);
        if (access.Find(arguments[2])?.Rules is not { } rules) output.Error($"ERR User '{arguments.Text(2)}' not found");
        else if (CommandTable.Find(tried[0]) is not { } spec || spec.Resolve(tried) is not { } named)
            output.Error($"ERR Command '{tried.Text(0)}' not found");
        else if (!named.Accepts(tried.Count)) output.Error($"ERR wrong number of arguments for '{named.Name}' command");
        else if (rules.Permissions.Check(spec, tried, []) is { } denial) output.Bulk(denial.Describe(rules.Name, tried, namesObject: true));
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
        else log.Write(ref output, (int)Math.Clamp(count, 0, int.MaxValue));
    }
}
