namespace Cluster.Archive.Layout;

/// <summary>How content is stored, as also shown by the name's suffixes. Compression precedes encryption.</summary>
[Flags]
internal enum ArchiveEncoding
{
    Plain = 0,
    Lz4 = 1,
    Age = 2,
}

/// <summary>The values are part of the format.</summary>
internal enum ArchiveObjectKind
{
    /// <summary>A sealed segment file as it was on the disk of its uploader.</summary>
    Segment,

    /// <summary>The newest records of several shards: one file in segment format per shard, concatenated.</summary>
    Tail,

    /// <summary>A shard's state up to one record: a snapshot stream split into parts.</summary>
    Snapshot,

    /// <summary>An explicit record of a range that was never archived.</summary>
    Gap,
}

/// <summary>
/// A side object: the metadata of archived content, with its records, digests and file hashes (docs/formats/archive.md). It is written
/// once, after the content. Content without a side object is not part of the archive.
/// Invariants:
/// A1 <see cref="Name"/> matches its location. A copy under another name is rejected.
/// A2 Each range is a run of committed records of one shard. Its marks are digests of exactly those records, in LSN order.
/// A3 A segment has one range. A tail has at least one, and at most one per shard. A snapshot has one whose only mark is its end. A gap has
///   one without marks.
/// A4 Its files are its own, except that a layered snapshot may list parts of earlier snapshots of its shard.
/// </summary>
internal sealed record ArchiveObject
{
    public required ArchiveObjectKind Kind { get; init; }

    /// <summary>Relative to the archive root, without the side object suffix.</summary>
    public required string Name { get; init; }

    public required Guid ClusterId { get; init; }

    public required long Generation { get; init; }

    /// <summary>The uploader. For display only.</summary>
    public required Guid Node { get; init; }

    /// <summary>µs since 1970, by the uploader's clock. Its records were committed before.</summary>
    public required long CreatedAt { get; init; }

    public ArchiveEncoding Encoding { get; init; }

    /// <summary>The fingerprint of its set of recipients. Null if it is unencrypted or has no fingerprint.</summary>
    public string? Recipients { get; init; }

    /// <summary>The decoded size of all files.</summary>
    public long PlainBytes { get; init; }

    /// <summary>One file, or a snapshot's parts in order. Empty for a gap.</summary>
    public IReadOnlyList<ArchiveFile> Files { get; init; } = [];

    public required IReadOnlyList<ArchiveRange> Ranges { get; init; }

    /// <summary>Why there is a gap.</summary>
    public string? Reason { get; init; }

    public long StoredBytes
    {
        get
        {
            long bytes = 0;
            foreach (var file in Files)
                bytes += file.Bytes;
            return bytes;
        }
    }

    /// <summary>Those that are objects of their own in the store.</summary>
    internal IEnumerable<ArchiveFile> SeparateFiles => Files.Where(static file => !file.IsInline);

    internal bool IsLayered => Files is [{ PlainSha256: not null }, ..];

    /// <summary>A gap has no content, so it is its own side object.</summary>
    public string SideName => Kind == ArchiveObjectKind.Gap ? Name : Name + ArchiveNames.SideSuffix;

    /// <summary>The stored size of these objects. A part that several snapshots share counts once.</summary>
    internal static long BytesOf(IEnumerable<ArchiveObject> objects) =>
        objects.SelectMany(static value => value.Files).DistinctBy(static file => file.Name).Sum(static file => file.Bytes);
}

/// <param name="Name">Relative to the archive root.</param>
/// <param name="Bytes">The stored size.</param>
/// <param name="Sha256">The hash of the stored bytes, as 64 lower-case hexadecimal digits.</param>
internal sealed record ArchiveFile(string Name, long Bytes, string Sha256)
{
    /// <summary>The hash of the decoded bytes, by which a later snapshot finds this part. Null unless its snapshot is layered.</summary>
    internal string? PlainSha256 { get; init; }

    /// <summary>No object has its name: the bytes are in the side object (<see cref="InlineContent"/>).</summary>
    internal bool IsInline { get; init; }
}

/// <summary>A shard's rolling digest after a record; (0, 0) for the empty log.</summary>
internal readonly record struct ArchiveMark(Lsn Lsn, ulong Digest);

/// <summary>Records of one shard in an object.</summary>
internal sealed record ArchiveRange
{
    public required int Shard { get; init; }

    /// <summary>How often the shard had lost archived records before. LSNs compare only within a branch.</summary>
    internal int Branch { get; init; }

    public required Lsn First { get; init; }

    public required Lsn Last { get; init; }

    /// <summary>
    /// Ascending. The first is before <see cref="First"/>, the last at <see cref="Last"/>; between them at least those of
    /// <see cref="ArchiveMarks"/>.
    /// </summary>
    public required IReadOnlyList<ArchiveMark> Marks { get; init; }

    /// <summary>The term of the preceding record; 0 if there is none.</summary>
    public Term TermBefore { get; init; }

    /// <summary>The terms of the records, starting at <see cref="First"/>. For a snapshot, the whole known timeline.</summary>
    public required IReadOnlyList<TermStart> Terms { get; init; }

    /// <summary>The first record's timestamp, in µs.</summary>
    public long FirstTime { get; init; }

    /// <summary>The last record's timestamp, in µs.</summary>
    public long LastTime { get; init; }

    /// <summary>Every discontinuity between its timestamps, ascending. Null if the side object does not list them.</summary>
    public IReadOnlyList<TimeJump>? Jumps { get; init; }

    /// <summary>Within a term its timestamps leap only at clock records. So any other step forward is idle time.</summary>
    internal bool IsSteady { get; init; }

    /// <summary>The offsets set by its clock records, in LSN order. A snapshot lists the offset at its end, unless that is 0.</summary>
    public IReadOnlyList<ExpiryOffsetChange> ExpiryOffsets { get; init; } = [];

    /// <summary>Its first mark of a move, and each that changes the phase. A snapshot lists its last, once it has its keys.</summary>
    internal IReadOnlyList<ArchivedPhase> Phases { get; init; } = [];

    /// <summary>The range's offset in the decoded content.</summary>
    public long Offset { get; init; }

    /// <summary>The range's length in the decoded content.</summary>
    public long Bytes { get; init; }
}
