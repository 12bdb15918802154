using Cluster.Storage.Log;
using Cluster.Storage.State;

namespace Cluster.Persistence.Log;

internal sealed record PersistenceLogOptions
{
    /// <summary>Stamped into the files as the shard's number, so that one kind of log is never opened as another.</summary>
    public required int Kind { get; init; }

    /// <summary>A folder used only by this log. Its parent must exist.</summary>
    public required string Folder { get; init; }

    public required StorageEnvironment Environment { get; init; }

    /// <summary>Records a failed sync across restarts. May be null in tests.</summary>
    public NodeStateFile? State { get; init; }

    public FsyncMode Fsync { get; init; } = FsyncMode.Always;

    public long SegmentBytes { get; init; } = 64L << 20;

    public long BufferBytes { get; init; } = 8L << 20;

    public long UnflushedBytesMax { get; init; } = 64L << 20;

    /// <summary>Queues work that may block on the disk. Returns false if the queue is full.</summary>
    public required Func<Action, bool> TryRunBlocking { get; init; }

    /// <summary>Called, on any thread, when a compaction fails. Nothing is lost, but the log keeps growing.</summary>
    public Action<Exception> CompactionFailed { get; init; } = static _ => { };
}
