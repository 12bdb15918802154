using Cluster.Actors.Membership;
using Cluster.Actors.Peers.Parking;
using Cluster.Actors.Shards.Core;
using Cluster.Actors.Time;
using Cluster.Actors.Topology;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Replicas;

public enum MessageKind : byte
{
    Pull,
    PullAnswer,
    Ack,
    VoteRequest,
    VoteReply,
    LeaderNotice,
    TimeoutNow,
    SnapshotRequest,
    Snapshot,

    /// <summary>Between two nodes, for all shards that are parked on both.</summary>
    NodeHeartbeat,

    /// <summary>Between two nodes: what one of them knows of the placement.</summary>
    Topology,
    ClockReading,
}

/// <summary>One message between two replicas of a shard, on its way. Reused: see <see cref="Network.Rent"/>.</summary>
public sealed class Message(SimulatedWorld world) : NodeInput
{
    public MessageKind Kind;
    public int Shard;
    public int From;
    public int To;
    public Pull Pull;
    public PullAnswer PullAnswer;
    public Ack Ack;
    public VoteRequest VoteRequest;
    public VoteReply VoteReply;
    public LeaderNotice LeaderNotice;
    public TimeoutNow TimeoutNow;

    /// <summary>The bytes that travel beside an answer.</summary>
    public RecordBatch? Records;

    public SnapshotPiece? Snapshot;

    /// <summary>What a request for a snapshot asks for.</summary>
    public SnapshotPlace SnapshotPlace;

    internal NodeHeartbeat? Heartbeat;

    public TopologyContent? Topology;

    /// <summary>The sender's.</summary>
    public ClusterLineage? Lineage;

    /// <summary>It was here before, and was given to nobody yet.</summary>
    public bool IsDelayed;

    public ClockReading? Reading;

    /// <summary>The sender's hybrid clock.</summary>
    public long Hybrid;

    public void CopyFrom(Message other)
    {
        Kind = other.Kind;
        Shard = other.Shard;
        From = other.From;
        To = other.To;
        switch (Kind)
        {
            case MessageKind.Pull:
                Pull = other.Pull;
                break;
            case MessageKind.PullAnswer:
                PullAnswer = other.PullAnswer;
                break;
            case MessageKind.Ack:
                Ack = other.Ack;
                break;
            case MessageKind.VoteRequest:
                VoteRequest = other.VoteRequest;
                break;
            case MessageKind.VoteReply:
                VoteReply = other.VoteReply;
                break;
            case MessageKind.LeaderNotice:
                LeaderNotice = other.LeaderNotice;
                break;
            case MessageKind.TimeoutNow:
                TimeoutNow = other.TimeoutNow;
                break;
        }

        Records = other.Records;
        Snapshot = other.Snapshot;
        Heartbeat = other.Heartbeat;
        Topology = other.Topology;
        Lineage = other.Lineage;
        SnapshotPlace = other.SnapshotPlace;
        Reading = other.Reading;
        Hybrid = other.Hybrid;
    }

    public override void Run()
    {
        if (world.Network.IsCut(From, To))
            world.Network.Return(this);
        else
            world.Nodes[To].Take(this);
    }

    public override void Apply()
    {
        if (!world.Nodes[To].Hears(this))
        {
            world.Network.Return(this);
            return;
        }

        world.Nodes[To].Hybrid.Observe(Hybrid);
        if (Kind == MessageKind.ClockReading)
        {
            world.Nodes[To].TakeReading(From, Reading!);
        }
        else if (Kind == MessageKind.NodeHeartbeat)
        {
            world.Nodes[To].TakeHeartbeat(From, Heartbeat!);
        }
        else if (Kind == MessageKind.Topology)
        {
            world.Nodes[To].TakeUp(Topology!);
        }
        else if (world.Nodes[To].FindOwn(Shard) is { IsAlive: true } process)
        {
            if (Records != null && !IsDelayed && process.DelaysAnswer(this))
            {
                IsDelayed = true;
                world.Loop.After(process.Node.Model.Random.Around(40_000), this);
                return;
            }

            process.Receive(this);
            process.AfterInput();
        }

        world.Network.Return(this);
    }

    public override void Dropped() => world.Network.Return(this);
}
