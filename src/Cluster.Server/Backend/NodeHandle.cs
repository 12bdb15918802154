using Cluster.Shards.Topology;

namespace Cluster.Server.Backend;

/// <summary>What a service needs of the node that it runs on. It holds no state of its own. Any thread.</summary>
internal sealed class NodeHandle(
    Guid nodeId, string nodeName, ITopologyView topology, TimeSpan writeTimeout, Func<RespBackend?> backend, Func<string> loading)
{
    public Guid NodeId => nodeId;

    public string NodeName => nodeName;

    public ITopologyView Topology => topology;

    public TimeSpan WriteTimeout => writeTimeout;

    /// <summary>Null while the shards are not known or not open.</summary>
    public RespBackend? Backend => backend();

    /// <summary>How many databases there are. It is only a guess before the node serves.</summary>
    public int Databases => Backend?.Router.Databases ?? Commands.Keys.Databases.Usual;

    /// <summary>Why the node does not serve yet: an error text that starts with LOADING.</summary>
    public string Loading => loading();

    /// <summary>This node has a name before it is in the topology.</summary>
    public string NameOf(Guid node) => node == NodeId ? NodeName : Topology.Current.NameOf(node);
}
