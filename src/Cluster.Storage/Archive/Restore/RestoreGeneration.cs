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
    private const long SkewMicros = 500_000;

    /// <summary>Of the ascending generations of one cluster, the newest that had begun to archive by then, or else the oldest.</summary>
    public static async Task<ArchiveRoot> AtAsync(
        IObjectStore store, IReadOnlyList<ArchiveRoot> generations, long time, RetryPolicy retries, CancellationToken cancellation)
    {
        if (generations is [var only])
            return only;
        long? newestOffset = null;
        for (var i = generations.Count - 1; ; i--)
        {
            var catalog = await ArchiveCatalog.ReadAsync(store, generations[i], retries, cancellation).ConfigureAwait(false);
            if (catalog.Objects.Count > 0)
                newestOffset ??= LastOffset(catalog);
            if (i > 0 && !HadBegun(catalog, time))
                continue;

            // A generation is dated by its last clock. That clock is in doubt if the time of day has leapt since.
            if (LastOffset(catalog) - newestOffset is not { } leap || Math.Abs(leap) <= SkewMicros)
                return generations[i];
            var (then, newest) = (generations[i].Generation, generations[^1].Generation);
            throw new RestoreFolderException(
                $"the time of day has leapt by {leap / 1_000_000} s since generation {then} ended, so its dates are in doubt. "
                + $"--generation {newest} knows the leap, and lacks the writes that the unsafe recovery lost. "
                + $"--generation {then} --if-uncertain stamped has them, and goes by the clock of that time");
        }
    }

    private static long LastOffset(ArchiveCatalog catalog) => catalog.Objects
        .SelectMany(static value => value.Ranges).Where(static range => range.Shard == 0)
        .SelectMany(static range => range.ExpiryOffsets).DefaultIfEmpty().MaxBy(static change => change.Lsn).Offset;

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
