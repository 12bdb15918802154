using Cluster.Archive.Upload;
using Cluster.Platform.Threading;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Storage.Time;

namespace Cluster.Shards.Replica;

/// <summary>What all shards of a node share. A rebuilt ActorSystem gets the same services with new peers.</summary>
internal sealed record ShardServices
{
    public required Guid NodeId { get; init; }

    /// <summary>Whether an actor that stops now gets a successor, in a new ActorSystem.</summary>
    public Func<bool> HasSuccessor { get; init; } = static () => false;

    public required ShardSettings Settings { get; init; }

    public required IShardPeers Peers { get; init; }

    /// <summary>Null: shards are never parked.</summary>
    public IShardParking? Parking { get; init; }

    public required ShardRouter Router { get; init; }

    public required ShardDirectory Directory { get; init; }

    public required ShardTicker Ticker { get; init; }

    public required IBlockingWorkers Workers { get; init; }

    public required NodeTransfers Transfers { get; init; }

    public required HybridClock Hybrid { get; init; }

    /// <summary>The region of each node at the start. Each topology updates it.</summary>
    public IReadOnlyDictionary<Guid, int> Regions { get; init; } = new Dictionary<Guid, int>();

    /// <summary>The core's clock. With lease reads it must keep running during suspend.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>How much log each kind of replication slot may hold.</summary>
    public SlotPolicies SlotPolicies { get; init; } = new();

    /// <summary>Compares this node's clock with those of its peers. Null if there are no peers.</summary>
    public NodeClocks? Clocks { get; init; }

    /// <summary>Whether the move under way ignores objections. Thread-safe.</summary>
    internal Func<bool> IsMoveForced { get; init; } = static () => false;

    /// <summary>Whether the level of this node's topology allows the feature (M8). Thread-safe.</summary>
    internal Func<Feature, bool> Allows { get; init; } = static _ => false;

    /// <summary>The epoch of a node's last report, if that came since the given time. Thread-safe.</summary>
    internal Func<Guid, long, long?> ReportedEpoch { get; init; } = static (_, _) => 0;

    /// <summary>Repairs ask it for what no replica has. Null without an archive.</summary>
    internal NodeArchiver? Archiver { get; init; }

    /// <summary>Seeds of election timeouts. Thread-safe.</summary>
    public Func<ulong> NextSeed { get; init; } = static () => unchecked((ulong)Random.Shared.NextInt64(long.MinValue, long.MaxValue));

    /// <summary>Lets the simulator change what a core starts with.</summary>
    internal Func<ReplicaStart, ReplicaStart> AdjustCore { get; init; } = static start => start;

    /// <summary>Shows the simulator each effect before it is executed.</summary>
    internal EffectObserver? EffectObserver { get; init; }

    internal ReplyMemory ReplyMemory => Router.ReplyMemory;

    /// <summary>The meta shard has no queue, because it serves no clients.</summary>
    internal ShardQueue? QueueOf(int shard) => shard == ShardId.Meta ? null : Router.QueueOf(shard);

    /// <summary>Cluster time in µs. It is larger at every start unless the clock goes back, which the streams tolerate.</summary>
    internal long FirstForwardStream() => Hybrid.Now;
}
