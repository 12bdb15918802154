using Cluster.Actors.Peers.Security;
using Cluster.Actors.PubSub;
using Cluster.Shards.Status;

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
    public static SharedSecrets Passwords(SettingsReader reader)
    {
        if (reader.IsList(PasswordKey))
        {
            const string expected = "a quoted string, or a list of non-empty passwords";
            var list = reader.TextList(PasswordKey, expected);
            return list.Count > 0 && !list.Contains("") ? SharedSecrets.OfPasswords(list) : throw reader.Wrong(PasswordKey, expected);
        }

        string text = reader.Text(PasswordKey);
        string[] words = SharedSecrets.WordsOf(text);
        if (words.Length > 1)
            reader.Warnings.Add(
                $"{PasswordKey} contains spaces, so each word is a password; write [\"one password\"] for a single password");
        return SharedSecrets.OfPasswords(text.Length == 0 ? [] : words.Append(text).Distinct());
    }

    public static ClientLimits Limits(SettingsReader reader)
    {
        const string memoryKey = "cluster.resp.max-memory";
        var container = MemoryPlan.OfContainer();
        long memory = reader.Text(memoryKey) == "auto"
            ? Math.Min(Math.Clamp(container.HeapBytes / 8, AutoMemoryBytesMin, AutoMemoryBytesMax), container.WorkBytesBeside(keyBytes: 0))
            : reader.Size(memoryKey, 16 << 20, 1L << 50);
        var stall = Timeout(reader, "cluster.resp.stall-timeout", TimeSpan.FromDays(1));
        return new ClientLimits(reader.Integer("cluster.resp.max-clients", 1, 1_000_000), memory, stall)
        {
            IdleTimeout = Timeout(reader, "cluster.resp.idle-timeout", TimeSpan.FromDays(365)),
            KeepAlive = Timeout(reader, "cluster.resp.tcp-keepalive", TimeSpan.FromSeconds(ClientLimits.KeepAliveSecondsMax)),
            PushBytesMax = reader.Size("cluster.resp.max-push-buffer", 64 << 10, 1L << 40),
            ReplyBuffer = new OutputLimit(reader.Size("cluster.resp.max-reply-buffer", 0, 1L << 50)),
        };
    }

    public static DataLimit DataLimitOf(SettingsReader reader) => new(
        reader.Size("cluster.maxmemory", 0, 1L << 60),
        reader.Choice("cluster.maxmemory-policy", EvictionPolicy.All.Select(policy => (policy.Name, policy)).ToArray()));

    public static NotificationFlags Notifications(SettingsReader reader) =>
        NotificationFlags.TryParse(reader.Text(NotificationsKey), out var flags)
            ? reader.Spelled(NotificationsKey, flags, flags.ToString())
            : throw reader.Wrong(NotificationsKey, $"letters of {NotificationFlags.Allowed}");

    public static string[] FirstUsers(SettingsReader reader) => reader.IsList(FirstUsersKey)
        ? [.. reader.TextList(FirstUsersKey, "a list")]
        : throw reader.WrongSecret(FirstUsersKey, "a list of lines such as \"user NAME RULE ...\"");

    private static TimeSpan Timeout(SettingsReader reader, string key, TimeSpan max)
    {
        var timeout = reader.Duration(key, TimeSpan.Zero, max);
        if (timeout > TimeSpan.Zero && timeout < TimeSpan.FromSeconds(1)) throw reader.Wrong(key, "0, or a duration of at least 1s");
        return timeout;
    }
}
