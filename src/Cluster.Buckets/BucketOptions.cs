using Cluster.Platform;
using Cluster.Platform.Files;

namespace Cluster.Buckets;

/// <summary>When commits are synced to the disk. In every mode, a commit survives the death of the process.</summary>
public enum Durability
{
    /// <summary>Before each commit returns.</summary>
    All,

    /// <summary>After every <see cref="BucketOptions.SyncThreshold"/> writes.</summary>
    Periodic,

    /// <summary>On <see cref="Bucket.Flush"/>.</summary>
    Manual,
}

public sealed record BucketOptions
{
    public Durability Durability { get; init; }

    /// <summary>Written documents between periodic syncs, and between calls of the replication callback.</summary>
    public int SyncThreshold { get; init; } = 100;

    /// <summary>The file must exist. Several readers may open it, but no writer.</summary>
    public bool ReadOnly { get; init; }

    /// <summary>The size of the page cache. A transaction holds up to half as much again.</summary>
    public long CacheBytes { get; init; } = 64 << 20;

    /// <summary>The size of the WAL at which the next write first runs a checkpoint.</summary>
    public int CheckpointPages { get; init; } = 4096;

    /// <summary>How much of the change stream is retained. 0 retains nothing.</summary>
    public long ChangeBytes { get; init; } = 4 << 20;

    /// <summary>A change carries its document if that has at most this size. It counts against <see cref="ChangeBytes"/>.</summary>
    public int ChangeDocumentBytes { get; init; } = 1024;

    /// <summary>How long a write waits for another transaction.</summary>
    public TimeSpan BusyTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Signs batches with HMAC-SHA256, and rejects batches without that signature. At least 16 bytes.</summary>
    public byte[]? ReplicationKey { get; init; }

    /// <summary>Compresses batches with LZ4.</summary>
    public bool CompressBatches { get; init; }

    /// <summary>Leaves the empty parts of pages out of batches. Batches for a callback also leave out the unchanged parts.</summary>
    public bool DeltaBatches { get; init; }

    internal IFileLayer? Files { get; init; }

    /// <summary>A node has one for all copies. Null: the bucket has its own.</summary>
    internal PageCache? SharedCache { get; init; }

    /// <summary>Tests choose the first version, which the indexes of stored buckets may have.</summary>
    internal Func<KeyVersion> NewIndexes { get; init; } = () => KeyVersion.Second;

    /// <summary>Whether deltas copy bytes within a page. Only a cluster writes those.</summary>
    internal bool DeltaCopies { get; init; }

    internal TimeProvider Time { get; init; } = BootClock.Instance ?? TimeProvider.System;

    /// <summary>A node has one for all copies, which it opens and closes. Null: the bucket has its own.</summary>
    internal ExpiryClock? ExpiryClock { get; init; }

    /// <summary>Each open bucket sets its own.</summary>
    internal UncountedForms? UncountedForms { get; init; }

    /// <summary>Gets the batches and the steps of each transaction before it commits. An exception rolls the transaction back.</summary>
    internal Action<IEnumerable<ReplicationBatch>, IReadOnlyList<byte[]>>? CommitLog { get; init; }

    /// <summary>Asked for each group of writes. Null: it keeps no <see cref="Writes.GroupSteps"/>.</summary>
    internal Func<Writes.StepLimits?>? StepLimits { get; init; }

    /// <summary>Whether commits have <see cref="RewriteMarks"/>. Only the undo of a cluster reads those.</summary>
    internal bool MarksRewrites { get; init; }

    /// <summary>The highest numeric id that a collection had in the deleted buckets of the same name, or 0. It may block.</summary>
    internal Func<string, long>? InheritedLastId { get; init; }

    internal IDocumentListener? Listener { get; init; }

    internal void Validate()
    {
        if (!Enum.IsDefined(Durability)) throw new ArgumentOutOfRangeException(nameof(Durability));
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(SyncThreshold);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(CheckpointPages);
        ArgumentOutOfRangeException.ThrowIfNegative(CacheBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(CacheBytes, 1L << 40);
        ArgumentOutOfRangeException.ThrowIfNegative(ChangeBytes);
        ArgumentOutOfRangeException.ThrowIfNegative(ChangeDocumentBytes);
        CheckWait(BusyTimeout, TimeSpan.Zero, nameof(BusyTimeout));
        if (ReplicationKey is not null) ArgumentOutOfRangeException.ThrowIfLessThan(ReplicationKey.Length, 16);
    }

    internal static void CheckWait(TimeSpan wait, TimeSpan least, string name)
    {
        if (wait != Timeout.InfiniteTimeSpan && (wait < least || wait > TimeSpan.FromDays(24)))
            throw new ArgumentOutOfRangeException(name, wait, $"Expected {least} to 24 days, or Timeout.InfiniteTimeSpan.");
    }
}
