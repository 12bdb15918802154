using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Commands.Execution;
using Cluster.Platform.Memory;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.Recovery;
using Cluster.Server.Control.Health;
using Cluster.Server.Http.Serving;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Shards.Resharding;
using Cluster.Shards.Topology;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Storage;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Log;
using Cluster.Storage.Records;
using Cluster.Storage.Threading;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <summary>Reads the past of keys from the node's archive, for one request at a time.</summary>
internal sealed class OwnArchive(ArchiveTarget target, ArchiveRoot root, NodeStorage storage)
{
    /// <summary>Inside the data folder.</summary>
    public const string FolderName = "key-history";

    private const int ChangesMax = 200, Attempts = 3;
    private const string Advice = "use `cluster archive find` and `cluster archive restore --keys` on another machine";

    private static readonly RetryPolicy Retries = new() { Attempts = 2, AttemptTimeout = TimeSpan.FromSeconds(20) };

    private readonly SemaphoreSlim _one = new(1);

    public static RequestRefusedException Lacks(string what) => new(Status503ServiceUnavailable, $"this node lacks {what}: {Advice}");

    /// <param name="key">Null for the deletions of all keys that <paramref name="shows"/> accepts.</param>
    /// <param name="period">µs since 1970.</param>
    public Task<KeyChangesDocument> SearchAsync(
        int database, byte[]? key, Func<ReadOnlySpan<byte>, bool> shows, (long From, long Through) period,
        CancellationToken cancellation) =>
        OpenAsync(async (store, planning) =>
        {
            var (newest, total, ends) = (new PriorityQueue<ArchivedChange, (long, long)>(), 0L, planning.Catalog.KnownEnds());
            var missing = await ChangeSearch.RunAsync(
                planning,
                catalog => new(store, catalog, target.TestRestoreIdentities, Retries)
                {
                    From = period.From, Through = period.Through, Ends = ends, Database = database, Deletions = key is null ? shows : null,
                },
                ChangeSearch.ShardsOf(planning.Catalog, database, key), key, Keep, cancellation).ConfigureAwait(false);
            var rows = newest.UnorderedItems.OrderByDescending(item => item.Priority)
                .Select(item => KeyChangesDocument.RowOf(item.Element, key));
            return new KeyChangesDocument([.. rows], total - newest.Count, [.. missing]);

            void Keep(ArchivedChange change)
            {
                newest.Enqueue(change, (key is null ? change.Time : 0, ++total));
                if (newest.Count > ChangesMax) newest.Dequeue();
            }
        }, cancellation);

    /// <summary>
    /// Restores the key's shard up to that record into a scratch folder, and lets the visitor read it. The visitor may block.
    /// Invariant: the copy gives way before the live shards run short of disk or memory.
    /// </summary>
    /// <param name="named">The record's shard, which a move may have replaced since. Null for the one that has the key now.</param>
    public Task<T> VisitAsync<T>(
        int database, byte[] key, int? named, Lsn record, Func<PastKeys, T> visit, CancellationToken cancellation) =>
        OpenAsync(async (store, planning) =>
        {
            int shard = named ?? ArchivedMap.MapOf(planning.Catalog.History, planning.Catalog.ShardCount).ShardOf(database, key);
            if (!ChangeSearch.ShardsOf(planning.Catalog, database, key).Contains(shard))
                throw ConsoleRequest.Invalid("shard: expected a shard of the archive that has had the key");
            var request = RestoreRequest.AtRecord(shard, record, onlyShard: true);
            var plan = await planning.PlanAsync(request, exact: false, cancellation).ConfigureAwait(false);
            CheckRoom(plan.PlainBytes + plan.StoredBytes, Math.Min(plan.PlainBytes, MemoryBudget.OfProcess.KeyBytes));
            using var folder = ScratchFolder.Create(Path.Combine(storage.Folder, FolderName));
            using var writers = new WriterPool(threads: 1);
            var options = new RestoreOptions
            {
                Store = store, Root = root, Folder = folder.Content, Identity = new RestoredIdentity(FeatureRange.OfThisProcess()),
                FolderOf = ShardFolders.NameOf, Environment = StorageEnvironment.ForProcess(writers),
                Identities = target.TestRestoreIdentities, Retries = Retries, Progress = (_, _) => CheckRoom(0, 0),
            };
            var report = await ArchiveRestore.RunAsync(options, request, cancellation).ConfigureAwait(false);
            return await Task.Factory.StartNew(Visit, cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);

            T Visit()
            {
                using var past = new PastKeys(options, request, report, cancellation);
                return visit(past);
            }
        }, cancellation);

    private void CheckRoom(long diskBytes, long keyBytes)
    {
        var memory = MemoryBudget.OfProcess;
        if (storage.Environment.Space?.CanSpare(diskBytes) == false) throw Lacks("the disk space for a copy of the shard");
        if (memory.KeyRoom - keyBytes < memory.Plan.KeyBytesMax / 5) throw Lacks("the memory for a copy of the shard");
    }

    private async Task<T> OpenAsync<T>(Func<IObjectStore, RestorePlanSession, Task<T>> read, CancellationToken cancellation)
    {
        if (target is { Recipients.Count: > 0, TestRestoreIdentities.Count: 0 })
            throw Lacks("the key of its encrypted archive (cluster.archive.test-restore-identity)");
        await _one.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var store = target.OpenForReading(Retries);
            await using var closing = store.ConfigureAwait(false);
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    var catalog = await ArchiveCatalog.ReadAsync(store, root, Retries, cancellation).ConfigureAwait(false);
                    return await read(store, new(store, catalog, target.TestRestoreIdentities, Retries)).ConfigureAwait(false);
                }
                catch (ArchiveException) when (attempt < Attempts)
                {
                    // The running cluster may have merged a listed object. Nothing has been visited yet.
                }
            }
        }
        catch (Exception e) when (e is StorageException or CommandLimitException)
        {
            throw new RequestRefusedException(e is RestoreRefusedException ? Status409Conflict : Status502BadGateway, e.Message);
        }
        finally
        {
            _one.Release();
        }
    }
}
