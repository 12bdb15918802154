namespace Cluster.Server.Backend;

/// <summary>What a service needs of the node that it runs on. It holds no state of its own. Any thread.</summary>
internal sealed class NodeHandle(Guid nodeId, ITopologyView topology, TimeSpan writeTimeout, Func<RespBackend?> backend)
{
    public Guid NodeId => nodeId;

    public ITopologyView Topology => topology;

    public TimeSpan WriteTimeout => writeTimeout;

    /// <summary>Null while the shards are not known or not open.</summary>
    public RespBackend? Backend => backend();
}
