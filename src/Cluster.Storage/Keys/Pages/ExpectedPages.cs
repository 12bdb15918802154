namespace Cluster.Storage.Keys;

/// <summary>
/// The pages that a store's owner will read next, in that order. Their copies are prefetched a few reads ahead. The processor resolves only
/// a few addresses at a time, so a burst of prefetches would make it wait as the reads do. Owner only.
/// </summary>
public sealed class ExpectedPages
{
    private const int CountMax = 128;
    private const int Lead = 4;

    private readonly KeyHash[] _hashes = new KeyHash[CountMax];
    private readonly CollectionCache? _cache;
    private readonly uint _store;
    private uint _added;
    private uint _fetched;

    internal ExpectedPages(CollectionCache? cache, uint store) => (_cache, _store) = (cache, store);

    /// <summary>Forgets the pages that were not read after all.</summary>
    public void Clear() => _fetched = _added;

    public void Add(in KeyHash page)
    {
        if (_cache is null)
            return;
        _cache.PrefetchIndex(_store, page);
        if (_added - _fetched == CountMax)
            Fetch(1);
        _hashes[_added++ % CountMax] = page;
    }

    /// <summary>The first of the pages is about to be read.</summary>
    public void Begin() => Fetch(Lead);

    /// <summary>A page is read. A branch is expected together with its counts, so two are fetched for it.</summary>
    internal void Advance() => Fetch(2);

    private void Fetch(int pages)
    {
        for (; pages > 0 && _fetched != _added; pages--)
            _cache!.PrefetchCopy(_store, _hashes[_fetched++ % CountMax]);
    }
}
