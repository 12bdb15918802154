using Cluster.Actors.Peers;
using Cluster.Shards.Clocks;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Simulation.Checks;
using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.World;

/// <summary>An encoded shard message or a heartbeat, in transit between two nodes.</summary>
internal sealed class Packet(Network network, SimulatedNode from, SimulatedNode to) : SimulationEvent
{
    public SimulatedNode From { get; } = from;

    public SimulatedNode To => to;

    public ClusterLineage Lineage { get; } = from.Lineage;

    /// <summary>The id of the sending actor system.</summary>
    public long Sender { get; init; }

    /// <summary>The id of the actor system that the sender is linked with. Any other one takes the packet as a handshake.</summary>
    public long Receiver { get; init; }

    public long Hybrid { get; init; }

    public int Shard { get; set; }

    public PeerItemKind Kind { get; set; }

    public bool IsData { get; set; }

    /// <summary>For the checks alone.</summary>
    public ForwardSource Source { get; set; }

    /// <summary>Null in a heartbeat.</summary>
    public byte[]? Body { get; set; }

    public ClockReading? Reading { get; set; }

    public NodeHeartbeat? Heartbeat { get; set; }

    public TopologyContent? Topology { get; set; }

    /// <summary>It is in the receiver's socket buffer, where a partition no longer affects it.</summary>
    private bool HasArrived { get; set; }

    public override void Run()
    {
        HasArrived |= !network.IsBlocked(From, to);
        if (HasArrived && to.Process is { } process && process.MayRun(this))
            process.Links.Receive(this);
    }
}
