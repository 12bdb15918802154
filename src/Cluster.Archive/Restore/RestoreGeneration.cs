using Cluster.Archive.Chain;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Restore;

/// <summary>
/// Finds the recovery generation that a moment belongs to. A later one may reach back to the moment too, but without the writes that
/// its unsafe recovery lost.
/// </summary>
internal static class RestoreGeneration
{
    private const long SkewMicros = 500_000;

    /// <summary>Stores date objects in whole seconds.</summary>
    private const long StoreSkewMicros = 2_000_000;

    /// <summary>
    /// Returns the cluster's newest generation that had started archiving by that time, or else the oldest. The input must be ascending.
    /// </summary>
    /// <exception cref="RestoreFolderException">A wrong clock makes the generation ambiguous.</exception>
    public static async Task<ArchiveRoot> AtAsync(
        IObjectStore store, IReadOnlyList<ArchiveRoot> generations, long time, IReadOnlyList<AgeIdentity> identities,
        RetryPolicy retries, CancellationToken cancellation)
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
            {
                if (MayHaveBegun(catalog, time) || await HasFrozenStampsAsync(catalog).ConfigureAwait(false))
                    throw Undecided(generations[i - 1].Generation, generations[i].Generation, time);
                continue;
            }

            // A generation is dated by its last clock. That clock is in doubt if the time of day has leapt since.
            if (LastOffset(catalog) - newestOffset is not { } leap || Math.Abs(leap) <= SkewMicros)
                return generations[i];
            var (then, newest) = (generations[i].Generation, generations[^1].Generation);
            throw new UncertainGenerationException(
                $"the time of day has jumped by {leap / 1_000_000} s since generation {then} ended, so its timestamps may be wrong",
                new GenerationChoice(newest, false, "accounts for the jump, but lacks the writes that the unsafe recovery lost"),
                new GenerationChoice(then, TrustsStamps: true, "has those writes, and uses the timestamps as recorded"));
        }

        // If timestamps freeze without an earlier leap, the clock was ahead from the first record on, by an unknown amount.
        async Task<bool> HasFrozenStampsAsync(ArchiveCatalog catalog)
        {
            var stamps = await new RestorePlanSession(store, catalog, identities, retries)
                .MetaStampsAsync(cancellation)
                .ConfigureAwait(false);
            var isDatedByUploads = catalog.Chains(-1).Times.Uncertain().Any();
            return FrozenStamps.At(isDatedByUploads ? stamps : [(0, false), .. stamps], time) is not null;
        }
    }

    private static UncertainGenerationException Undecided(long older, long newer, long time) => new(
        $"a clock was wrong, so generation {newer} may have begun before {RestorePlanner.Moment(time)} although it is dated later",
        new GenerationChoice(newer, false, "has the writes since the unsafe recovery, and lacks those that it lost"),
        new GenerationChoice(older, false, "has the lost writes, and none since the recovery"));

    /// <summary>Uses the earliest possible upload time, or the store's clock. Either can only cause the restore to be rejected.</summary>
    private static bool MayHaveBegun(ArchiveCatalog catalog, long time)
    {
        var times = TimesOf(catalog);
        return catalog.Objects.Any(value => value.Kind != ArchiveObjectKind.Gap && catalog.IsUsable(value)
            && (catalog.StoredAt(value) + StoreSkewMicros <= time || value.Ranges.All(range => MayPrecede(value, range))));

        bool MayPrecede(ArchiveObject value, ArchiveRange range)
        {
            var (earliest, latest) = times[range.Shard].Of(range.Last, range.LastTime);
            return earliest < latest && earliest + Math.Max(0, value.CreatedAt - range.LastTime) <= time;
        }
    }

    private static Dictionary<int, ShardTimes> TimesOf(ArchiveCatalog catalog) => catalog.Objects
        .SelectMany(static value => value.Ranges, static (_, range) => range.Shard).Distinct()
        .ToDictionary(static shard => shard, shard => catalog.Chains(shard).Times);

    /// <summary>Only the meta shard outlives every move.</summary>
    private static long LastOffset(ArchiveCatalog catalog) => catalog.Objects
        .SelectMany(static value => value.Ranges).Where(range => range.Shard == (catalog.History is null ? 0 : -1))
        .SelectMany(static range => range.ExpiryOffsets).DefaultIfEmpty().MaxBy(static change => change.Lsn).Offset;

    /// <summary>The date of an upload is corrected by the error of the clock that stamped its last record.</summary>
    private static bool HadBegun(ArchiveCatalog catalog, long time)
    {
        var times = TimesOf(catalog);
        if (!times.Values.Any(static shard => shard.Uncertain().Any()))
            return catalog.Info?.CreatedAt <= time || catalog.Objects.Any(value => value.CreatedAt <= time);
        return catalog.Objects.Any(value => value.Kind != ArchiveObjectKind.Gap && catalog.IsUsable(value) && value.Ranges.All(range =>
            times[range.Shard].Of(range.Last, range.LastTime).Latest + Math.Max(0, value.CreatedAt - range.LastTime) <= time));
    }
}
