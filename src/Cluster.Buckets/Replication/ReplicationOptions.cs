namespace Cluster.Buckets;

public sealed record ReplicationOptions
{
    /// <summary>Failed attempts in a row that raise the alarm. The attempts continue, and no page is dropped.</summary>
    public int MaxRetries { get; init; } = 3;

    public int MaxBatchBytes { get; init; } = Bucket.BatchBytes;

    /// <summary>How often to retry, and to send writes that have not reached <see cref="BucketOptions.SyncThreshold"/>.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>A call that takes longer is cancelled and counts as <see cref="ReplicationResult.TimeoutError"/>.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Fetches the replica's cursor: at the start, on each flush, after a failure and at every fifth interval. Without it, the first
    /// transfer has all pages, and only the next write shows that a replica has been replaced.
    /// </summary>
    public Func<CancellationToken, Task<ReplicationCursor>>? ReplicaCursor { get; init; }

    /// <summary>Called when the alarm is raised and when it is cleared.</summary>
    public Action<ReplicationStatus>? AlarmChanged { get; init; }

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxRetries);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaxBatchBytes);
        BucketOptions.CheckWait(Interval, TimeSpan.FromMilliseconds(1), nameof(Interval));
        BucketOptions.CheckWait(Timeout, TimeSpan.FromMilliseconds(1), nameof(Timeout));
    }
}
