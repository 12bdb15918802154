using Cluster.Platform.Threading;
using Cluster.Shards.Batches;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.State;
using Cluster.Storage.Store;

namespace Cluster.Shards.Replica.Opening;

/// <summary>What a replica on this node is opened with.</summary>
internal sealed record LocalShardOptions
{
    public required int Shard { get; init; }

    /// <summary>The shard's folder. Its parent must exist.</summary>
    public required string Folder { get; init; }

    public required Guid ClusterId { get; init; }

    /// <summary>Snapshots of another generation are rejected.</summary>
    public long RecoveryGeneration { get; init; }

    public required StorageEnvironment Environment { get; init; }

    public required NodeStateFile StateFile { get; init; }

    /// <summary>The members that the shard was created with. They apply until its log has a configuration record.</summary>
    public required Configuration Initial { get; init; }

    /// <summary>This node's incarnation in <see cref="Initial"/>, for a shard that is new here.</summary>
    public long InitialIncarnation { get; init; } = 1;

    /// <summary>This node has no data of the shard and has lost none: see <see cref="LocalShard.IsVacant"/>.</summary>
    public bool StartsVacant { get; init; }

    /// <summary>The node's saved topology had other nodes when the process started. Any of them may hold the shard.</summary>
    public bool IsPlacedElsewhere { get; init; }

    public long SegmentBytes { get; init; } = 64L << 20;

    /// <summary>Recent records kept in memory for replicas and reads.</summary>
    public long BufferBytes { get; init; } = 8L << 20;

    public FsyncMode Fsync { get; init; } = FsyncMode.Always;

    public MergeOptions Merge { get; init; } = new();

    /// <summary>Log kept for unreachable replicas and for snapshots in progress. A replica that needs older records must resync.</summary>
    public long WalKeepBytes { get; init; } = 1L << 30;

    /// <summary>Null: the shard syncs its log alone.</summary>
    internal SharedWal? SharedWal { get; init; }

    /// <summary>Called when the only node opens a log that may lack acknowledged records. It may block, and fail the opening.</summary>
    internal Action? GoesOnInDoubt { get; init; }

    /// <summary>Starts a step that blocks on the disk. Recovery reads whole segments, so other work must not wait behind it.</summary>
    internal Action<Action> RunBlocking { get; init; } = Openers.Post;

    private static WorkerPool Openers { get; } = new("shard-opener", Math.Max(32, 2 * System.Environment.ProcessorCount));

    /// <summary>Lets the simulator change what a store is opened with.</summary>
    internal Func<ShardStoreOptions, ShardStoreOptions> AdjustStore { get; init; } = static store => store;

    /// <summary>The command line for these files, for use in log lines.</summary>
    internal string Command(string verb) => $"`cluster {verb} --data {Path.GetDirectoryName(Folder)} --shard {ShardId.TextOf(Shard)}`";
}
