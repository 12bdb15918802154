using Cluster.Platform.Memory;

namespace Cluster.Buckets.Pages;

/// <summary>The pages that the writer has changed or received. Nothing is visible before the commit. After a failure, dispose it.</summary>
internal sealed class PageTransaction(Pager pager, BucketState before, long generation) : IPageReader, IDisposable
{
    /// <summary>Few enough to reach the WAL while they are still in the processor's cache.</summary>
    private const int StreamedPagesMax = 32;

    private readonly Dictionary<int, Page> _dirty = [];

    /// <summary>The sequences of pages from a primary. Those pages are already sealed.</summary>
    private readonly Dictionary<int, long> _received = [];

    /// <summary>The changes before the savepoint. They stay in memory, so the WAL has only what a rollback to it drops.</summary>
    private readonly Dictionary<int, Page> _saved = [];
    private readonly MemoryTurn _memory = new(MemoryBudget.OfProcess);
    private int _savedPageCount = before.PageCount;

    public CommitId Before => before.Commit;

    public CommitId After { get; } = new(generation, before.Commit.Sequence + 1);

    public int PageCount { get; private set; } = before.PageCount;

    public bool HasChanges => _dirty.Count + _saved.Count > 0 || pager.Wal.Uncommitted.Count > 0;

    public bool CanSave => pager.Wal.Uncommitted.Count == 0 && _dirty.Count + _saved.Count <= pager.DirtyPagesMax;

    public IEnumerable<int> ChangedPages => _dirty.Keys.Union(pager.Wal.Uncommitted.Keys);

    /// <summary>Those that have changed since the savepoint. Needs <see cref="CanSave"/>.</summary>
    public IReadOnlyCollection<int> UnsavedPages => _dirty.Keys;

    public MetaPage Meta => new(PageCount == 0 ? Overwrite(PageCount++, PageType.Meta) : Write(0));

    public Page Read(int id, byte[]? scratch = null)
    {
        if (_dirty.TryGetValue(id, out var page)) return page;
        if (!pager.Wal.Uncommitted.TryGetValue(id, out long offset))
            return _saved.TryGetValue(id, out page) ? page : pager.Read(id, scratch, null);
        page = scratch is null ? pager.RentPage() : new Page(scratch);
        if (pager.Wal.Data.Read(offset, page.Bytes) != Page.Size || !page.IsIntact(id))
            throw BucketException.Corrupt($"page {id} at offset {offset} of {pager.Wal.Data.Path} is damaged");
        return scratch is null ? _dirty[id] = page : page;
    }

    /// <summary>The page as it was at the savepoint; null if it did not exist.</summary>
    public Page? ReadSaved(int id) =>
        id >= _savedPageCount ? null : _saved.TryGetValue(id, out var page) ? page : pager.Read(id, null, null);

    /// <summary>The page may be changed until the next call of <see cref="LimitMemory"/>.</summary>
    public Page Write(int id)
    {
        if (_dirty.TryGetValue(id, out var page)) return page;
        page = pager.RentPage();
        return _dirty[id] = Read(id, page.Bytes).CopyTo(page);
    }

    public Page Allocate(PageType type)
    {
        var meta = Meta;
        if (meta.FirstFree == 0) return Overwrite(checked(PageCount++), type);
        var free = Write(meta.FirstFree);
        if (free.Type != PageType.Free) throw BucketException.Corrupt($"page {free.Id} of {pager.Path} is both free and in use");
        meta.FirstFree = free.Next;
        meta.FreeCount--;
        return Overwrite(free.Id, type);
    }

    public void Free(int id)
    {
        var meta = Meta;
        Overwrite(id, PageType.Free).Next = meta.FirstFree;
        meta.FirstFree = id;
        meta.FreeCount++;
    }

    /// <summary>Drops all pages but page 0. Must be the first change.</summary>
    public void Truncate()
    {
        var meta = Meta;
        (meta.FirstFree, meta.FreeCount, PageCount) = (0, 0, 1);
    }

    /// <summary>Moves the changed pages to the WAL if there are too many. The caller must hold no page that it has changed.</summary>
    public void LimitMemory()
    {
        if (_dirty.Count > pager.DirtyPagesMax || !_memory.TryCoverSpare((long)_dirty.Count * Page.Size)) Spill();
    }

    /// <summary>Moves the savepoint here. Needs <see cref="CanSave"/>.</summary>
    public void Save()
    {
        foreach (var (id, page) in _dirty)
        {
            if (_saved.TryGetValue(id, out var older)) pager.ReturnPage(older.Bytes);
            _saved[id] = page;
        }

        _dirty.Clear();
        _savedPageCount = PageCount;
    }

    public void RollBackToSaved()
    {
        _dirty.Clear();
        pager.Wal.Rollback();
        PageCount = _savedPageCount;
    }

    /// <summary>Gives the pages their final bytes. Only reads and <see cref="Commit"/> may follow.</summary>
    public void Prepare()
    {
        foreach (var (id, page) in _saved)
            if (!pager.Wal.Uncommitted.ContainsKey(id)) _dirty.TryAdd(id, page);
        _saved.Clear();
        var meta = Meta;
        meta.PageCount = PageCount;
        meta.Record(After);
        SealPages();
    }

    public void Commit(bool sync) => CommitAs(new BucketState(After, PageCount, IsReplica: false), sync);

    /// <param name="isStreamed">The transfer is long, so its pages are not worth keeping for the cache.</param>
    public void Receive(Page page, bool isStreamed)
    {
        (_dirty[page.Id], _received[page.Id]) = (page, page.Sequence);
        if (isStreamed && _dirty.Count >= StreamedPagesMax) Spill();
        else LimitMemory();
    }

    public bool HasReceived(int id) => _received.ContainsKey(id);

    public void CommitAs(BucketState state, bool sync)
    {
        pager.Commit(_dirty, _received, state, sync);
        _dirty.Clear();
        _memory.Dispose();
    }

    public void Dispose()
    {
        _dirty.Clear();
        _memory.Dispose();
        pager.Wal.Rollback();
    }

    private Page Overwrite(int id, PageType type)
    {
        if (!_dirty.TryGetValue(id, out var page)) _dirty[id] = page = pager.RentPage();
        Array.Clear(page.Bytes);
        (page.Type, page.Id, page.ContentStart) = (type, id, Page.Size);
        return page;
    }

    private void SealPages()
    {
        foreach (var page in _dirty.Values)
        {
            page.Sequence = After.Sequence;
            page.Seal();
        }
    }

    private void Spill()
    {
        if (_received.Count == 0) SealPages();
        pager.Spill(_dirty.Values);
        foreach (var page in _dirty.Values) pager.ReturnPage(page.Bytes);
        _dirty.Clear();
    }
}
