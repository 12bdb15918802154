using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Storage.Archive.Verify;

/// <summary>One of several clusters in a place, and when it wrote there, by the store's clock. A restore starts a new one.</summary>
internal sealed record ArchivedCluster(Guid Id, Guid? RestoredFrom, DateTimeOffset? First, DateTimeOffset? Last)
{
    /// <summary>Two that have run side by side for longer are an original and its copy, and neither replaces the other.</summary>
    private static readonly TimeSpan OverlapMax = TimeSpan.FromHours(1);

    /// <summary>A running cluster renews its leases far more often.</summary>
    private static readonly TimeSpan SilenceMin = TimeSpan.FromMinutes(1);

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
                await foreach (var item in store.ListAsync(root.Path, cancellation).ConfigureAwait(false))
                {
                    var kind = ArchiveNames.KindOf(item.Name);
                    if (kind == ArchiveNameKind.Unknown)
                        continue;
                    var origin = cluster.RestoredFrom;
                    if (kind == ArchiveNameKind.Info)
                        origin ??= await OriginAsync(store, root, item.Name, retries, cancellation).ConfigureAwait(false);
                    DateTimeOffset?[] times = [cluster.First, cluster.Last, item.Modified];
                    cluster = new(cluster.Id, origin, times.Min(), times.Max());
                }
            }

            clusters.Add(cluster);
        }

        return [.. clusters.OrderBy(static cluster => cluster.First)];
    }

    /// <summary>The one that has replaced all others, or its predecessor at that time. Null if there is none.</summary>
    public static ArchivedCluster? Choose(List<ArchivedCluster> all, DateTimeOffset? time)
    {
        var chosen = all.Find(cluster => cluster.Predecessors(all).Count() == all.Count - 1);
        foreach (var earlier in chosen?.Predecessors(all) ?? [])
        {
            if (time < chosen!.First && time <= earlier.Last)
                chosen = earlier;
        }

        return chosen;
    }

    /// <summary>The one that it has replaced, the one before that, and so on.</summary>
    public IEnumerable<ArchivedCluster> Predecessors(List<ArchivedCluster> all)
    {
        for (var earlier = all.Find(Replaces); earlier is not null; earlier = all.Find(earlier.Replaces))
            yield return earlier;
    }

    public override string ToString() =>
        $"{Id} (written from {First?.UtcDateTime:s}Z to {Last?.UtcDateTime:s}Z{(RestoredFrom is { } id ? $", restored from {id}" : "")})";

    /// <summary>A damaged description names no origin, so nothing is chosen or deleted by it. `archive verify` reports it.</summary>
    private static async Task<Guid?> OriginAsync(
        IObjectStore store, ArchiveRoot root, string name, RetryPolicy retries, CancellationToken cancellation)
    {
        var bytes = await ObjectTransfer.ReadAsync(store, name, SealedJson.BytesMax, retries, cancellation).ConfigureAwait(false);
        try
        {
            return ArchiveInfo.RestoredFrom(ArchiveInfo.Decode(bytes, name[root.Path.Length..]).Settings);
        }
        catch (ArchiveException)
        {
            return null;
        }
    }

    private bool Replaces(ArchivedCluster old) =>
        RestoredFrom == old.Id && (old.Last < First || (old.Last - First < OverlapMax && Last - old.Last > SilenceMin));
}
