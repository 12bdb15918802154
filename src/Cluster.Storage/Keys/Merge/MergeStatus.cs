namespace Cluster.Storage.Keys.Merge;

/// <summary>A shard's disk usage and merge progress. The values are estimates and may be slightly stale.</summary>
internal readonly record struct MergeStatus
{
    /// <summary>Bytes of the log's segments.</summary>
    public required long LogBytes { get; init; }

    /// <summary>Bytes of the live data files.</summary>
    public required long DataBytes { get; init; }

    public long DiskBytes => LogBytes + DataBytes;

    /// <summary>The live part of log and data files: current values, including their overhead.</summary>
    public required long LiveBytes { get; init; }

    public long DeadBytes => DiskBytes - LiveBytes;

    public required int DataFiles { get; init; }

    /// <summary>The data files replace the log up to this LSN.</summary>
    public required Lsn MergedThrough { get; init; }

    /// <summary>Whether a merge is in progress.</summary>
    public required bool Running { get; init; }

    public required long RunBytesDone { get; init; }

    public required long RunBytesTotal { get; init; }

    /// <summary>Completed merges since the store was opened. The byte counters below cover the same period.</summary>
    public required long Merges { get; init; }

    public required long BytesRead { get; init; }

    public required long BytesWritten { get; init; }

    public required long BytesReplaced { get; init; }

    /// <summary>Why the last merge has failed, or null.</summary>
    public required Exception? Failure { get; init; }
}
