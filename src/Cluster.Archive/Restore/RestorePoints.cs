using Cluster.Archive.Chain;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Restore;

/// <summary>The states that an archive can restore, according to its metadata alone.</summary>
/// <param name="ShardCount">The number of data shards that serve; null if no object records it.</param>
/// <param name="Possible">The period to which all shards can be restored. The shards list any holes inside it.</param>
/// <param name="Shards">Sorted by number, the meta shard first.</param>
/// <param name="Snapshots">Sorted by time.</param>
/// <param name="StoredBytes">The size of all objects.</param>
internal sealed record RestorePoints(
    ArchiveRoot Root, int? ShardCount, RestoreRange? Possible, IReadOnlyList<ShardChains> Shards, IReadOnlyList<ArchiveObject> Snapshots,
    long StoredBytes)
{
    /// <summary>The parts of <see cref="Possible"/> that lie in no hole, ascending.</summary>
    public IReadOnlyList<RestoreRange> Windows => Periods?.Windows ?? RestoreWindows.Of(Shards);

    /// <summary>Null if the cluster has never moved keys.</summary>
    internal MoveHistory? History { get; private init; }

    private RestorePeriods? Periods { get; init; }

    public static async Task<RestorePoints> ReadAsync(
        IObjectStore store, ArchiveRoot root, RetryPolicy retries, CancellationToken cancellation = default)
    {
        var catalog = await ArchiveCatalog.ReadAsync(store, root, retries, cancellation).ConfigureAwait(false);
        List<ShardChains> shards = [.. catalog.RequiredShards.Select(catalog.Chains)];
        var snapshots = catalog.Objects.Where(value => value.Kind == ArchiveObjectKind.Snapshot && catalog.IsUsable(value)).OrderBy(
            static value => value.Ranges[0].LastTime);
        var history = catalog.History;
        var periods = history is null ? RestorePeriods.Of(shards) : MovePeriods.Of(history, new MovePlanner(history, shards));
        var count = history?.After(history.Finished).Count ?? catalog.Info?.ShardCount;
        var bytes = ArchiveObject.BytesOf(catalog.Objects);
        return new RestorePoints(root, count, periods.Possible, shards, [.. snapshots], bytes) { History = history, Periods = periods };
    }
}
