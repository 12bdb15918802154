using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>Which state of a replica to query, and how. The default is the state that is the latest when it is opened.</summary>
public sealed record SqliteBackupOptions
{
    internal const int CacheBytesMin = 1 << 20;

    /// <summary>Exactly this TXID. It cannot be combined with <see cref="Timestamp"/>.</summary>
    public TxId? TxId { get; init; }

    /// <summary>The last state from before this time that the replica still has.</summary>
    public DateTimeOffset? Timestamp { get; init; }

    /// <summary>
    /// If set, the backup follows the replica: it looks for a later state at this interval, and each new transaction sees the latest that
    /// it has found. With <see cref="Timeout.InfiniteTimeSpan"/> only <see cref="SqliteBackup.RefreshAsync"/> looks.
    /// </summary>
    public TimeSpan? FollowInterval { get; init; }

    /// <summary>The memory for fetched pages, indexes and files, which all connections share. At least 1 MiB.</summary>
    public long CacheBytes { get; init; } = 32 << 20;

    /// <summary>
    /// Litestream 0.5.16 and later store pages without checksums, so such a file is read whole and verified before its first page is used.
    /// True saves that read. Damage can then give wrong results.
    /// </summary>
    public bool AllowUncheckedPages { get; init; }

    /// <summary>Receives the faults that are worked around, and a note if the requested time has been compacted.</summary>
    public Action<string>? Warning { get; init; }

    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(CacheBytes, CacheBytesMin);
        if (FollowInterval is not { } interval) return;
        if (TxId is not null || Timestamp is not null) throw new ArgumentException("A backup that follows has no TXID or timestamp.");
        if (interval != Timeout.InfiniteTimeSpan && (interval.TotalMilliseconds < 1 || interval > SqliteReplicatorOptions.TimerMax))
            throw new ArgumentOutOfRangeException(nameof(FollowInterval), interval, "It must be from 1 ms to 24 days, or infinite.");
    }
}
