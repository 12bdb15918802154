using System.Runtime.CompilerServices;

namespace Cluster.ObjectStores.Stores;

/// <summary>
/// A store whose credentials may change while it is open. Each call uses those that are current when it begins. Calls and downloads that
/// are under way go on with the earlier ones, so their stores stay open as long as this one.
/// </summary>
internal sealed class RekeyingStore : IObjectStore
{
    private readonly Func<StoreKeys> _keys;
    private readonly Func<StoreKeys, CancellationToken, Task<IObjectStore>> _open;
    private readonly SemaphoreSlim _opening = new(1);
    private readonly List<IObjectStore> _earlier = [];
    private volatile Opened _newest;

    private RekeyingStore(Func<StoreKeys> keys, Func<StoreKeys, CancellationToken, Task<IObjectStore>> open, Opened first)
    {
        _keys = keys;
        _open = open;
        _newest = first;
    }

    public string Address => _newest.Store.Address;

    public StoreProtections Protections => _newest.Store.Protections;

    public bool DetectsStalls => _newest.Store.DetectsStalls;

    public long? UploadBytesPerSecond => _newest.Store.UploadBytesPerSecond;

    public static async Task<IObjectStore> OpenAsync(
        Func<StoreKeys> keys, Func<StoreKeys, CancellationToken, Task<IObjectStore>> open, CancellationToken cancellation)
    {
        var first = keys();
        return new RekeyingStore(keys, open, new(first, await open(first, cancellation).ConfigureAwait(false)));
    }

    public async Task<PutResult> PutAsync(
        string name, ObjectContent content, PutCondition condition, CancellationToken cancellation = default)
    {
        var store = await CurrentAsync(cancellation).ConfigureAwait(false);
        return await store.PutAsync(name, content, condition, cancellation).ConfigureAwait(false);
    }

    public async Task<ObjectDownload> OpenAsync(string name, long offset = 0, CancellationToken cancellation = default)
    {
        var store = await CurrentAsync(cancellation).ConfigureAwait(false);
        return await store.OpenAsync(name, offset, cancellation).ConfigureAwait(false);
    }

    public async Task<ObjectDownload> OpenRangeAsync(string name, long offset, long count, CancellationToken cancellation = default)
    {
        var store = await CurrentAsync(cancellation).ConfigureAwait(false);
        return await store.OpenRangeAsync(name, offset, count, cancellation).ConfigureAwait(false);
    }

    public string? LocalPath(string name) => _newest.Store.LocalPath(name);

    public async Task<StoredObject?> FindAsync(string name, CancellationToken cancellation = default)
    {
        var store = await CurrentAsync(cancellation).ConfigureAwait(false);
        return await store.FindAsync(name, cancellation).ConfigureAwait(false);
    }

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellation = default) =>
        ListAsync(store => store.ListAsync(prefix, cancellation), cancellation);

    public IAsyncEnumerable<StoredObject> ListAfterAsync(string prefix, string after, CancellationToken cancellation = default) =>
        ListAsync(store => store.ListAfterAsync(prefix, after, cancellation), cancellation);

    IAsyncEnumerable<StoredObject> IObjectStore.ListSharedAsync(string prefix, Predicate<string> isOwn, CancellationToken cancellation) =>
        ListAsync(store => store.ListSharedAsync(prefix, isOwn, cancellation), cancellation);

    public async Task DeleteAsync(string name, CancellationToken cancellation = default)
    {
        var store = await CurrentAsync(cancellation).ConfigureAwait(false);
        await store.DeleteAsync(name, cancellation).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var store in _earlier.Append(_newest.Store)) await store.DisposeAsync().ConfigureAwait(false);
    }

    private async IAsyncEnumerable<StoredObject> ListAsync(
        Func<IObjectStore, IAsyncEnumerable<StoredObject>> list, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var store = await CurrentAsync(cancellation).ConfigureAwait(false);
        await foreach (var item in list(store).ConfigureAwait(false)) yield return item;
    }

    private async ValueTask<IObjectStore> CurrentAsync(CancellationToken cancellation)
    {
        if (_newest is var known && known.Keys == _keys()) return known.Store;
        await _opening.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var keys = _keys();
            if (_newest.Keys == keys) return _newest.Store;
            var store = await _open(keys, cancellation).ConfigureAwait(false);
            _earlier.Add(_newest.Store);
            _newest = new(keys, store);
            return store;
        }
        finally
        {
            _opening.Release();
        }
    }

    private sealed record Opened(StoreKeys Keys, IObjectStore Store);
}
