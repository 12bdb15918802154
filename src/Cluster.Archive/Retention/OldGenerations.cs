using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Storage.Archive.Retention;

/// <summary>
/// Retention of the generations before an unsafe recovery. One is deleted when the current generation alone satisfies the policy for every
/// shard, and it has had no write for the retention period. Abandoned nodes may still be archiving to it.
/// </summary>
internal static class OldGenerations
{
    public static async Task<List<ArchiveRoot>> FindAsync(
        IObjectStore store, ArchiveCatalog catalog, RetentionPlan plan, RetentionPolicy policy, CancellationToken cancellation)
    {
        var fulfilled = plan.Shards.Where(static shard => shard.Oldest is not null).Select(static shard => shard.Shard);
        var expired = new List<ArchiveRoot>();
        if (catalog is not { Root.Generation: > 0, Info: not null, LastStoredAt: { } now } || catalog.Shards.Except(fulfilled).Any())
            return expired;
        var newest = DateTimeOffset.UnixEpoch.AddMicroseconds(now);
        foreach (var root in await ArchiveRoots.FindAsync(store, catalog.Root.Prefix, cancellation).ConfigureAwait(false))
        {
            if (root.Cluster != catalog.Root.Cluster || root.Generation >= catalog.Root.Generation)
                continue;
            var objects = await ListAsync(store, root, cancellation).ConfigureAwait(false);
            if (objects.Count > 0 && objects.TrueForAll(item => newest - item.Modified >= policy.KeepFor))
                expired.Add(root);
        }

        return expired;
    }

    /// <summary>Deletes content first. After an interruption, the remaining metadata lets a restore report what is missing.</summary>
    public static async Task DeleteAsync(IObjectStore store, ArchiveRoot root, CancellationToken cancellation)
    {
        var objects = await ListAsync(store, root, cancellation).ConfigureAwait(false);
        foreach (var item in objects.OrderBy(static item => ArchiveNames.KindOf(item.Name) != ArchiveNameKind.Data))
            await store.DeleteAsync(item.Name, cancellation).ConfigureAwait(false);
    }

    private static async Task<List<StoredObject>> ListAsync(IObjectStore store, ArchiveRoot root, CancellationToken cancellation)
    {
        var objects = new List<StoredObject>();
        await foreach (var item in store.ListAsync(root.Path, cancellation).ConfigureAwait(false))
        {
            if (ArchiveNames.KindOf(item.Name) != ArchiveNameKind.Unknown)
                objects.Add(item);
        }

        return objects;
    }
}
