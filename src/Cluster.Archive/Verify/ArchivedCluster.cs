using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Verify;

/// <summary>One of several clusters in a place, and when it wrote there, by its own clock. A restore starts a new one.</summary>
/// <param name="Info">Its newest description that can be read.</param>
internal sealed record ArchivedCluster(Guid Id, ArchiveInfo? Info, DateTimeOffset? First, DateTimeOffset? Last)
{
    public Guid? RestoredFrom => Info is null ? null : ArchiveInfo.RestoredFrom(Info.Settings);

    /// <summary>Oldest first.</summary>
    public static async Task<List<ArchivedCluster>> ReadAsync(
        IObjectStore store, IEnumerable<ArchiveRoot> roots, RetryPolicy retries, CancellationToken cancellation)
    {
        List<ArchivedCluster> clusters = [];
        foreach (var generations in roots.GroupBy(static root => root.Cluster))
        {
            var cluster = new ArchivedCluster(generations.Key, null, null, null);
            foreach (var root in generations)
            {
                var catalog = await ArchiveCatalog.ReadAsync(store, root, retries, known: null, newestOnly: true, cancellation)
                    .ConfigureAwait(false);
                var written = catalog.WritingTimes.Select(static micros => DateTimeOffset.UnixEpoch.AddMicroseconds(micros));
                DateTimeOffset?[] times = [cluster.First, cluster.Last, .. written];
                cluster = new(cluster.Id, catalog.Info ?? cluster.Info, times.Min(), times.Max());
            }

            clusters.Add(cluster);
        }

        return [.. clusters.OrderBy(static cluster => cluster.First)];
    }

    /// <summary>
    /// The one that replaces all others, or its origin for a time before the restore. Null if there is none. Only its operator can say
    /// that: a trial copy looks just like a replacement.
    /// </summary>
    public static ArchivedCluster? Choose(List<ArchivedCluster> all, DateTimeOffset? time)
    {
        if (all.FindAll(one => all.TrueForAll(other => other.Id == one.Id || one.Info?.Replaces(other.Id) == true)) is not [var chosen])
            return null;
        while (time < chosen.First && all.Find(other => other.Id == chosen.RestoredFrom) is { } origin && time <= origin.Last)
            chosen = origin;
        return chosen;
    }

    public override string ToString() =>
        $"{Id} (written from {First?.UtcDateTime:s}Z to {Last?.UtcDateTime:s}Z{(RestoredFrom is { } id ? $", restored from {id}" : "")})";
}
