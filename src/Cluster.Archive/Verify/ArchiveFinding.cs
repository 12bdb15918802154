namespace Cluster.Archive.Verify;

internal enum ArchiveFindingKind
{
    /// <summary>A side object names a file that is not there.</summary>
    Missing,

    /// <summary>A file does not match the size or hash in its side object.</summary>
    Changed,

    /// <summary>A side object, lease or cluster description cannot be read.</summary>
    Unreadable,

    /// <summary>A side object is stored under the wrong name, or belongs to another cluster.</summary>
    Misplaced,

    /// <summary>A file has no side object: its upload is in progress or was interrupted, or the side object is lost.</summary>
    WithoutSide,

    /// <summary>The name does not belong to the archive layout.</summary>
    Foreign,

    /// <summary>A file has the correct hash, but its content does not match its side object.</summary>
    Contradicted,

    /// <summary>A file has the correct hash, but no identity decrypts it, so its content was not checked.</summary>
    Locked,

    /// <summary>Records are missing and no gap was recorded.</summary>
    Hole,

    /// <summary>Records are missing; a gap was recorded for them when it happened.</summary>
    RecordedGap,

    /// <summary>Two objects have different digests for the same record.</summary>
    Fork,

    /// <summary>No chain reaches the object, so no restore can use it.</summary>
    Unreached,

    /// <summary>A shard has nothing to start from.</summary>
    NoStart,

    /// <summary>Nothing records the archive's end or its shards, so a lost end would go undetected.</summary>
    Unconfirmed,

    /// <summary>The identities cannot decrypt all objects needed for a shard's latest state.</summary>
    NewestLocked,

    /// <summary>Some records were timestamped by a wrong clock. They are intact, but their true time is uncertain.</summary>
    UncertainTime,

    /// <summary>The shard lost records that were archived, and went on without them. Earlier moments still restore with them.</summary>
    Abandoned,
}

/// <summary>A problem or notice about an archive, for the operator.</summary>
/// <param name="Name">The object below the root, or the shard's folder.</param>
/// <param name="Text">A complete sentence for display.</param>
internal sealed record ArchiveFinding(ArchiveFindingKind Kind, string Name, string Text)
{
    /// <inheritdoc cref="ArchiveException.IsOfOtherVersion"/>
    public bool IsOfOtherVersion { get; init; }

    /// <summary>Not a loss in itself: the object is unneeded, deliberate or still uploading. Any real loss has its own finding.</summary>
    public bool IsNotice => Kind is ArchiveFindingKind.Locked or ArchiveFindingKind.WithoutSide or ArchiveFindingKind.RecordedGap
        or ArchiveFindingKind.Unreached or ArchiveFindingKind.Foreign
        or ArchiveFindingKind.UncertainTime or ArchiveFindingKind.Abandoned;

    public override string ToString() => $"{Kind} {Name}: {Text}";
}
