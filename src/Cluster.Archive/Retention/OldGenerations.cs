using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Retention;

/// <summary>
/// Retention of the generations before an unsafe recovery, and of the clusters that this one replaces. One is deleted when the current
/// generation alone satisfies the policy for every shard, and it has had no write for the retention period. Abandoned nodes may still be
/// archiving to it.
/// </summary>
internal static class OldGenerations
{
    public static async Task<List<ArchiveRoot>> FindAsync(
        IObjectStore store, ArchiveCatalog catalog, RetentionPlan plan, RetentionPolicy policy, CancellationToken cancellation)
    {
        var fulfilled = plan.Shards.Where(static shard => shard.Oldest is not null).Select(static shard => shard.Shard);
        var expired = new List<ArchiveRoot>();
        if (catalog is not { Info: { } info, LastStoredAt: { } now } || catalog.Shards.Except(fulfilled).Any())
            return expired;
        var newest = DateTimeOffset.UnixEpoch.AddMicroseconds(now);
        var own = catalog.Root;
        if (own.Generation == 0 && !info.Settings.ContainsKey(ArchiveInfo.ReplacesKey))
            return expired;
        foreach (var root in await ArchiveRoots.FindAsync(store, own.Prefix, cancellation).ConfigureAwait(false))
        {
            if (root.Cluster == own.Cluster ? root.Generation >= own.Generation : !info.Replaces(root.Cluster))
                continue;
            var objects = await ListAsync(store, root, cancellation).ConfigureAwait(false);
            if (objects.Count > 0 && objects.TrueForAll(item => newest - item.Modified >= policy.KeepFor))
                expired.Add(root);
        }

        return expired;
    }

    /// <summary>
    /// Deletes content first, and leases last. After an interruption, the remaining metadata lets a restore report what is missing, and
    /// the leases still show <see cref="ArchiveRemoval"/> that the cluster had them.
    /// </summary>
    public static async Task DeleteAsync(IObjectStore store, ArchiveRoot root, CancellationToken cancellation)
    {
        var objects = await ListAsync(store, root, cancellation).ConfigureAwait(false);
        var ordered = objects.OrderBy(static item => ArchiveNames.KindOf(item.Name) != ArchiveNameKind.Data)
            .ThenBy(static item => ArchiveNames.KindOf(item.Name) == ArchiveNameKind.Lease).ThenBy(static item => item.Modified);
        foreach (var item in ordered)
            await store.DeleteAsync(item.Name, cancellation).ConfigureAwait(false);
    }

    /// <summary>The objects of that archive, without foreign ones.</summary>
    public static async Task<List<StoredObject>> ListAsync(IObjectStore store, ArchiveRoot root, CancellationToken cancellation)
    {
        var objects = new List<StoredObject>();
        await foreach (var item in store.ListSharedAsync(root.Path, ArchiveNames.IsOwnFolder, cancellation).ConfigureAwait(false))
        {
            if (ArchiveNames.KindOf(item.Name) != ArchiveNameKind.Unknown || TailSkip.Of(item.Name)?.Name == item.Name)
                objects.Add(item);
        }

        return objects;
    }
}
