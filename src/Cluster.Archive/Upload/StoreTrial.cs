using System.Security.Cryptography;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Upload;

/// <summary>
/// Tries a store with an archiver's requests, before a cluster depends on it (docs/design/archive.md#trying-a-store). Its objects lie
/// beside the clusters' folders, so no reader meets one that a crash or a denied delete has left. It owns the store.
/// </summary>
internal sealed class StoreTrial(IObjectStore store, string prefix, RetryPolicy retries) : IAsyncDisposable
{
    private const int ObjectBytes = 64;

    private string? _mark;

    public IObjectStore Store => store;

    /// <exception cref="StorageException">An archiver would fail on this store.</exception>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var stem = StemOf(Guid.NewGuid());
        await TryObjectAsync(stem, cancellation).ConfigureAwait(false);
        if (store.Protections is { Creates: true, Replaces: true })
            await TryLeaseAsync(stem + ArchiveNames.LeaseSuffix, cancellation).ConfigureAwait(false);
    }

    /// <summary>Stores an object until disposal, by which other nodes can tell that they reach the same store.</summary>
    public Task LeaveMarkAsync(Guid id, CancellationToken cancellation)
    {
        _mark = MarkOf(id);
        return ArchiveUpload.PutOneAsync(store, "", _mark, RandomContent(), retries, cancellation);
    }

    public async Task<bool> HasMarkAsync(Guid id, CancellationToken cancellation) =>
        await store.FindAsync(MarkOf(id), cancellation).ConfigureAwait(false) is not null;

    public async ValueTask DisposeAsync()
    {
        try
        {
            if (_mark is not null)
                await store.DeleteAsync(_mark, CancellationToken.None).ConfigureAwait(false);
        }
        catch (ObjectStoreException)
        {
            // The trial has judged the deletes. A mark that stays costs a few bytes.
        }

        await store.DisposeAsync().ConfigureAwait(false);
    }

    private static ObjectContent RandomContent() => ObjectContent.FromBytes(RandomNumberGenerator.GetBytes(ObjectBytes));

    private static void Require(bool holds, string operation, string name, string reason)
    {
        if (!holds)
            throw new ObjectStoreException(ObjectStoreProblem.Mismatch, operation, name, reason);
    }

    private string StemOf(Guid id) => $"{(prefix.Length == 0 ? "" : prefix.TrimEnd('/') + "/")}probe-{id:N}";

    private string MarkOf(Guid id) => StemOf(id) + ".mark";

    /// <summary>As a tail is stored, found, read, resumed after a broken download, and deleted.</summary>
    private async Task TryObjectAsync(string stem, CancellationToken cancellation)
    {
        var name = stem + ".tail";
        var bytes = RandomNumberGenerator.GetBytes(ObjectBytes);
        await ArchiveUpload.PutOneAsync(store, "", name, ObjectContent.FromBytes(bytes), retries, cancellation).ConfigureAwait(false);
        try
        {
            var found = await store.FindAsync(name, cancellation).ConfigureAwait(false);
            Require(found?.Bytes == ObjectBytes, "find", name, "the store does not show what it has just taken");
            var read = await ObjectTransfer.ReadAsync(store, name, ObjectBytes, retries, cancellation).ConfigureAwait(false);
            Require(read.AsSpan().SequenceEqual(bytes), "read", name, "the store returns other bytes than it was given");
            var rest = await store.OpenAsync(name, ObjectBytes / 2, cancellation).ConfigureAwait(false);
            await using (rest.ConfigureAwait(false))
                Require(rest.Length == ObjectBytes / 2, "read", name, "the store cannot resume a download");
            var listed = await store.ListAsync(stem, cancellation).CountAsync(cancellation).ConfigureAwait(false);
            Require(listed > 0 || !store.Protections.ListsAfterWrites, "list", name, "the store does not list what it has just taken");
        }
        finally
        {
            await DeleteAsync(name, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>As a lease is taken and renewed.</summary>
    private async Task TryLeaseAsync(string name, CancellationToken cancellation)
    {
        var taken = await store.PutAsync(name, RandomContent(), PutCondition.IfAbsent, cancellation).ConfigureAwait(false);
        try
        {
            Require(taken.Tag is not null, "put", name, "the store does not create a lease");
            var renewed = await store.PutAsync(name, RandomContent(), PutCondition.IfTag(taken.Tag!), cancellation).ConfigureAwait(false);
            Require(renewed.Written, "put", name, "the store does not renew a lease");
        }
        finally
        {
            await DeleteAsync(name, cancellation).ConfigureAwait(false);
        }
    }

    private async Task DeleteAsync(string name, CancellationToken cancellation)
    {
        if (!store.Protections.DeniesDeletes)
            await store.DeleteAsync(name, cancellation).ConfigureAwait(false);
    }
}
