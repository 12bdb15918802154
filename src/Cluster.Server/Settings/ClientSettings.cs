using Cluster.Actors.Peers.Security;
using Cluster.Commands.Execution;
using Cluster.Platform.Memory;
using Cluster.Server.Settings.Table;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Settings;

/// <summary>Reads the passwords and limits of cluster.resp.</summary>
internal static class ClientSettings
{
    public const string PasswordKey = "cluster.resp.password";
    public const string AclFileKey = "cluster.resp.acl-file";
    public const string FirstUsersKey = "cluster.resp.first-users";
    public const string NotificationsKey = "cluster.resp.notify-keyspace-events";

    /// <summary>Enough for one command of the maximum size.</summary>
    private const long AutoMemoryBytesMin = 512L << 20;

    private const long AutoMemoryBytesMax = 2L << 30;

    /// <summary>Only the empty string disables authentication.</summary>
    public static SharedSecrets ReadPasswords(SettingsReader reader, string key)
    {
        if (reader.IsList(key))
        {
            const string expected = "a quoted string, or a list of non-empty passwords";
            var list = reader.TextList(key, expected);
            return list.Count > 0 && !list.Contains("") ? SharedSecrets.OfPasswords(list) : throw reader.Wrong(key, expected);
        }

        string text = reader.Text(key);
        string[] words = SharedSecrets.WordsOf(text);
        if (words.Length > 1)
            reader.Warnings.Add($"{key} contains spaces, so each word is a password; write [\"one password\"] for a single password");
        return SharedSecrets.OfPasswords(text.Length == 0 ? [] : words.Append(text).Distinct());
    }

    public static ClientLimits Limits(SettingsReader reader)
    {
        long memory = reader.Get(RespSection.MaxMemory) ?? AutoMemoryBytes(MemoryPlan.OfContainer());
        return new ClientLimits(reader.Get(RespSection.MaxClients), memory, reader.Get(RespSection.StallTimeout))
        {
            IdleTimeout = reader.Get(RespSection.IdleTimeout),
            KeepAlive = reader.Get(RespSection.TcpKeepAlive),
            PushBytesMax = reader.Get(RespSection.MaxPushBuffer),
            ReplyBuffer = new OutputLimit(reader.Get(RespSection.MaxReplyBuffer)),
        };
    }

    public static NotificationFlags ReadNotifications(SettingsReader reader, string key) =>
        NotificationFlags.TryParse(reader.Text(key), out var flags)
            ? reader.Spelled(key, flags, flags.ToString())
            : throw reader.Wrong(key, $"letters of {NotificationFlags.Allowed}");

    public static string[] ReadUserLines(SettingsReader reader, string key) => reader.IsList(key)
        ? [.. reader.TextList(key, "a list")]
        : throw reader.WrongSecret(key, "a list of lines such as \"user NAME RULE ...\"");

    private static long AutoMemoryBytes(MemoryPlan container) =>
        Math.Min(Math.Clamp(container.HeapBytes / 8, AutoMemoryBytesMin, AutoMemoryBytesMax), container.WorkBytesBeside(keyBytes: 0));
}
