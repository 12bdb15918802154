using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Hints;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Reading;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>Repairs the files of an open store while it serves.</summary>
internal sealed class StoreRepair : FileRepair
{
    private readonly ShardLogOptions _options;
    private readonly ShardLog _log;
    private readonly KeyState _state;

    internal StoreRepair(ShardLogOptions options, ShardLog log, KeyState state)
        : base(options.Environment.Files) => (_options, _log, _state) = (options, log, state);

    /// <summary>What other replicas must send for the live values of the range. Failed attempts allow a larger answer.</summary>
    public static RepairQuery LiveQueryFor(DamagedRange range, int failures) => new(
        RepairQueryKind.LiveValues, range.Extent.Earliest, range.Extent.Last,
        Math.Min(QueryFor(range).BytesMax, 1 << 25) << (failures % 6));

    public override RepairAnswer Answer(RepairQuery query) => query.Kind == RepairQueryKind.LiveValues
        ? new LiveValues(_state).Answer(query, [.. Places(query.First, query.Last)])
        : base.Answer(query);

    /// <summary>Whether a value is lost that says which pages belong to its key. No disk access.</summary>
    public bool HasLostHead => _options.Damage.Ranges.Count > 0 && _options.Damage.Ranges.Any(static range =>
        range.AllHaveAnswered && range.Missing.Keys.Any(static location => DataSize.HeadsAt(location) > 0));

    /// <summary>Whether all replicas have been asked for that value in vain. No disk access.</summary>
    public bool IsLost(ValueLocation location) => IsLost(location, out _);

    /// <param name="key">Its stored key, unless that is lost too.</param>
    public bool IsLost(ValueLocation location, out byte[]? key)
    {
        key = null;
        for (var (ranges, i) = (_options.Damage.Ranges, 0); i < ranges.Count; i++)
        {
            if (ranges[i].AllHaveAnswered && ranges[i].Missing.TryGetValue(location, out key))
                return true;
        }

        return false;
    }

    /// <summary>Makes the live values of the range readable, as far as the answers have them. Visits every key of the shard.</summary>
    public void Salvage(DamagedRange range, IEnumerable<RepairAnswer> answers)
    {
        var image = range.File.Load(range.Extent);
        if (range.IsOver || range.Extent.Kind == ExtentKind.Frame)
            return;
        var live = answers.Where(static answer => answer.Query.Kind == RepairQueryKind.LiveValues);
        new LiveValues(_state).Salvage(range, image, live, new ValueFiles(_log, _state.DataFiles), HintedKeys(range));
        if (range.IsSalvaged)
            _options.Damage.Advance(range);
    }

    private protected override IEnumerable<CheckedFile> FilesOf(Lsn first, Lsn last) =>
    [
        .. _state.DataFiles.All.Where(file => file.Info.First <= last && file.Info.Last >= first).Select(static file => file.Checked),
        .. _log.Segments.Where(segment => segment.First <= last && segment.Last >= first).Select(static segment => segment.Checked),
    ];

    /// <summary>This process has never seen the extent intact, so the directory has its offsets from the hint.</summary>
    private protected override List<int>? FixedPuts(CheckedFile segment, Extent extent) =>
        HintedPuts(segment, extent)?.ConvertAll(static put => put.Offset);

    /// <summary>A section needs none: its keys were put back from its index.</summary>
    private List<byte[]> HintedKeys(DamagedRange range)
    {
        try
        {
            var puts = range.Extent.Kind == ExtentKind.Batches ? HintedPuts(range.File, range.Extent) : null;
            return puts?.ConvertAll(static put => put.Key) ?? [];
        }
        catch (StorageFailedException)
        {
            // An unreadable hint counts as missing, and must not stop the salvage.
            return [];
        }
    }

    /// <summary>Null without an intact hint.</summary>
    private List<(int Offset, byte[] Key)>? HintedPuts(CheckedFile segment, Extent extent)
    {
        SegmentName.TryParse(Path.GetFileName(segment.Path), out var name);
        using var hint = HintReader.TryOpen(Files, _options.Folder, name);
        if (hint?.Header.SegmentId != segment.SegmentId)
            return null;
        var puts = new List<(int, byte[])>();
        while (hint.ReadBlock(out var entries))
        {
            for (; HintEntry.TryRead(entries, hint.Header, out var entry); entries = entries[entry.Length..])
            {
                if (entry.Kind is not (HintKind.Put or HintKind.PutWithExpiry) || entry.Offset < extent.Start)
                    continue;
                if (entry.Offset >= extent.End)
                    return puts;
                puts.Add(((int)(entry.Offset - extent.Start), entry.Key.ToArray()));
            }
        }

        return hint.AtEnd ? puts : null;
    }

    private protected override IEnumerable<Copy> RecordsInMemory(Lsn first, Lsn last)
    {
        for (var lsn = last; lsn >= first && _log.TryRead(lsn - 1, 1, out var slice) == LogReadOutcome.Records; lsn -= 1)
        {
            using (slice)
                yield return new Copy(lsn, slice!.Range(0).ToArray(), true);
        }
    }
}
