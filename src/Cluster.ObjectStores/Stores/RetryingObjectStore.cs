using System.Runtime.CompilerServices;

namespace Cluster.ObjectStores.Stores;

/// <summary>
/// Retries transient errors. After an attempt with an unknown outcome, a conditional put may conflict with its own object. The contents are
/// then compared: identical bytes count as success, whichever process wrote them.
/// </summary>
internal sealed class RetryingObjectStore(IObjectStore inner, RetryPolicy policy) : IObjectStore
{
    public string Address => inner.Address;

    public StoreProtections Protections => inner.Protections;

    public bool DetectsStalls => true;

    /// <summary>Every attempt counts.</summary>
    internal RequestCounter Requests { get; } = new();

    public long? UploadBytesPerSecond => inner.UploadBytesPerSecond;

    public async Task<PutResult> PutAsync(
        string name, ObjectContent content, PutCondition condition, CancellationToken cancellation = default)
    {
        var failed = false;
        var result = await RunAsync(
            "put",
            name,
            (token, _) =>
            {
                var attempt = inner.PutAsync(name, content, condition, token);
                return failed ? attempt : Note(attempt);
            },
            cancellation,
            policy.AttemptTimeout + policy.SlowestUpload(content.Length)).ConfigureAwait(false);
        Requests.CountPut(content.Length);
        if (result.Written || !failed || condition == PutCondition.None)
            return result;
        return await IsStoredAsync(name, content, cancellation).ConfigureAwait(false) is { } stored
            ? new PutResult(true, stored.Tag)
            : result;

        async Task<PutResult> Note(Task<PutResult> attempt)
        {
            failed = true;
            var first = await attempt.ConfigureAwait(false);
            failed = false;
            return first;
        }
    }

    public Task<ObjectDownload> OpenAsync(string name, long offset = 0, CancellationToken cancellation = default) =>
        RunAsync("open", name, (token, _) => CountedAsync(inner.OpenAsync(name, offset, token)), cancellation);

    public Task<ObjectDownload> OpenRangeAsync(string name, long offset, long count, CancellationToken cancellation = default) =>
        RunAsync("open", name, (token, _) => CountedAsync(inner.OpenRangeAsync(name, offset, count, token)), cancellation);

    public string? LocalPath(string name) => inner.LocalPath(name);

    public Task<StoredObject?> FindAsync(string name, CancellationToken cancellation = default) =>
        RunAsync("find", name, (token, _) => inner.FindAsync(name, token), cancellation);

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellation = default) =>
        ListAfterAsync(prefix, "", cancellation);

    public async IAsyncEnumerable<StoredObject> ListAfterAsync(
        string prefix, string after, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        foreach (var item in await ListWhileAsync(prefix, after, static (_, _) => true, cancellation).ConfigureAwait(false))
            yield return item;
    }

    async IAsyncEnumerable<StoredObject> IObjectStore.ListSharedAsync(
        string prefix, Predicate<string> isOwn, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var listed = ListWhileAsync(prefix, token => inner.ListSharedAsync(prefix, isOwn, token), static (_, _) => true, cancellation);
        foreach (var item in await listed.ConfigureAwait(false))
            yield return item;
    }

    public Task DeleteAsync(string name, CancellationToken cancellation = default) => RunAsync(
        "delete",
        name,
        async (token, _) =>
        {
            await inner.DeleteAsync(name, token).ConfigureAwait(false);
            return 0;
        },
        cancellation);

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    /// <summary>Restarts an interrupted listing, because a partial one would be misleading.</summary>
    /// <param name="goesOn">Gets each object and the count before it. False ends the listing before that object.</param>
    internal Task<List<StoredObject>> ListWhileAsync(
        string prefix, string after, Func<StoredObject, int, bool> goesOn, CancellationToken cancellation) => ListWhileAsync(
        prefix, token => after.Length == 0 ? inner.ListAsync(prefix, token) : inner.ListAfterAsync(prefix, after, token), goesOn,
        cancellation);

    private Task<List<StoredObject>> ListWhileAsync(
        string prefix, Func<CancellationToken, IAsyncEnumerable<StoredObject>> list, Func<StoredObject, int, bool> goesOn,
        CancellationToken cancellation) => RunAsync(
        "list",
        prefix,
        async (token, limit) =>
        {
            var items = new List<StoredObject>();
            await foreach (var item in list(token).ConfigureAwait(false))
            {
                if (!goesOn(item, items.Count))
                    break;
                if (items.Count > 0 && items.Count % RequestCounter.PageLength == 0)
                    Requests.Count("list");
                items.Add(item);
                limit.CancelAfter(policy.AttemptTimeout);
            }

            return items;
        },
        cancellation);

    private async Task<ObjectDownload> CountedAsync(Task<ObjectDownload> opening)
    {
        var download = await opening.ConfigureAwait(false);
        Requests.CountGet(download.Length);
        return download;
    }

    private async Task<StoredObject?> IsStoredAsync(string name, ObjectContent content, CancellationToken cancellation)
    {
        var found = await FindAsync(name, cancellation).ConfigureAwait(false);
        if (found is null || found.Bytes != content.Length)
            return null;
        var hash = await ObjectTransfer.HashAsync(this, name, policy, cancellation).ConfigureAwait(false);
        return hash.AsSpan().SequenceEqual(content.Sha256.Span) ? found : null;
    }

    private Task<T> RunAsync<T>(
        string operation,
        string name,
        Func<CancellationToken, CancellationTokenSource, Task<T>> action,
        CancellationToken cancellation,
        TimeSpan? timeout = null) => policy.RunAsync(
        async attempt =>
        {
            Requests.Count(operation);
            using var limit = new CancellationTokenSource(timeout ?? policy.AttemptTimeout, policy.Time);
            using var both = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
            try
            {
                return await action(inner.DetectsStalls ? cancellation : both.Token, limit).ConfigureAwait(false);
            }
            catch (OperationCanceledException error) when (!cancellation.IsCancellationRequested)
            {
                throw new ObjectStoreException(ObjectStoreProblem.Unavailable, operation, name,
                    $"no response within {policy.AttemptTimeout.TotalSeconds} s in {attempt} attempts", error);
            }
        },
        cancellation);
}
