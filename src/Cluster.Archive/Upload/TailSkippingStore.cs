using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Upload;

/// <summary>
/// An archiver's view of its store. While that denies deletes, a deleted tail is no longer listed. Otherwise calls pass through. New
/// credentials can change that at any call. Any thread.
/// Invariants:
/// K1 A <see cref="TailSkip"/> covers only tails that a listing has shown and whose deletion was denied. So it needs no proof of its own.
/// K2 No later tail gets a name within a skip, because sequences continue after <see cref="OwnSequence"/>.
/// </summary>
/// <param name="inner">Lists in the order of names, as all probed services do.</param>
internal sealed class TailSkippingStore(RetryingObjectStore inner, string root, Guid node, RetryPolicy retries) : IObjectStore
{
    /// <summary>With the name that ends it, a page is one response of the server.</summary>
    private const int PageLength = 999;

    private readonly string _tails = root + "tails/";
    private readonly ConcurrentDictionary<(string Folder, long Sequence), bool> _denied = [];
    private readonly Lock _lock = new();

    public string Address => inner.Address;

    public StoreProtections Protections => inner.Protections;

    public bool DetectsStalls => inner.DetectsStalls;

    public long? UploadBytesPerSecond => inner.UploadBytesPerSecond;

    /// <summary>The highest that a listing has shown for this node.</summary>
    public long OwnSequence { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    public Task<PutResult> PutAsync(string name, ObjectContent content, PutCondition condition, CancellationToken cancellation = default) =>
        inner.PutAsync(name, content, condition, cancellation);

    public Task<ObjectDownload> OpenAsync(string name, long offset = 0, CancellationToken cancellation = default) =>
        inner.OpenAsync(name, offset, cancellation);

    public Task<ObjectDownload> OpenRangeAsync(string name, long offset, long count, CancellationToken cancellation = default) =>
        inner.OpenRangeAsync(name, offset, count, cancellation);

    public string? LocalPath(string name) => inner.LocalPath(name);

    public Task<StoredObject?> FindAsync(string name, CancellationToken cancellation = default) => inner.FindAsync(name, cancellation);

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellation = default) =>
        Protections.DeniesDeletes ? ListUnskippedAsync(prefix, cancellation) : inner.ListAsync(prefix, cancellation);

    IAsyncEnumerable<StoredObject> IObjectStore.ListSharedAsync(string prefix, Predicate<string> isOwn, CancellationToken cancellation) =>
        Protections.DeniesDeletes
            ? ListUnskippedAsync(prefix, cancellation)
            : ((IObjectStore)inner).ListSharedAsync(prefix, isOwn, cancellation);

    public async Task DeleteAsync(string name, CancellationToken cancellation = default)
    {
        // The content must stay with its side object.
        var tail = IsTail(name) ? TailSkip.Of(name) : null;
        if (tail is not null && Protections.DeniesDeletes && _denied.ContainsKey((tail.Value.Folder, tail.Value.First)))
            return;
        try
        {
            await inner.DeleteAsync(name, cancellation).ConfigureAwait(false);
        }
        catch (ObjectStoreException error) when (tail is not null && Protections.Explains(error))
        {
            _denied[(tail.Value.Folder, tail.Value.First)] = true;
        }
    }

    /// <summary>Stores skips for the denied deletions. Each takes in the skips beside it, so that they grow into few long ones.</summary>
    public async Task SkipDeletedAsync(CancellationToken cancellation)
    {
        foreach (var folder in _denied.Keys.GroupBy(static tail => tail.Folder, static tail => tail.Sequence))
        {
            var (denied, run, isNew) = (folder.ToHashSet(), (TailSkip?)null, false);
            foreach (var (item, span) in (await ScanAsync(folder.Key, cancellation).ConfigureAwait(false)).Append(default))
            {
                if (span is { } next && (item.Name == next.Name || denied.Contains(next.First)))
                {
                    (run, isNew) = (next with { First = run?.First ?? next.First }, isNew || item.Name != next.Name);
                    continue;
                }

                if (isNew)
                    await ArchiveUpload.PutOneAsync(inner, "", run!.Value.Name, ObjectContent.FromBytes([10]), retries, cancellation)
                        .ConfigureAwait(false);
                (run, isNew) = (null, false);
            }

            foreach (var sequence in denied)
                _denied.TryRemove((folder.Key, sequence), out _);
        }
    }

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private bool IsTail(string name) => name.StartsWith(_tails, StringComparison.Ordinal);

    private async IAsyncEnumerable<StoredObject> ListUnskippedAsync(string prefix, [EnumeratorCancellation] CancellationToken cancellation)
    {
        // No other name of an archive sorts after the tails.
        var hasTails = prefix == root || prefix == _tails;
        foreach (var item in prefix == _tails ? []
            : await inner.ListWhileAsync(prefix, "", (item, _) => !hasTails || !IsTail(item.Name), cancellation).ConfigureAwait(false))
            yield return item;
        foreach (var (item, span) in hasTails ? await ScanAsync(_tails, cancellation).ConfigureAwait(false) : [])
        {
            if (item.Name != span?.Name)
                yield return item;
        }
    }

    /// <summary>The objects that no earlier skip covers, in order. A page that ends within a skip is followed by one after it.</summary>
    private async Task<List<(StoredObject Item, TailSkip? Span)>> ScanAsync(string prefix, CancellationToken cancellation)
    {
        var (found, skip) = (new List<(StoredObject, TailSkip?)>(), default(TailSkip));
        for (var after = ""; ;)
        {
            var page = await inner.ListWhileAsync(prefix, after, static (_, count) => count < PageLength, cancellation)
                .ConfigureAwait(false);
            foreach (var item in page)
            {
                var span = TailSkip.Of(item.Name);
                if (!skip.Covers(span))
                {
                    found.Add((item, span));
                    skip = span?.Name == item.Name ? span.Value : skip;
                    Note(span);
                }

                after = skip.Covers(span) ? skip.End : item.Name;
            }

            if (page.Count < PageLength)
                return found;
        }
    }

    private void Note(TailSkip? span)
    {
        lock (_lock)
            OwnSequence = span?.Folder == $"{_tails}{node:N}/" ? Math.Max(OwnSequence, span.Value.Last) : OwnSequence;
    }
}
