namespace Cluster.Server.Settings;

/// <summary>How a node serves a key whose shard it does not lead.</summary>
internal enum Routing
{
    Forward,
    Redirect,
}
