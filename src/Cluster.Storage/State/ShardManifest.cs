using Cluster.Storage.Sessions;
using Cluster.Storage.Slots;

namespace Cluster.Storage.State;

/// <summary>
/// Replaces the merged prefix of a shard's log: lists the files that hold its values and the state from which the log continues. Immutable;
/// replaced atomically on disk (<see cref="ShardManifestFile"/>).
/// </summary>
/// <remarks>
/// Invariants:
/// I1 Loading the data files in order, then replaying the records after <see cref="MergedThrough"/> to at least
///   <see cref="RegardedCommit"/>, gives the committed keys at that point. A shorter log does not, because the files omit values that those
///   records supersede.
/// I2 The ranges of the data files ascend, do not overlap, and end at or below MergedThrough.
/// I3 Everything up to RegardedCommit was committed and synced before the manifest was written.
/// I4 Digest, LastTerm, LastTimestamp, Terms and Controls describe the log as of MergedThrough.
/// </remarks>
internal sealed record ShardManifest
{
    public required int Shard { get; init; }

    public required Guid ClusterId { get; init; }

    /// <summary>All live values up to this LSN are in the data files.</summary>
    public required Lsn MergedThrough { get; init; }

    /// <summary>Known to be committed and synced. A log that ends earlier is corrupt, not torn.</summary>
    public required Lsn RegardedCommit { get; init; }

    /// <summary>Rolling digest after <see cref="MergedThrough"/>.</summary>
    public required ulong Digest { get; init; }

    /// <summary>Term of the record at <see cref="MergedThrough"/>.</summary>
    public required Term LastTerm { get; init; }

    /// <summary>Newest timestamp up to <see cref="MergedThrough"/>, µs.</summary>
    public required long LastTimestamp { get; init; }

    /// <summary>Live data files by LSN range.</summary>
    public IReadOnlyList<DataFileInfo> Files { get; init; } = [];

    /// <summary>The timeline through <see cref="MergedThrough"/>.</summary>
    public IReadOnlyList<TermStart> Terms { get; init; } = [];

    /// <summary>The newest configuration and topology records up to <see cref="MergedThrough"/>, if any.</summary>
    public IReadOnlyList<ControlRecord> Controls { get; init; } = [];

    /// <summary>Extension sections. A section of an unknown kind is never skipped.</summary>
    public IReadOnlyList<ManifestSection> Sections { get; init; } = [];

    public TermTable Timeline()
    {
        var table = new TermTable();
        foreach (var start in Terms)
            table.Append(start.Term, start.First);
        return table;
    }

    /// <summary>
    /// The client sessions as of <see cref="MergedThrough"/>, or null. <paramref name="path"/> is used in error messages.
    /// </summary>
    public SessionTable? SessionTable(string path)
    {
        foreach (var section in Sections)
        {
            if (section.Kind != ManifestSectionKind.Sessions)
                continue;
            try
            {
                var table = SessionTableCodec.Read(section.Content.Span);
                return table.Through <= MergedThrough ? table : throw new StateFileException(path,
                    $"its session table is at unexpected LSN {table.Through}");
            }
            catch (SessionTableFormatException error)
            {
                throw new StateFileException(path, error.Message);
            }
        }

        return null;
    }

    /// <summary>
    /// The replication slots as of <see cref="MergedThrough"/>. Corruption is an error that names <paramref name="path"/>, never an empty
    /// table.
    /// </summary>
    public ReplicationSlotTable SlotTable(string path)
    {
        foreach (var section in Sections)
        {
            if (section.Kind != ManifestSectionKind.ReplicationSlots)
                continue;
            try
            {
                var table = ReplicationSlotTableCodec.Decode(section.Content.Span);
                return table.Through <= MergedThrough ? table : throw new StateFileException(path,
                    $"its replication slot table is at unexpected LSN {table.Through}");
            }
            catch (ReplicationSlotFormatException error)
            {
                throw new StateFileException(path, error.Message);
            }
        }

        return ReplicationSlotTable.Empty;
    }

    public ControlRecord? Control(RecordKind kind)
    {
        foreach (var control in Controls)
        {
            if (control.Kind == kind)
                return control;
        }

        return null;
    }
}

/// <summary>A part of the manifest whose meaning its kind defines.</summary>
internal sealed record ManifestSection(ManifestSectionKind Kind, ReadOnlyMemory<byte> Content);

/// <summary>The values are stored on disk: append only. A manifest with an unknown kind is rejected.</summary>
internal enum ManifestSectionKind : ushort
{
    /// <summary>The session table at the last merged LSN (docs/formats/session-table.md).</summary>
    Sessions = 1,

    /// <summary>The replication slot table at the last merged LSN (docs/formats/slot-records.md).</summary>
    ReplicationSlots = 2,
}
