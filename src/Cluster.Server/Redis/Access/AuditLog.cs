using System.Net;
using System.Text;
using Cluster.Commands.Access;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Control.Health;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Config;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Batches;
using Cluster.Shards.Threads;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Redis.Access;

/// <summary>Logs the administrative actions on both ports with their user, and without passwords or hashes. It may block.</summary>
internal sealed class AuditLog(ILogger log)
{
    private const int WordsMax = 64, WordBytesMax = 128;
    private const string Redacted = "(redacted)";

    private static readonly string[] PlainRules =
    [
        "on", "off", "nopass", "resetpass", "reset", "allkeys", "resetkeys", "allchannels", "resetchannels", "allcommands", "nocommands",
        "alldbs", "resetdbs", "clearselectors", HttpGrant.ResetRule,
    ];

    /// <summary>Whether some form of the command or subcommand is logged.</summary>
    public static bool Covers(string name, CommandTraits traits) => name switch
    {
        "flushall" or "flushdb" or "swapdb" or "monitor" or "script|flush" or "import.claim" => true,
        "function|load" or "function|delete" or "function|flush" or "function|restore" => true,
        "cluster|placement" or "client|no-evict" or "client|unblock" => false,
        _ => traits.HasFlag(CommandTraits.Admin)
            && (traits.HasFlag(CommandTraits.ChangesNode) || name.StartsWith("cluster|", StringComparison.Ordinal)),
    };

    /// <summary>Whether this very command is logged, because it changes the cluster or a whole database.</summary>
    public static bool Logs(CommandSpec named, CommandArguments arguments)
    {
        string third = arguments.Count > 2 ? arguments.Text(2).ToUpperInvariant() : "";
        bool onlyShows = (named.Name, third)
            is ("acl|log", not "RESET") or ("cluster|level", "") or ("cluster|archive", "STATUS") or ("cluster|replslot", "LIST")
            or ("cluster|reshard", "STATUS");
        // A consumer acknowledges all the time.
        return named.IsAudited && !onlyShows && (named.Name, third) is not ("cluster|replslot", "ADVANCE");
    }

    /// <summary>Called before the command runs, so a command that ends its own connection or user is logged too.</summary>
    public void Command(ClientSession session, CommandSpec named, CommandArguments arguments)
    {
        if (!Logs(named, arguments)) return;
        var words = new List<string>();
        for (int i = 0; i < Math.Min(arguments.Count, WordsMax); i++)
            words.Add(i > 2 && MayBeSecret(named.Name, arguments, i) ? Redacted : TextOf(arguments[i]));
        if (arguments.Count > WordsMax) words.Add($"({arguments.Count - WordsMax} more)");
        string user = AclText.ToUnicode(session.User.Rules.Name);
        log.LogInformation("user {User} at {Client}: {Action}", Printable(user), session.Remote, string.Join(' ', words));
    }

    public void Request(string user, EndPoint? client, string action, int status) =>
        log.LogInformation("user {User} at {Client}: {Action} (HTTP {Status})", Printable(user), $"{client}", Printable(action), status);

    /// <summary>It does not block, because a connection's event loop calls it.</summary>
    public void Refused(CrossShardRefusals refusals) =>
        NodePools.PostForClients(() => log.LogWarning("{Refusals}", $"{refusals.ToAdvice()}"));

    /// <summary>A word that is no known rule, or the value of an unknown setting, may be a password with a typing error.</summary>
    private static bool MayBeSecret(string command, CommandArguments arguments, int index) => command switch
    {
        "acl|setuser" => arguments.Text(index).ToLowerInvariant() is var rule && (rule.AsSpan().ContainsAny("><#!")
            || !(rule is ['+' or '-' or '~' or '%' or '&' or '(', ..] or ['d', 'b', '=', ..] || PlainRules.Contains(rule)
                || HttpGrant.Parse(rule) is not null)),
        "config|set" when StoredSettingCommands.KeyOf(arguments.Text(index - index % 2)) is { } key && SettingScopes.Stored.Contains(key) =>
            index % 2 == 1 && key is "cluster.archive.url" or "cluster.archive.recipients",
        "config|set" => ConfigSettings.Find(arguments.Text(index - index % 2).ToLowerInvariant()) is not { } setting
            || (index % 2 == 1 && setting.Name == AccessSettings.Password),
        _ => false,
    };

    private static string TextOf(ReadOnlySpan<byte> word) =>
        Printable(Encoding.UTF8.GetString(word[..Math.Min(word.Length, WordBytesMax)]));

    private static string Printable(string text) => string.Concat(text.Select(letter => char.IsControl(letter) ? '?' : letter));
}
