namespace Cluster.Replication;

/// <summary>The core's view of a snapshot (S8): its last LSN, which is committed, and the terms and configuration at that LSN.</summary>
internal sealed record SnapshotMetadata(Lsn Lsn, TermTable Terms, Configuration Configuration)
{
    public Term Term => Terms.TermAt(Lsn);
}

internal enum SnapshotVerdict : byte
{
    /// <summary>InstallSnapshot is among the effects.</summary>
    Installs = 0,

    /// <summary>This replica has already committed as much or more.</summary>
    Stale = 1,

    /// <summary>The local log holds the snapshot's last record, so pulling is enough.</summary>
    NotNeeded = 2,

    /// <summary>The replica is leading, stopped, truncating, appending, installing or saving its state. Offer it again later.</summary>
    NotNow = 3,

    /// <summary>Its term is newer than this replica's, so it did not come from the current leader.</summary>
    OtherTerm = 4,
}

/// <summary>The progress of a resync.</summary>
internal enum ResyncState : byte
{
    None = 0,

    /// <summary>A snapshot is needed or being fetched. The old data is served as stale, and bookmarks are rejected.</summary>
    Needed = 1,

    /// <summary>The data is being replaced.</summary>
    Installing = 2,
}
