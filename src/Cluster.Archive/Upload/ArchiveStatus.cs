namespace Cluster.Archive.Upload;

internal enum ShardArchiveState
{
    /// <summary>The new leader is determining where the archive ends.</summary>
    Looking,

    /// <summary>The local log does not continue the archive. A snapshot must start a new chain.</summary>
    NeedsSnapshot,

    Archiving,
}

/// <summary>The archiving progress of a shard that this node leads.</summary>
internal sealed record ShardArchiveStatus
{
    public required int Shard { get; init; }

    public required ShardArchiveState State { get; init; }

    /// <summary>Everything up to here is in the archive.</summary>
    public required Lsn Archived { get; init; }

    /// <summary>The rolling digest after <see cref="Archived"/>; 0 if nothing is archived.</summary>
    public ulong ArchivedDigest { get; init; }

    /// <summary>The archive is complete up to this time, in µs since 1970; 0 if unknown.</summary>
    public required long ArchivedTime { get; init; }

    public required Lsn Committed { get; init; }

    /// <summary>Everything up to this LSN is archived in whole segments.</summary>
    public required Lsn Segments { get; init; }

    /// <summary>The number of committed records not yet archived; 0 if they only mark time.</summary>
    public required long GapRecords { get; init; }

    /// <summary>Their approximate size: the data that losing the cluster now would cost.</summary>
    public required long GapBytes { get; init; }

    /// <summary>Age of the oldest record that is not archived; zero if all are.</summary>
    public required TimeSpan GapAge { get; init; }

    /// <summary>Log retained on disk because it is not yet archived in whole segments.</summary>
    public required long HeldBytes { get; init; }

    /// <summary>The time of the newest archived snapshot, in µs since 1970; 0 if there is none or it is unknown.</summary>
    public required long NewestSnapshot { get; init; }

    /// <summary>Restoring the latest state needs objects encrypted to other recipients. A new snapshot resolves that.</summary>
    public bool HasOtherRecipients { get; init; }

    /// <summary>Restoring the latest state needs objects that cannot be read. A new snapshot resolves that.</summary>
    internal bool IsSpoiled { get; init; }

    public string? Problem { get; init; }
}
