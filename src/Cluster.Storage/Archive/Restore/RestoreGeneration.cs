using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Storage.Archive.Restore;

/// <summary>
/// Finds the recovery generation that a moment belongs to. A later one may reach back to the moment too, but without the writes that
/// its unsafe recovery lost.
/// </summary>
public static class RestoreGeneration
{
    /// <summary>Of the ascending generations of one cluster, the newest that had begun to archive by then, or else the oldest.</summary>
    public static async Task<ArchiveRoot> AtAsync(
        IObjectStore store, IReadOnlyList<ArchiveRoot> generations, long time, RetryPolicy retries, CancellationToken cancellation)
    {
        foreach (var root in generations.Skip(1).Reverse())
        {
            var catalog = await ArchiveCatalog.ReadAsync(store, root, retries, cancellation).ConfigureAwait(false);
            if (HadBegun(catalog, time))
                return root;
        }

        return generations[0];
    }

    /// <summary>The date of an upload is corrected by the error of the clock that stamped its last record.</summary>
    private static bool HadBegun(ArchiveCatalog catalog, long time)
    {
        var times = catalog.Shards.ToDictionary(static shard => shard, shard => catalog.Chains(shard).Times);
        if (!times.Values.Any(static shard => shard.Uncertain().Any()))
            return catalog.Info?.CreatedAt <= time || catalog.Objects.Any(value => value.CreatedAt <= time);
        return catalog.Objects.Any(value => value.Kind != ArchiveObjectKind.Gap && catalog.IsUsable(value) && value.Ranges.All(range =>
            times[range.Shard].Of(range.Last, range.LastTime).Latest + Math.Max(0, value.CreatedAt - range.LastTime) <= time));
    }
}
