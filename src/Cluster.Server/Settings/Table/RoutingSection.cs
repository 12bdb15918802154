using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>What the cluster looks like to a Redis client.</summary>
internal static class RoutingSection
{
    public static readonly SettingGroup Top = new();

    public static readonly Setting<Routing> RoutingMode = Top.Add(
        "routing", "forward", Stored, Choice(("forward", Routing.Forward), ("redirect", Routing.Redirect)), """
    What a node does with a key whose shard another node leads. forward = it passes the command on.
    redirect = it replies -MOVED. Commands for a shard without a known leader still wait and are forwarded.
    """);

    public static readonly Setting<Identity> ShownIdentity = Top.Add("identity", "auto", Stored, Custom(ReadIdentity), """
    What HELLO, INFO and CLUSTER tell clients. cluster = a node of a Redis Cluster, with a slot map.
    standalone = a single Redis server, for software that knows no cluster. It needs routing = forward.
    auto = standalone, or cluster with routing = redirect. A cluster that stores no value has cluster.
    CLUSTER IDENTITY and `cluster reshard --standalone` override it for all nodes.
    """, changedBy: "CLUSTER IDENTITY");

    public static readonly Setting<KeyScope> ScopeOfKeys = Top.Add(
        "key-scope", "auto", Stored, Choice(("auto", KeyScope.Auto), ("cluster", KeyScope.Cluster), ("node", KeyScope.Node)), """
    Which keys DBSIZE, SCAN and INFO keyspace cover. cluster = all, for clients that ask one node. node = those of the shards that
    this node leads, for cluster clients that ask every master. auto = node for a connection whose name ends in ":per-node", else
    cluster; but DBSIZE and INFO also count by node for a connection that sends CLUSTER NODES before any command on keys.
    CLUSTER SCOPE overrides it for one connection.
    """);

    private static Identity ReadIdentity(SettingsReader reader, string key)
    {
        if (reader.Choice<Identity?>(key, ("cluster", Identity.Cluster), ("standalone", Identity.Standalone), ("auto", null)) is { } chosen)
            return chosen;
        return reader.Get(RoutingMode) == Routing.Redirect
            ? reader.Spelled(key, Identity.Cluster, "cluster")
            : reader.Spelled(key, Identity.Standalone, "standalone");
    }
}
