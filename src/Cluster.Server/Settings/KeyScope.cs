namespace Cluster.Server.Settings;

/// <summary>Which keys DBSIZE, SCAN and INFO keyspace cover.</summary>
internal enum KeyScope
{
    /// <summary><see cref="Node"/> for a connection that is named as a cluster client, else <see cref="Cluster"/>.</summary>
    Auto,

    /// <summary>All shards: for clients that ask one node.</summary>
    Cluster,

    /// <summary>The shards that this node leads: for clients that ask every master.</summary>
    Node,
}
