using System.Runtime.CompilerServices;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Restore;

/// <summary>
/// Reads one archive whose objects lie in two stores, as they do during a move (docs/design/archive.md#moving-to-another-store). Names are
/// those of the first store, whose object counts if both have one. It owns neither store.
/// </summary>
internal sealed class JoinedStore : IObjectStore
{
    private readonly IObjectStore _first;
    private readonly IObjectStore _second;
    private readonly string _firstRoot;
    private readonly string _secondRoot;

    private JoinedStore(IObjectStore first, string firstRoot, IObjectStore second, string secondRoot) =>
        (_first, _firstRoot, _second, _secondRoot) = (first, firstRoot, second, secondRoot);

    public string Address => _first.Address;

    public StoreProtections Protections => _first.Protections;

    public bool DetectsStalls => _first.DetectsStalls && _second.DetectsStalls;

    /// <summary>A move copies the first description, whereas two archives that were begun apart each have their own.</summary>
    /// <param name="root">In the first store.</param>
    /// <param name="prefix">Of the second store.</param>
    /// <exception cref="ObjectStoreException">The second store does not have the same archive.</exception>
    public static async Task<JoinedStore> OpenAsync(
        IObjectStore first, ArchiveRoot root, IObjectStore second, string prefix, RetryPolicy retries, CancellationToken cancellation)
    {
        var other = new ArchiveRoot(prefix, root.Cluster, root.Generation);
        var name = ArchiveNames.Info(1);
        var own = await ObjectTransfer.HashAsync(first, root.Path + name, retries, cancellation).ConfigureAwait(false);
        var others = await ObjectTransfer.HashAsync(second, other.Path + name, retries, cancellation).ConfigureAwait(false);
        return own.AsSpan().SequenceEqual(others)
            ? new(first, root.Path, second, other.Path)
            : throw new ObjectStoreException(ObjectStoreProblem.Invalid, "open", second.Address,
                "no move connects the two archives, so each must be restored alone");
    }

    public async Task<ObjectDownload> OpenAsync(string name, long offset = 0, CancellationToken cancellation = default)
    {
        try
        {
            return await _first.OpenAsync(name, offset, cancellation).ConfigureAwait(false);
        }
        catch (ObjectStoreException error) when (error.Problem == ObjectStoreProblem.NotFound && InSecond(name) is { } other)
        {
            return await _second.OpenAsync(other, offset, cancellation).ConfigureAwait(false);
        }
    }

    public async Task<StoredObject?> FindAsync(string name, CancellationToken cancellation = default)
    {
        var found = await _first.FindAsync(name, cancellation).ConfigureAwait(false);
        if (found is not null || InSecond(name) is not { } other)
            return found;
        return await _second.FindAsync(other, cancellation).ConfigureAwait(false) is { } item ? item with { Name = name } : null;
    }

    public async IAsyncEnumerable<StoredObject> ListAsync(string prefix, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        HashSet<string> listed = [];
        await foreach (var item in _first.ListSharedAsync(prefix, ArchiveNames.IsOwnFolder, cancellation).ConfigureAwait(false))
        {
            listed.Add(item.Name);
            yield return item;
        }

        await foreach (var item in _second.ListSharedAsync(_secondRoot, ArchiveNames.IsOwnFolder, cancellation).ConfigureAwait(false))
        {
            var name = _firstRoot + item.Name[_secondRoot.Length..];
            if (name.StartsWith(prefix, StringComparison.Ordinal) && !listed.Contains(name))
                yield return item with { Name = name };
        }
    }

    public Task<PutResult> PutAsync(string name, ObjectContent content, PutCondition condition, CancellationToken cancellation = default) =>
        throw ReadOnly("put", name);

    public Task DeleteAsync(string name, CancellationToken cancellation = default) => throw ReadOnly("delete", name);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static ObjectStoreException ReadOnly(string operation, string name) =>
        new(ObjectStoreProblem.Unsupported, operation, name, "two stores are only read together");

    private string? InSecond(string name) =>
        name.StartsWith(_firstRoot, StringComparison.Ordinal) ? _secondRoot + name[_firstRoot.Length..] : null;
}
