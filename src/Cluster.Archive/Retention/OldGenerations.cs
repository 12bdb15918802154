using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Storage.Archive.Retention;

/// <summary>
/// Retention of the generations before an unsafe recovery, and of the clusters that a restore has replaced. One is deleted when the current
/// generation alone satisfies the policy for every shard, and it has had no write for the retention period. Abandoned nodes may still be
/// archiving to it.
/// </summary>
internal static class OldGenerations
{
    public static async Task<List<ArchiveRoot>> FindAsync(
        IObjectStore store, ArchiveCatalog catalog, RetentionPlan plan, RetentionPolicy policy, RetryPolicy retries,
        CancellationToken cancellation)
    {
        var fulfilled = plan.Shards.Where(static shard => shard.Oldest is not null).Select(static shard => shard.Shard);
        var expired = new List<ArchiveRoot>();
        if (catalog is not { Info: { } info, LastStoredAt: { } now } || catalog.Shards.Except(fulfilled).Any())
            return expired;
        var newest = DateTimeOffset.UnixEpoch.AddMicroseconds(now);
        var (own, isRestored) = (catalog.Root, ArchiveInfo.RestoredFrom(info.Settings) is not null);
        if (own.Generation == 0 && !isRestored)
            return expired;
        var roots = await ArchiveRoots.FindAsync(store, own.Prefix, cancellation).ConfigureAwait(false);
        var clusters = isRestored ? await ArchivedCluster.ReadAsync(store, roots, retries, cancellation).ConfigureAwait(false) : [];

        // The oldest goes first, because only its successor names it.
        var replaced = (clusters.Find(cluster => cluster.Id == own.Cluster)?.Predecessors(clusters) ?? []).Reverse()
            .SelectMany(cluster => roots.Where(root => root.Cluster == cluster.Id));
        foreach (var root in replaced.Concat(roots.Where(root => root.Cluster == own.Cluster && root.Generation < own.Generation)))
        {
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
