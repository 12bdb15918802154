using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Verify;

/// <summary>One of several clusters in a place, and when it wrote there, by the store's clock. A restore starts a new one.</summary>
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
                await foreach (var item in store.ListSharedAsync(root.Path, ArchiveNames.IsOwnFolder, cancellation).ConfigureAwait(false))
                {
                    var kind = ArchiveNames.KindOf(item.Name);
                    if (kind == ArchiveNameKind.Unknown)
                        continue;
                    var info = cluster.Info;
                    if (kind == ArchiveNameKind.Info)
                        info = await NewerAsync(info, store, root, item.Name, retries, cancellation).ConfigureAwait(false);
                    DateTimeOffset?[] times = [cluster.First, cluster.Last, item.Modified];
                    cluster = new(cluster.Id, info, times.Min(), times.Max());
                }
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

    /// <summary>A damaged description is skipped. `archive verify` reports it.</summary>
    private static async Task<ArchiveInfo?> NewerAsync(
        ArchiveInfo? known, IObjectStore store, ArchiveRoot root, string name, RetryPolicy retries, CancellationToken cancellation)
    {
        var bytes = await ObjectTransfer.ReadAsync(store, name, SealedJson.BytesMax, retries, cancellation).ConfigureAwait(false);
        try
        {
            var read = ArchiveInfo.Decode(bytes, name[root.Path.Length..]);
            return known?.Generation == read.Generation && known.Sequence > read.Sequence ? known : read;
        }
        catch (ArchiveException)
        {
            return known;
        }
    }
}
