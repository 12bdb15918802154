namespace Cluster.Server.Settings;

/// <summary>What a node tells clients that it is, in HELLO, INFO and CLUSTER.</summary>
internal enum Identity
{
    /// <summary>A node of a Redis Cluster, with a slot map.</summary>
    Cluster,

    /// <summary>A single Redis server. Clients then send it every command, whatever the slots of its keys.</summary>
    Standalone,
}
