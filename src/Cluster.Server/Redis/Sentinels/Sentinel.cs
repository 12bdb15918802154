using System.Text;
using Cluster.Server.Redis.Commands;
using Cluster.Shards.PubSub;
using Cluster.Shards.Topology;
using ClusterConnections;

namespace Cluster.Server.Redis.Sentinels;

/// <summary>
/// Tells Sentinel clients which node to use. Any node would serve them, so an outdated answer does no harm. It names the leader of the
/// first shard that serves, because all nodes agree on it and it reaches a majority.
/// </summary>
internal sealed class Sentinel(string masterName, ITopologyView topology)
{
    /// <summary>Sentinel clients send a few short commands.</summary>
    private const long ClientBytesMax = 16 << 20;

    private NodeView? _announced;

    public string MasterName => masterName;

    /// <summary>Apart from the channels of applications.</summary>
    public Broker Events { get; } = new();

    /// <summary>Null during an election, and while this node is cut off. Clients then ask the next Sentinel.</summary>
    public NodeView? Master => topology.Current.Primary;

    /// <summary>What the connections of the Sentinel port share. It has no shards, so no command there can reach data.</summary>
    public static RespServices ServicesBeside(RespServices node, string masterName) =>
        new(node.NodeId, node.Node.NodeName, node.Topology, new() { Version = node.Options.Version, Routing = node.Options.Routing })
        {
            Sentinel = new Sentinel(masterName, node.Topology),
            Guard = new ClientGuard(node.Guard.Limits with { MemoryBytesMax = ClientBytesMax }),
        };

    public void AnnounceChange()
    {
        if (Master is not { } master || Interlocked.Exchange(ref _announced, master) is not { } old || old.Resp == master.Resp) return;
        var (from, to) = (HostAndPort.Parse(old.Resp), HostAndPort.Parse(master.Resp));
        byte[] message = Encoding.UTF8.GetBytes($"{masterName} {from.Host} {from.Port} {to.Host} {to.Port}");
        Events.Publish(TopicKind.Channel, "+switch-master"u8, message, out _);
    }
}
