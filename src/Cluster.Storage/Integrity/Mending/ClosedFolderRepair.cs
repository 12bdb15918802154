using Cluster.Platform.Checksums;
using Cluster.Storage.Keys.Hints;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.State;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>
/// Repairs the folder of a replica that does not open, and gives other replicas what it has. So a shard comes back even if no replica
/// opens. Dispose it, when no call is in progress, before anything else touches the folder.
/// </summary>
internal sealed class ClosedFolderRepair(IFileLayer files, string folder, DamageList damage) : FileRepair(files), IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, CheckedFile?> _surveyed = [];
    private readonly List<IDataFile> _opened = [];

    /// <summary>A file has changed, so another opening may get further.</summary>
    public bool HasMended { get; private set; }

    /// <summary>Lists the damage of the file at which an opening has failed.</summary>
    public void Examine(string path)
    {
        foreach (var file in Survey((name, _, _) => name == Path.GetFileName(path)))
        {
            foreach (var extent in file.Extents.All)
                file.Verify(extent);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            foreach (var file in _surveyed.Values)
                file?.Retire();
            _opened.ForEach(static file => file.Dispose());
        }
    }

    private protected override IEnumerable<CheckedFile> FilesOf(Lsn first, Lsn last) =>
        Survey((_, from, to) => from <= last && to >= first);

    /// <summary>Only the hint knows offsets, and it can be made again.</summary>
    private protected override List<int> FixedPuts(CheckedFile segment, Extent extent)
    {
        SegmentName.TryParse(Path.GetFileName(segment.Path), out var name);
        Files.Delete(Path.Combine(folder, name.HintName));
        Files.SyncFolder(folder);
        return [];
    }

    private protected override void Mended() => HasMended = true;

    private List<CheckedFile> Survey(Func<string, Lsn, Lsn, bool> isWanted)
    {
        var found = new List<CheckedFile>();
        if (!Files.FolderExists(folder))
            return found;
        lock (_gate)
        {
            var manifest = Readable(() => ShardManifestFile.Read(Files, folder));
            foreach (var info in manifest?.Files.Where(info => isWanted(info.Name, info.First, info.Last)) ?? [])
                Add(info.Name, file => new(0, 0, FileSurvey.OfDataFile(file, info, manifest!.Shard, manifest.ClusterId), damage));
            var names = SegmentListing.Read(Files, folder);
            foreach (var (i, name) in names.Index())
            {
                if (isWanted(name.ToString(), name.First, name.IsSealed ? name.Last : new Lsn(long.MaxValue)))
                    Add(name.ToString(), file => OfSegment(file, names, i));
            }
        }

        return found;

        void Add(string name, Func<IDataFile, CheckedFile?> survey)
        {
            var path = Path.Combine(folder, name);
            if (!_surveyed.TryGetValue(name, out var known) && Files.FileExists(path))
            {
                _opened.Add(Files.Open(path, FileOpening.Read));
                if ((_surveyed[name] = known = survey(new ZeroFilledFile(_opened[^1]))) is not null)
                    (known!.File, known.Path) = (_opened[^1], path);
            }

            if (known is not null)
                found.Add(known);
        }
    }

    private CheckedFile? OfSegment(IDataFile file, List<SegmentName> names, int index)
    {
        var (name, next) = (names[index], names.ElementAtOrDefault(index + 1));
        if ((FileSurvey.HeaderOf(file) ?? DeduceHeader(file, name, names.ElementAtOrDefault(index - 1))) is not { } header)
            return null;
        using var successor = next.First == name.Last.Next ? Files.Open(Path.Combine(folder, $"{next}"), FileOpening.Read) : null;
        var state = Readable(() => ShardStateFile.Peek(Files, folder));
        var (synced, isEndKnown) = name.IsSealed ? (name.Last, true) : (state.Synced, state.ClosedCleanly);
        var extents = FileSurvey.OfSegment(file, header, synced, isEndKnown, successor is null ? null : FileSurvey.HeaderOf(successor));
        return new CheckedFile(0, header.SegmentId, extents, damage);
    }

    /// <summary>Each batch repeats the id. Where the log stood before is in the hint, or at the end of the previous segment.</summary>
    private SegmentHeader? DeduceHeader(IDataFile file, SegmentName name, SegmentName previous)
    {
        var state = Readable(() => ShardStateFile.Peek(Files, folder));
        Span<byte> stored = stackalloc byte[SegmentHeader.Bytes];
        if (ChecksummedBlock.IsIntact(stored[..file.Read(0, stored)], SegmentHeader.Magic, SegmentHeader.Bytes))
            return null; // of a newer format
        BatchHeader batch = default;
        if (state.ClusterId == Guid.Empty || BatchSearch.First(file, 0, null, found => (batch = found).First >= name.First) is null)
            return null;
        var header = new SegmentHeader(state.Shard, batch.SegmentId, name.First, 0, Term.None, state.ClusterId, CreatedAt: 0);
        using var hint = HintReader.TryOpen(Files, folder, name);
        if (hint?.Header.SegmentId == header.SegmentId)
            return header with { DigestBefore = hint.Header.DigestBefore, TermBefore = hint.Header.TermBefore };
        if (!previous.IsSealed)
            return name.First == Lsn.First ? header : null;
        using var before = Files.Open(Path.Combine(folder, previous.ToString()), FileOpening.Read);
        using var scanner = new BatchScanner(before, FileSurvey.HeaderOf(before) ?? default);
        while (scanner.TryNext(out _, out _))
            header = header with { DigestBefore = scanner.Digest, TermBefore = scanner.Term };
        return scanner.NextLsn == name.First ? header : null;
    }

    /// <summary>The opening has reported a damaged state file already. The other files are still of use without it.</summary>
    private static T? Readable<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (StorageException error) when (error is StateFileException or StorageFailedException { Failure: StorageFailure.Missing })
        {
            return default;
        }
    }
}
