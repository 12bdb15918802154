namespace Cluster.Buckets.Pages;

/// <summary>
/// This part serves readers. The pager has only the newest version of each page.
/// Invariant I3: before a commit becomes visible, every open snapshot has its own copy of the pages that the commit replaces.
/// </summary>
internal sealed partial class Pager
{
    /// <summary>A full cache admits one in this many document pages, so that scans leave the indexes in it.</summary>
    private const int AdmissionInterval = 32;

    /// <summary>Guards the state, the WAL index and the versions. Readers hold it for one page.</summary>
    private readonly ReaderWriterLockSlim _view = new();
    private readonly Dictionary<int, long> _inWal = [];
    private readonly List<PageSnapshot> _snapshots = [];
    private readonly PageCache.Part _cache;
    private readonly PageVersions _versions;
    private BucketState _state;
    private long _sequence;
    private uint _misses;

    /// <summary>The number of the last commit. Unlike <see cref="State"/>, it never waits for a commit.</summary>
    public long Sequence => Volatile.Read(ref _sequence);

    public BucketState State
    {
        get
        {
            using (Shared()) return _state;
        }
    }

    public PageSnapshot OpenSnapshot()
    {
        using (Shared()) return AddSnapshot();
    }

    /// <summary>Opens a snapshot and lists its oldest pages that changed after a version.</summary>
    public PageSnapshot OpenSnapshot(PageVersion after, int limit, out PageVersion[] changed)
    {
        if (!_versions.Covers(after)) LoadVersions();
        using (Shared())
        {
            changed = _versions.After(after, _state.PageCount, limit);
            return AddSnapshot();
        }
    }

    public void Release(PageSnapshot snapshot)
    {
        using (Shared())
            lock (_snapshots) _snapshots.Remove(snapshot);
    }

    /// <param name="snapshot">Null for the writer, which reads the newest state.</param>
    public Page Read(int id, byte[]? scratch, PageSnapshot? snapshot)
    {
        CheckOpen();
        long sequence = snapshot?.State.Commit.Sequence ?? long.MaxValue;
        if (_cache.Find(id) is { } cached && new Page(cached).Sequence <= sequence) return new Page(cached);
        using (Shared())
        {
            if (snapshot?.FindPreserved(id) is { } preserved) return preserved;
            var page = Load(id, scratch is null ? Page.Uninitialized() : new Page(scratch));
            if (scratch is null) _cache.Put(page);
            else if (_cache.HasRoomFor(id) || ++_misses % AdmissionInterval == 0) _cache.Put(page.CopyTo(Page.Uninitialized()));
            return page;
        }
    }

    public Page ReadUncached(int id, Page target, PageSnapshot snapshot)
    {
        using (Shared()) return snapshot.FindPreserved(id) ?? Load(id, target);
    }

    private PageSnapshot AddSnapshot()
    {
        CheckOpen();
        var snapshot = new PageSnapshot(this, _state);
        lock (_snapshots) _snapshots.Add(snapshot);
        return snapshot;
    }

    private Page Load(int id, Page target)
    {
        var (file, offset) = _inWal.TryGetValue(id, out long at) ? (Wal.Data, at) : (_file.Data, BucketFile.OffsetOf(id));
        return file.Read(offset, target.Bytes) == Page.Size && target.IsIntact(id) && target.Sequence <= _state.Commit.Sequence
            ? target
            : throw BucketException.Corrupt($"page {id} at offset {offset} of {file.Path} is damaged");
    }

    private void LoadVersions()
    {
        var scratch = Page.Uninitialized();
        for (int id = 0; ; id++)
        {
            using var shared = Shared();
            if (id >= _state.PageCount) break;
            if (!_versions.Has(id)) _versions.Set(id, Load(id, scratch).Sequence);
        }

        _versions.MarkComplete();
    }

    private void Publish(Dictionary<int, long> written, Dictionary<int, Page> dirty, Dictionary<int, long> sequences, BucketState state)
    {
        using var exclusive = Exclusive();
        var dropped = Enumerable.Range(state.PageCount, Math.Max(0, _state.PageCount - state.PageCount));
        foreach (var snapshot in _snapshots) // I3
            snapshot.Preserve(written.Keys.Concat(dropped), id => new Page(_cache.Find(id) ?? Load(id, Page.Uninitialized()).Bytes));
        foreach (int id in dropped) _cache.Remove(id);
        foreach (var (id, offset) in written)
        {
            if (id >= state.PageCount) continue;
            _inWal[id] = offset;
            _versions.Set(id, sequences.GetValueOrDefault(id, state.Commit.Sequence));
            if (!dirty.TryGetValue(id, out var page)) _cache.Remove(id);
            else if (_cache.Put(page) is { } displaced && _snapshots.Count == 0) ReturnPage(displaced); // No reader can hold it.
        }

        _state = state;
        Volatile.Write(ref _sequence, state.Commit.Sequence);
    }

    private ViewScope Shared()
    {
        _view.EnterReadLock();
        return new ViewScope(_view, isExclusive: false);
    }

    private ViewScope Exclusive()
    {
        _view.EnterWriteLock();
        return new ViewScope(_view, isExclusive: true);
    }

    private readonly ref struct ViewScope(ReaderWriterLockSlim view, bool isExclusive)
    {
        public void Dispose()
        {
            if (isExclusive) view.ExitWriteLock();
            else view.ExitReadLock();
        }
    }
}
