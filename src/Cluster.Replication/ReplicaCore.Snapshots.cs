namespace Cluster.Actors.Shards.Core;

/// <summary>The core's view of a snapshot (S8): its last LSN, which is committed, and the terms and configuration at that LSN.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SnapshotMetadata(Lsn Lsn, TermTable Terms, Configuration Configuration)
{
    public Term Term => Terms.TermAt(Lsn);
}

[EditorBrowsable(EditorBrowsableState.Never)]
public enum SnapshotVerdict : byte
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
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ResyncState : byte
{
    None = 0,

    /// <summary>A snapshot is needed or being fetched. The old data is served as stale, and bookmarks are rejected.</summary>
    Needed = 1,

    /// <summary>The data is being replaced.</summary>
    Installing = 2,
}

// Decides when a snapshot is needed and when it may replace the log (S8). The owner fetches, verifies and installs it.
// Invariant F1: a snapshot is installed only above the commit LSN, and only if the log lacks its last record. So neither committed
// records nor records after a matching one are discarded.
// Invariant F2: a replica that needs a snapshot still votes and acknowledges, because its log is intact. During the installation it does
// neither and only echoes the leader's stamps.
// Invariant F3: the term is durable before an installation, because the new log may end in that term.
// A crash leaves the old data or the snapshot. Term, vote and incarnation are stored elsewhere and survive.
public sealed partial class ReplicaCore
{
    private SnapshotMetadata? _installing;

    /// <summary>The end of the log is unknown during a truncation or an installation.</summary>
    private bool InFlux => _truncating || _installing is not null;

    public ResyncState Resync =>
        _installing is not null ? ResyncState.Installing : _needsResync ? ResyncState.Needed : ResyncState.None;

    /// <summary>Offers a snapshot that is complete, durable and verified.</summary>
    public SnapshotVerdict SnapshotReceived(SnapshotMetadata snapshot, long now)
    {
        if (_stopped || _role == ReplicaRole.Leader || InFlux || _appending || !PromisesDurable)
            return SnapshotVerdict.NotNow;
        if (snapshot.Term > _term)
            return SnapshotVerdict.OtherTerm;
        bool isStale = snapshot.Lsn <= _commit;
        bool isHeld = isStale || (snapshot.Lsn <= _last && _terms.TermAt(snapshot.Lsn) == snapshot.Term);
        if (isHeld && _settings.Planted != PlantedBug.StaleSnapshotInstalled)
        {
            // The owner ends its fetch. Only the reply to a pull begins another.
            _needsResync = false;
            TryPull(now);
            Finish();
            return isStale ? SnapshotVerdict.Stale : SnapshotVerdict.NotNeeded;
        }

        _installing = snapshot;
        _pullOutstanding = false;
        _partHeld = 0;
        Become(RestingRole, _leader);
        _effects.Add(EffectKind.InstallSnapshot).Snapshot = snapshot;
        Finish();
        return SnapshotVerdict.Installs;
    }
}
