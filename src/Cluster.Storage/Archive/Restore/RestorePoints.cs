using Cluster.Storage.Archive.Chain;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Storage.Archive.Restore;

/// <summary>To which states an archive leads, by its small objects alone.</summary>
/// <param name="Root">Which archive.</param>
/// <param name="ShardCount">Data shards of the cluster; null if no object says so.</param>
/// <param name="Possible">Moments that all shards can be restored to; holes between are told by the shards.</param>
/// <param name="Shards">By number, the meta shard first.</param>
/// <param name="Snapshots">By time.</param>
/// <param name="StoredBytes">Of all objects.</param>
public sealed record RestorePoints(
    ArchiveRoot Root, int? ShardCount, RestoreRange? Possible, IReadOnlyList<ShardChains> Shards, IReadOnlyList<ArchiveObject> Snapshots, long StoredBytes)
{
    /// <summary>The parts of <see cref="Possible"/> that lie in no hole, ascending.</summary>
    public IReadOnlyList<RestoreRange> Windows => RestoreWindows.Of(Shards);

    public static async Task<RestorePoints> ReadAsync(IObjectStore store, ArchiveRoot root, RetryPolicy retries, CancellationToken cancellation = default)
    {
        var catalog = await ArchiveCatalog.ReadAsync(store, root, retries, cancellation).ConfigureAwait(false);
        List<ShardChains> shards = [.. catalog.RequiredShards.Select(catalog.Chains)];
        var snapshots = catalog.Objects.Where(value => value.Kind == ArchiveObjectKind.Snapshot && catalog.IsUsable(value)).OrderBy(static value => value.Ranges[0].LastTime);
        return new RestorePoints(root, catalog.Info?.ShardCount, RestorePlanner.Possible(shards), shards, [.. snapshots], catalog.Objects.Sum(static value => value.StoredBytes));
    }
}
