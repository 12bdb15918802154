using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Pending;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Usage;

/// <summary>The size of a store's live data, with what its pending records will free and add. Owner only.</summary>
internal sealed class DataMeter(KeyState state, DatabaseTable databases)
{
    private readonly Queue<(long Sequence, DataSize Growth)> _pending = [];

    /// <summary>A marker also frees the pages that are committed while it waits, so these are measured after each commit.</summary>
    private readonly Queue<(long Sequence, PageOwner Owner)> _markers = [];

    /// <summary>For each space, the sequence number of the newest head that was put there.</summary>
    private readonly Dictionary<int, long> _newestHeads = [];
    private DataSize _freed, _added, _marked;
    private long _markedAt;
    private long _next;

    /// <summary>Unlike <see cref="Measure"/>, it costs no lookups.</summary>
    public DataSize Committed => Live.Measure(databases);

    private LiveData Live => state.Directory.Live!;

    /// <summary>The committed data less what pending records free, and what they add.</summary>
    public (DataSize Kept, DataSize Added) Measure()
    {
        if (!state.Overlay.WholeShardLsn.IsNone)
            return default;
        var entries = state.Overlay.Entries;
        while (_pending.TryPeek(out var oldest) && oldest.Sequence < entries.First)
            SumFor(oldest.Growth) -= _pending.Dequeue().Growth;
        if (_markedAt != entries.First)
            MeasureMarkers(entries.First);
        for (_next = Math.Max(_next, entries.First); _next < entries.End; _next++)
        {
            if (entries[_next] is { Kind: PendingKind.Put, Hash: { IsMarker: true } marker })
            {
                _markers.Enqueue((_next, PageKey.OwnerOf(marker)));
                _marked += LivePagesOf(PageKey.OwnerOf(marker));
            }

            if (entries[_next] is { Kind: PendingKind.Put } put && DataSize.Of(put.Hash, put.Location).Heads > 0)
                _newestHeads[put.Hash.Space] = _next;
            var growth = GrowthOf(entries[_next], entries);
            if (growth.Bytes == 0)
                continue;
            _pending.Enqueue((_next, growth));
            SumFor(growth) += growth;
        }

        return (Live.Measure(databases, HasFlushedHeads(entries.First)) + _freed - _marked, _added);
    }

    /// <summary>After a truncation, which reuses sequence numbers.</summary>
    public void Reset()
    {
        _pending.Clear();
        _markers.Clear();
        _newestHeads.Clear();
        (_freed, _added, _marked, _next) = (default, default, default, 0);
    }

    /// <summary>A pending MOVE may have taken committed pages into a database that was then flushed.</summary>
    private bool HasFlushedHeads(long firstPending)
    {
        foreach (var (space, sequence) in _newestHeads)
        {
            if (sequence >= firstPending && databases.DatabaseOf(space) == DatabaseTable.None)
                return true;
        }

        return false;
    }

    private void MeasureMarkers(long firstPending)
    {
        while (_markers.TryPeek(out var oldest) && oldest.Sequence < firstPending)
            _markers.Dequeue();
        (_marked, _markedAt) = (default, firstPending);
        foreach (var (_, owner) in _markers)
            _marked += LivePagesOf(owner);
    }

    private DataSize LivePagesOf(PageOwner owner) => Live.PagesOf(owner) is (var pages, IsLive: true) ? pages : default;

    private ref DataSize SumFor(in DataSize growth) => ref growth.Bytes < 0 ? ref _freed : ref _added;

    private DataSize GrowthOf(in PendingEntry entry, PendingQueue entries)
    {
        var hash = entry.Hash;
        if (hash.IsSystem || (!hash.IsHidden && databases.DatabaseOf(hash.Space) == DatabaseTable.None))
            return default;
        if (hash.IsMarker || (hash.IsHidden && !Live.PagesOf(PageKey.OwnerOf(hash)).IsLive))
            return default;

        ValueLocation before;
        if (entry.Older >= entries.First)
            before = entries[entry.Older].Location;
        else
            state.Directory.TryFindAsWriter(hash, out before, out _);
        return DataSize.Of(hash, entry.Location) - DataSize.Of(hash, before);
    }
}
