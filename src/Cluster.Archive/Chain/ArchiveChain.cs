namespace Cluster.Archive.Chain;

/// <summary>The part of an object that a chain uses.</summary>
/// <param name="Range">The object's records of the shard.</param>
/// <param name="After">The step starts after this LSN.</param>
/// <param name="Through">The step's last record. It is a mark of both this object and the next.</param>
/// <param name="DigestAfter">The digest after <paramref name="Through"/>.</param>
internal sealed record ChainStep(ArchiveObject Object, ArchiveRange Range, Lsn After, Lsn Through, ulong DigestAfter);

/// <summary>
/// An unbroken sequence of records that starts at a snapshot or at the shard's first record. Invariant: each step starts at the LSN and
/// digest where the previous one ends, and both objects list that mark.
/// </summary>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Start">The snapshot; null if the chain starts at the first record.</param>
/// <param name="StartMark">Where it begins; (0, 0) without a snapshot.</param>
/// <param name="Steps">In order. Empty if nothing follows the snapshot.</param>
internal sealed record ArchiveChain(int Shard, ArchiveObject? Start, ArchiveMark StartMark, IReadOnlyList<ChainStep> Steps)
{
    public Lsn End => Steps.Count == 0 ? StartMark.Lsn : Steps[^1].Through;

    internal int Branch => (Start?.Ranges[0] ?? Steps.FirstOrDefault()?.Range)?.Branch ?? 0;

    public ulong EndDigest => Steps.Count == 0 ? StartMark.Digest : Steps[^1].DigestAfter;

    /// <summary>The objects that a restore from this chain reads.</summary>
    public IEnumerable<ArchiveObject> Objects => Steps.Select(static step => step.Object).Concat(Start is null ? [] : [Start]);

    /// <summary>The time of the snapshot, or else of the first record, in µs.</summary>
    public long StartTime => Start is not null ? Start.Ranges[0].LastTime : Steps.Count > 0 ? Steps[0].Range.FirstTime : 0;

    /// <summary>The chain is complete up to this time, in µs.</summary>
    public long EndTime => Steps.Count == 0 ? StartTime : Steps[^1].Range.LastTime;
}

/// <summary>
/// Records that are missing although later ones exist or once existed. The later records are unusable up to the next snapshot.
/// </summary>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Before">The object that ends before it; null if there is none.</param>
/// <param name="Behind">The object that follows the hole; null if only a head shows that records are missing.</param>
/// <param name="Gap">The recorded gap that explains the hole, or null.</param>
internal sealed record ArchiveHole(int Shard, Lsn First, Lsn Last, ArchiveObject? Before, ArchiveObject? Behind, ArchiveObject? Gap);

/// <summary>Two objects with different digests for the same record, and hence different histories.</summary>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Lsn">The lowest mark at which they differ.</param>
internal sealed record ArchiveFork(int Shard, Lsn Lsn, ArchiveObject One, ArchiveObject Other);
