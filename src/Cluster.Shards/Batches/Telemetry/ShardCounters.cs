namespace Cluster.Shards.Batches.Telemetry;

/// <summary>What has happened to a shard's local replica since the node started. One writer (the shard's actor), any reader.</summary>
internal sealed class ShardCounters
{
    private long _reads;
    private long _directReads;
    private long _writes;
    private long _elections;
    private long _leaderChanges;
    private long _transfers;
    private long _transfersFailed;
    private long _applyErrors;
    private long _divergences;
    private long _recordsTruncated;
    private long _parkings;
    private int _waiting;
    private int _sessions;

    /// <summary>Operations that it has evaluated, as the leader or for READONLY clients. MGET has one for each key.</summary>
    public long Reads => Volatile.Read(ref _reads) + DirectReads;

    /// <summary>Those of <see cref="Reads"/> that connections have evaluated on their own threads.</summary>
    internal long DirectReads => Volatile.Read(ref _directReads);

    /// <summary>Operations that may write, whether they changed anything or not. A transaction or script is one.</summary>
    public long Writes => Volatile.Read(ref _writes);

    /// <summary>Elections that this replica has won.</summary>
    public long Elections => Volatile.Read(ref _elections);

    /// <summary>How often it saw the leader change.</summary>
    public long LeaderChanges => Volatile.Read(ref _leaderChanges);

    /// <summary>Leadership transfers that succeeded.</summary>
    public long Transfers => Volatile.Read(ref _transfers);

    public long TransfersFailed => Volatile.Read(ref _transfersFailed);

    /// <summary>Replies to pulls that were rejected because their records were damaged or unexpected.</summary>
    public long ApplyErrors => Volatile.Read(ref _applyErrors);

    /// <summary>How often its log was found to have diverged from the leader's.</summary>
    public long Divergences => Volatile.Read(ref _divergences);

    /// <summary>Uncommitted records that were truncated.</summary>
    public long RecordsTruncated => Volatile.Read(ref _recordsTruncated);

    public long Parkings => Volatile.Read(ref _parkings);

    /// <summary>Batches that wait for their commit policy or a leadership round, as of the last report.</summary>
    public int Waiting { get => Volatile.Read(ref _waiting); internal set => Volatile.Write(ref _waiting, value); }

    /// <summary>Client sessions whose writes are remembered, as of the last report.</summary>
    public int Sessions { get => Volatile.Read(ref _sessions); internal set => Volatile.Write(ref _sessions, value); }

    internal void Evaluated(CommandBatch batch, int from, int end)
    {
        while (end > from && batch.Replies.IsDeferred(end - 1)) end--; // they come again
        int writes = 0;
        for (int i = from; i < end && batch.HasWrite; i++) writes += batch[i].IsWrite ? 1 : 0;
        Volatile.Write(ref _writes, _writes + writes);
        Volatile.Write(ref _reads, _reads + end - from - writes);
    }

    /// <summary>Only those that are shown as totals of the node.</summary>
    internal void Add(ShardCounters other)
    {
        (_elections, _leaderChanges) = (_elections + other.Elections, _leaderChanges + other.LeaderChanges);
        _transfers += other.Transfers;
        (_applyErrors, _divergences) = (_applyErrors + other.ApplyErrors, _divergences + other.Divergences);
    }

    /// <summary>Any thread. Returns the new total.</summary>
    internal long CountDirect(int reads) => Interlocked.Add(ref _directReads, reads);

    internal void Elected() => Volatile.Write(ref _elections, _elections + 1);

    internal void LeaderChanged() => Volatile.Write(ref _leaderChanges, _leaderChanges + 1);

    internal void Transferred() => Volatile.Write(ref _transfers, _transfers + 1);

    internal void TransferFailed() => Volatile.Write(ref _transfersFailed, _transfersFailed + 1);

    internal void ApplyError() => Volatile.Write(ref _applyErrors, _applyErrors + 1);

    internal void Diverged() => Volatile.Write(ref _divergences, _divergences + 1);

    internal void Truncate(long records) => Volatile.Write(ref _recordsTruncated, _recordsTruncated + records);

    internal void Parked() => Volatile.Write(ref _parkings, _parkings + 1);
}
