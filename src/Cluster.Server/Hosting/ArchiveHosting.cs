using System.Globalization;
using Cluster.Actors.Archive;
using Cluster.Archive.Layout;
using Cluster.Archive.Upload;
using Cluster.Archive.Verify;
using Cluster.Commands.Protocol;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Server.Hosting;

/// <summary>Creates a node's archiver from its settings.</summary>
internal static class ArchiveHosting
{
    /// <summary>Inside the data folder. Emptied at every start.</summary>
    public const string SpoolFolder = "archive-spool";

    public static ArchiveContext Create(
        ArchiveTarget target, NodeStorage storage, ClusterSettings settings, ClusterLineage lineage, int shards, TimeProvider time)
    {
        var root = RootOf(target, lineage);

        // Few immediate attempts: the archiver retries with its own backoff.
        var retries = new RetryPolicy { Attempts = 2, AttemptTimeout = TimeSpan.FromSeconds(20), Time = time };
        var restoredFrom = storage.Bootstrap.Load().Committed?.RestoredFrom;
        var archiver = new NodeArchiver(new ArchiverOptions
        {
            Open = cancellation => restoredFrom is null
                ? target.OpenAsync(retries, cancellation)
                : OpenForRestoredAsync(target, root.Cluster, retries, cancellation),
            Root = root,
            Node = storage.State.NodeId,
            Process = Guid.NewGuid(),
            SpoolFolder = Path.Combine(storage.Folder, SpoolFolder),
            Compress = target.Compress,
            LayersSnapshots = target.LayersSnapshots,
            Recipients = target.Recipients,
            Identities = target.TestRestoreIdentities,
            Retries = retries,
            Retention = target.Retention,
            Info = Describe(root, settings, shards, restoredFrom),
        });
        return new ArchiveContext(archiver, target.Settings);
    }

    public static ArchiveRoot RootOf(ArchiveTarget target, ClusterLineage lineage) =>
        new(target.Address.Prefix, lineage.ClusterId, lineage.Generation);

    public static IReadOnlyList<ArchivedHashSlots> HashSlotsOf(int shards) =>
        [.. Enumerable.Range(0, shards).Select(shard =>
            new ArchivedHashSlots(HashSlot.FirstOf(shard, shards), HashSlot.FirstOf(shard + 1, shards) - 1, shard))];

    /// <summary>A restored cluster that stores no URL has that of its files, which may be those of a running cluster.</summary>
    private static async Task<IObjectStore> OpenForRestoredAsync(
        ArchiveTarget target, Guid own, RetryPolicy retries, CancellationToken cancellation)
    {
        var store = await target.OpenAsync(retries, cancellation).ConfigureAwait(false);
        try
        {
            if (await target.StrangersInAsync(store, own, cancellation).ConfigureAwait(false) is not [var first, ..] others) return store;
            throw new ObjectStoreException(ObjectStoreProblem.Invalid, "open", target.Address.Text,
                $"it has the archive of cluster {first}. Give this restored cluster another cluster.archive.url, or none. If that one "
                + $"is gone for good, set cluster.archive.replaces = {target.Replacing(others)}. Then restart the nodes");
        }
        catch
        {
            await store.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private static ArchiveInfo Describe(ArchiveRoot root, ClusterSettings settings, int shards, Guid? restoredFrom) => new()
    {
        Sequence = 0,
        ClusterId = root.Cluster,
        Generation = root.Generation,
        ShardCount = shards,
        CreatedAt = 0,
        HashSlots = HashSlotsOf(shards),
        Settings = new Dictionary<string, string>
        {
            [ArchiveInfo.RestoredFromKey] = $"{restoredFrom}",
            [ArchiveInfo.ReplacesKey] = string.Join(' ', settings.Archive?.Replaces ?? []),
            ["cluster.name"] = settings.Name,
            ["cluster.shards"] = shards.ToString(CultureInfo.InvariantCulture),
            ["cluster.replicas"] = settings.Replicas.ToString(CultureInfo.InvariantCulture),
        }.Where(setting => setting.Value.Length > 0).ToDictionary(),
    };
}
