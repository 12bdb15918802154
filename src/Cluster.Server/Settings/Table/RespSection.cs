using Cluster.Actors.Peers.Security;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Users;
using Cluster.Shards.PubSub;
using Cluster.Storage.Keys.Spaces;
using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>The ports for Redis clients.</summary>
internal static class RespSection
{
    public static readonly SettingGroup Top = new();

    private static readonly SettingGroup RespGroup = Top.Group("resp", """
    Clients: the Redis protocol.
    """);

    public static readonly Setting<string> Host = RespGroup.Add("host", Quoted("127.0.0.1"), OfNode, Text, """
    Address to listen on.
    """);

    public static readonly Setting<int> Port = RespGroup.Add("port", "7379", OfNode, PortNumber, """
    0 = any free port; the ready line says which.
    """);

    public static readonly Setting<string> AnnounceHost = RespGroup.Add("announce-host", Empty, OfNode, Text, """
    The host that the node announces to clients and other nodes. Empty = host.
    """);

    public static readonly Setting<int> AnnouncePort = RespGroup.Add("announce-port", "0", OfNode, PortNumber, """
    The port that the node announces. 0 = port.
    """);

    public static readonly Setting<SharedSecrets> Password = RespGroup.Add(
        "password", Empty, Founding, Custom(ClientSettings.ReadPasswords) with { Secrecy = Secrecy.Credential }, """
    The password for AUTH and HELLO 3 AUTH default. Empty = anyone who reaches the port can read and write.
    To rotate it, list several, separated by spaces. For a password with spaces, write a list: ["one password", "another"].
    A new cluster stores it. A node that starts with another one than before stores that in its place.
    """, changedBy: "CONFIG SET requirepass");

    public static readonly Setting<string> AclFile = RespGroup.Add("acl-file", Empty, OfNode, FilePath, """
    A file of users in the format of Redis, with lines like: user app on >secret ~app:* +@all -@dangerous. It is read again when it
    changes. A line for the user "default" overrides the password above. A new cluster stores these users, and a line that is changed or
    removed later changes the stored user too. Empty = none.
    """);

    public static readonly Setting<string[]> FirstUsers = RespGroup.Add(
        "first-users", "[]", Founding, Custom(ClientSettings.ReadUserLines) with { Secrecy = Secrecy.Hidden }, """
    Users that a new cluster stores, as lines of such a file. The password and the file above override them.
    """, changedBy: "ACL SETUSER");

    public static readonly Setting<int> MaxClients = RespGroup.Add("max-clients", "10000", OfNode, Integer(1, 1_000_000), """
    Further connections get "-ERR max number of clients reached". Lowered, with a warning, for lack of open files or memory.
    """);

    public static readonly Setting<long?> MaxMemory = RespGroup.Add("max-memory", "auto", OfNode, OrAuto(Size(16 << 20, 1L << 50)), """
    Commands and replies that the node holds for all clients together. Above it the connections that hold the most are closed.
    auto = an eighth of the available memory, at least 512MiB and at most 2GiB. Unit: bytes.
    Clients never get more than their part of cluster.memory-limit.
    """);

    public static readonly Setting<long> MaxReplyBuffer = RespGroup.Add("max-reply-buffer", "0", OfNode, Size(0, 1L << 50), """
    A connection is closed when this much of its replies waits for it to read. 0 = no limit of its own. Unit: bytes.
    """);

    public static readonly Setting<TimeSpan> StallTimeout = RespGroup.Add("stall-timeout", "60s", OfNode, TimeoutOrZero("1d"), """
    A connection is closed after this long without progress in a command, in a reply, or before AUTH.
    It also holds for consumers of a feed. 0 = never. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> IdleTimeout = RespGroup.Add("idle-timeout", "0", OfNode, TimeoutOrZero("365d"), """
    A connection is closed after this long without a command. Subscribers and blocked clients stay. 0 = never. Unit: duration.
    """);

    public static readonly Setting<TimeSpan> TcpKeepAlive = RespGroup.Add(
        "tcp-keepalive", "300s", OfNode, TimeoutOrZero($"{ClientLimits.KeepAliveSecondsMax}s"), """
    TCP probes a connection that has been silent this long. A client that has vanished is closed after twice this time.
    0 = never. Unit: duration.
    """);

    public static readonly Setting<long> MaxPushBuffer = RespGroup.Add("max-push-buffer", "32MiB", OfNode, Size(64 << 10, 1L << 40), """
    A connection is closed when it has more unread messages, invalidations or lines of MONITOR than this. Unit: bytes.
    """);

    public static readonly Setting<NotificationFlags> NotifyKeyspaceEvents = RespGroup.Add(
        "notify-keyspace-events", Empty, Stored, Custom(ClientSettings.ReadNotifications), """
    Which keyspace notifications the shards send, in Redis's letters, like "KEA". CONFIG SET changes it too. Empty = none.
    """);

    public static readonly Setting<int> Databases = RespGroup.Add("databases", "16", Stored, Integer(1, DatabaseTable.CountMax), """
    The number of databases, 1 to 128. It is read when the cluster forms. CONFIG SET can raise it, but never lowers it.
    """);

    public static readonly Setting<bool> ReadOnly = RespGroup.Add("readonly", "off", OfNode, Switch, """
    For a reader whose clients cannot send READONLY. on = it serves their reads, which may be stale, and refuses their writes until they
    send READWRITE. It has no effect on a voter, and so ends when the reader is promoted.
    """);

    public static readonly Setting<bool> Tls = RespGroup.Add("tls", "off", OfNode, Switch, """
    on = clients connect with TLS, using the certificate of cluster.tls. A renewed certificate applies to new connections.
    """);

    private static readonly SettingGroup SentinelGroup = Top.Group("sentinel", """
    For clients that find their server through Redis Sentinel. The host and TLS are those of cluster.resp.
    """);

    public static readonly Setting<int> SentinelPort = SentinelGroup.Add("port", "0", OfNode, PortNumber, """
    Usually 26379. It needs no password, and shows only the nodes' addresses. 0 = off.
    """);

    public static readonly Setting<string> SentinelMasterName = SentinelGroup.Add("master-name", Quoted("mymaster"), Stored, Text, """
    The name that clients ask for.
    """);
}
