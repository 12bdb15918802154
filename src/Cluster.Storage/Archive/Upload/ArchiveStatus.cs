namespace Cluster.Storage.Archive.Upload;

public enum ShardArchiveState
{
    /// <summary>The leadership is new: it is being found out how far the archive has come.</summary>
    Looking,

    /// <summary>The archive has nothing that the log here continues: a snapshot begins a new chain.</summary>
    NeedsSnapshot,

    Archiving,
}

/// <summary>How far a shard that this node leads is archived.</summary>
public sealed record ShardArchiveStatus
{
    public required int Shard { get; init; }

    public required ShardArchiveState State { get; init; }

    /// <summary>Everything up to here is in the archive.</summary>
    public required Lsn Archived { get; init; }

    /// <summary>The shard's rolling digest after that record; 0 with none.</summary>
    public ulong ArchivedDigest { get; init; }

    /// <summary>µs since 1970 of the record there: the archive is complete through this moment. 0: not known.</summary>
    public required long ArchivedTime { get; init; }

    public required Lsn Committed { get; init; }

    /// <summary>Up to here it is there in whole segments.</summary>
    public required Lsn Segments { get; init; }

    /// <summary>Committed records that are not archived; 0 also while only the passing of time is not told there yet.</summary>
    public required long GapRecords { get; init; }

    /// <summary>About the bytes of them: what would be lost with the cluster now.</summary>
    public required long GapBytes { get; init; }

    /// <summary>Age of the oldest record that is not archived; zero if all are.</summary>
    public required TimeSpan GapAge { get; init; }

    /// <summary>Log that the disk keeps because it is not archived in whole segments.</summary>
    public required long HeldBytes { get; init; }

    /// <summary>When the newest snapshot in the archive was made, µs since 1970; 0: there is none, or it is not known.</summary>
    public required long NewestSnapshot { get; init; }

    /// <summary>The newest state needs objects that were encrypted to other recipients. A snapshot ends that.</summary>
    public bool HasOtherRecipients { get; init; }

    public string? Problem { get; init; }
}
