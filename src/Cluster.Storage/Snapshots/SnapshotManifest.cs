namespace Cluster.Storage.Snapshots;

/// <summary>
/// Describes a snapshot's files and the state that they produce (docs/formats/snapshot.md). Immutable.
/// Invariants: the segments are contiguous and end at <see cref="Last"/>. Earlier records are in the data files of the shard manifest,
/// which is included if anything was merged. Timeline, configuration and topology are as of <see cref="Last"/>.
/// </summary>
internal sealed record SnapshotManifest
{
    /// <summary>Random, because two snapshots at the same LSN may have different files.</summary>
    public required Guid Id { get; init; }

    public required Guid ClusterId { get; init; }

    /// <summary>Data shards from 0 on, the meta shard is -1.</summary>
    public required int Shard { get; init; }

    /// <summary>Raised by an operator's unsafe recovery; 0 where there was none.</summary>
    public long RecoveryGeneration { get; init; }

    /// <summary>The snapshot's last record. It is committed and ends a batch in the sender's log.</summary>
    public required Lsn Last { get; init; }

    /// <summary>Term of that record.</summary>
    public required Term LastTerm { get; init; }

    /// <summary>The shard's rolling digest after that record.</summary>
    public required ulong Digest { get; init; }

    /// <summary>The sender's time, in µs since 1970.</summary>
    public required long CreatedAt { get; init; }

    /// <summary>Terms up to <see cref="Last"/> as far back as the source knows them, ascending.</summary>
    public required IReadOnlyList<TermStart> Timeline { get; init; }

    /// <summary>Newest one up to <see cref="Last"/>; null if there is none.</summary>
    public ControlRecord? Configuration { get; init; }

    public ControlRecord? Topology { get; init; }

    /// <summary>In the order of the stream.</summary>
    public required IReadOnlyList<SnapshotFile> Files { get; init; }

    /// <summary>
    /// Extra information from the sender, which an installation does not store. Persistent state belongs in the log or in the sections of
    /// the <see cref="State.ShardManifest"/>, which is sent as a file.
    /// </summary>
    public IReadOnlyList<SnapshotSection> Sections { get; init; } = [];

    /// <summary>Bytes of all files.</summary>
    public long FileBytes
    {
        get
        {
            long bytes = 0;
            foreach (var file in Files)
                bytes += file.Length;
            return bytes;
        }
    }

    public byte[] Encode() => SnapshotManifestCodec.Encode(this);

    /// <summary>
    /// Throws <see cref="SnapshotException"/> (Damaged, Unsupported) naming <paramref name="path"/> and the offset. Allocates no more than
    /// a small multiple of the bytes.
    /// </summary>
    public static SnapshotManifest Decode(ReadOnlySpan<byte> bytes, string path = SnapshotFolder.ManifestName) =>
        SnapshotManifestCodec.Decode(bytes, path);
}

/// <summary>An opaque extension of a snapshot manifest.</summary>
/// <param name="Id">Assigned in docs/formats/snapshot.md and never reused.</param>
internal sealed record SnapshotSection(uint Id, ReadOnlyMemory<byte> Content);
