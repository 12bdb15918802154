using Cluster.Storage.Integrity;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.State;

namespace Cluster.Storage.Log;

internal sealed record ShardLogOptions
{
    /// <summary>The shard's own folder; its parent exists.</summary>
    public required string Folder { get; init; }

    /// <summary>Data shards from 0 on, the meta shard is -1.</summary>
    public required int Shard { get; init; }

    /// <summary>Stored in every file. A folder from another cluster is rejected.</summary>
    public required Guid ClusterId { get; init; }

    public required StorageEnvironment Environment { get; init; }

    public required ILogListener Listener { get; init; }

    /// <summary>Receives the damage that is found in the shard's files.</summary>
    internal DamageList Damage { get; init; } = new();

    /// <summary>
    /// False if the shard is known to have had a folder here. A missing folder then throws <see cref="ShardFolderException"/>.
    /// </summary>
    public bool CreateIfMissing { get; init; } = true;

    /// <summary>
    /// Stores the failed-sync mark, which is set when the log is poisoned and cleared once it has reopened. If the mark is set, or after an
    /// unclean shutdown on the same boot, recovery copies the records that are not known to be synced. Null disables the mark.
    /// </summary>
    public NodeStateFile? NodeState { get; init; }

    /// <summary>Null: the log shares no syncs. Its opening then looks for a shared WAL beside the folder.</summary>
    internal SharedWal? SharedWal { get; init; }

    public long SegmentBytes { get; init; } = 64L << 20;

    /// <summary>The memory for recent records. Unflushed records are kept even beyond this limit.</summary>
    public long BufferBytes { get; init; } = 8L << 20;

    /// <summary>
    /// Above this <see cref="ShardLog.HasRoom"/> is false; at twice this an append throws. The default is twice the largest value, so that
    /// small writes continue while such a value is written.
    /// </summary>
    public long UnflushedBytesMax { get; init; } = 128L << 20;

    /// <summary>
    /// Cancels recovery during its read phase with an <see cref="OperationCanceledException"/>. Nothing has changed then, so it can be
    /// retried.
    /// </summary>
    public CancellationToken OpeningCancelled { get; init; }

    public FsyncMode Fsync { get; init; } = FsyncMode.Always;

    public TimeSpan FsyncInterval { get; init; } = TimeSpan.FromSeconds(1);
}
