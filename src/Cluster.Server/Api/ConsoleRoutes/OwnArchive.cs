using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Commands.Execution;
using Cluster.ObjectStores.Age;
using Cluster.Platform.Memory;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.Recovery;
using Cluster.Server.Api.Verbs;
using Cluster.Server.Control.Health;
using Cluster.Server.Http.Serving;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Shards.Resharding;
using Cluster.Shards.Topology;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Storage;
using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Log;
using Cluster.Storage.Records;
using Cluster.Storage.Threading;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <param name="Options">They select the cluster's part of the archive, and a place for temporary files.</param>
/// <param name="Folder">That place. It goes with the loan.</param>
/// <param name="Deadline">The end of the request's turn.</param>
internal sealed record ArchiveLoan(ArchiveAccess Access, string[] Options, string Folder, CancellationToken Deadline);

/// <summary>Reads the past from the node's archive, for one request at a time.</summary>
/// <param name="url">As it is set. That of the target's address may lack parameters.</param>
/// <param name="turnMax">For a request that changes nothing.</param>
internal sealed class OwnArchive(ArchiveTarget target, string url, ArchiveRoot root, NodeStorage storage, TimeSpan turnMax)
{
    /// <summary>It has age identities, with spaces between them. The node uses them for that request, and keeps none.</summary>
    public const string IdentityHeader = "Cluster-Archive-Identity";

    /// <summary>Inside the data folder.</summary>
    public const string FolderName = "key-history";

    public const string TooLong = $"reading the archive has taken too long: choose a shorter period or less data, or {Advice}";

    private const int ChangesMax = 200, Attempts = 3;
    private const string Advice = "use `cluster archive find`, `undo` or `restore` on another machine";

    private static readonly RetryPolicy Retries = new() { Attempts = 2, AttemptTimeout = TimeSpan.FromSeconds(20) };

    private static readonly TimeSpan TurnPatience = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _one = new(1);

    /// <summary>The user of the last request that got its turn.</summary>
    private volatile string? _reader;

    /// <summary>The archive is encrypted, and a request must bring its key.</summary>
    public bool LacksKey => target is { Recipients.Count: > 0, TestRestoreIdentities.Count: 0 };

    public static RequestRefusedException Lacks(string what) => new(Status503ServiceUnavailable, LackOf(what));

    /// <summary>Lets a verb read the archive in its turn. It must end at the deadline, or if <see cref="WhyNoRoom"/> has a cause.</summary>
    public async Task<T> LendAsync<T>(ConsoleRequest request, Func<ArchiveLoan, Task<T>> use)
    {
        string[] identities = [.. IdentitiesOf(request).Select(identity => identity.ToSecretText())];
        await TakeTurnAsync(request).ConfigureAwait(false);
        using var deadline = DeadlineOf(request);
        try
        {
            CheckRoom(0, 0);
            using var folder = ScratchFolder.Create(Path.Combine(storage.Folder, FolderName));
            var keys = target.Keys;
            string place = Directory.CreateDirectory(folder.Content).FullName;
            string[] options = [$"--cluster={root.Cluster}", $"--generation={root.Generation}", $"--to={place}"];
            var access = new ArchiveAccess(url, identities, keys.AccessKey, keys.SecretKey);
            return await use(new(access, options, place, deadline.Token)).ConfigureAwait(false);
        }
        catch (StorageException e)
        {
            throw new RequestRefusedException(Status503ServiceUnavailable, e.Message);
        }
        finally
        {
            _one.Release();
        }
    }

    /// <summary>Why a copy of the past must give way to the live shards, or null.</summary>
    public string? WhyNoRoom(long diskBytes, long memoryBytes)
    {
        var memory = MemoryBudget.OfProcess;
        if (storage.Environment.Space?.CanSpare(diskBytes) == false) return LackOf("the disk space for a copy of the shard");
        return memory.KeyRoom - memoryBytes < memory.Plan.KeyBytesMax / 5 ? LackOf("the memory for a copy of the shard") : null;
    }

    /// <param name="key">Null for the deletions of all keys that <paramref name="shows"/> accepts.</param>
    /// <param name="period">µs since 1970.</param>
    public Task<KeyChangesDocument> SearchAsync(
        ConsoleRequest request, byte[]? key, Func<ReadOnlySpan<byte>, bool> shows, (long From, long Through) period) =>
        OpenAsync(request, async (store, planning, identities, cancellation) =>
        {
            int database = request.Database;
            var (newest, total, ends) = (new PriorityQueue<ArchivedChange, (long, long)>(), 0L, planning.Catalog.KnownEnds());
            var search = ChangeSearch.RunAsync(
                planning,
                catalog => new(store, catalog, identities, Retries)
                {
                    From = period.From, Through = period.Through, Ends = ends, Database = database, Deletions = key is null ? shows : null,
                },
                ChangeSearch.ShardsOf(planning.Catalog, database, key), key, Keep, cancellation);
            string[] missing = [.. await search.ConfigureAwait(false)];
            var rows = newest.UnorderedItems.OrderByDescending(item => item.Priority)
                .Select(item => KeyChangesDocument.RowOf(item.Element, key));
            return new KeyChangesDocument([.. rows], total - newest.Count, missing);

            void Keep(ArchivedChange change)
            {
                newest.Enqueue(change, (key is null ? change.Time : 0, ++total));
                if (newest.Count > ChangesMax) newest.Dequeue();
            }
        });

    /// <summary>
    /// Restores the key's shard up to that record into a scratch folder, and lets the visitor read it. The visitor may block.
    /// Invariant: the copy gives way before the live shards run short of disk or memory.
    /// </summary>
    /// <param name="named">The record's shard, which a move may have replaced since. Null for the one that has the key now.</param>
    public Task<T> VisitAsync<T>(ConsoleRequest asking, byte[] key, int? named, Lsn record, Func<PastKeys, T> visit) =>
        OpenAsync(asking, async (store, planning, identities, cancellation) =>
        {
            int database = asking.Database;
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
                Identities = identities, Retries = Retries, Progress = (_, _) => CheckRoom(0, 0),
            };
            var report = await ArchiveRestore.RunAsync(options, request, cancellation).ConfigureAwait(false);
            return await Task.Factory.StartNew(Visit, cancellation, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);

            T Visit()
            {
                using var past = new PastKeys(options, request, report, cancellation);
                return visit(past);
            }
        });

    private static string LackOf(string what) => $"this node lacks {what}: {Advice}";

    private async Task TakeTurnAsync(ConsoleRequest request)
    {
        if (!await _one.WaitAsync(TurnPatience, request.Aborted).ConfigureAwait(false))
        {
            // Only a caller with all rights may learn the names of users.
            string who = request.HasAllRights || _reader == request.Caller.Name ? $"the user {_reader}" : "another user";
            throw new RequestRefusedException(
                Status503ServiceUnavailable, $"{who} reads the archive on this node: try again, or open the console of another node");
        }

        _reader = request.Caller.Name;
    }

    /// <summary>A confirmed change has none, because it must not stop halfway.</summary>
    private CancellationTokenSource DeadlineOf(ConsoleRequest request) =>
        new(request.Context.Request.Method == "POST" ? Timeout.InfiniteTimeSpan : turnMax);

    private void CheckRoom(long diskBytes, long keyBytes)
    {
        if (WhyNoRoom(diskBytes, keyBytes) is { } cause) throw new RequestRefusedException(Status503ServiceUnavailable, cause);
    }

    private IReadOnlyList<AgeIdentity> IdentitiesOf(ConsoleRequest request)
    {
        string given = request.Context.Request.Headers[IdentityHeader].ToString();
        if (given.Length == 0)
        {
            return LacksKey
                ? throw Lacks("the key of its encrypted archive (cluster.archive.test-restore-identity)")
                : target.TestRestoreIdentities;
        }

        try
        {
            return [.. target.TestRestoreIdentities, .. AgeKeyFile.ParseIdentities(given.Replace(' ', '\n'))];
        }
        catch (AgeException)
        {
            throw ConsoleRequest.Invalid("that is no key of an archive: expected AGE-SECRET-KEY-…");
        }
    }

    private async Task<T> OpenAsync<T>(
        ConsoleRequest request, Func<IObjectStore, RestorePlanSession, IReadOnlyList<AgeIdentity>, CancellationToken, Task<T>> read)
    {
        var identities = IdentitiesOf(request);
        await TakeTurnAsync(request).ConfigureAwait(false);
        using var deadline = DeadlineOf(request);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(request.Aborted, deadline.Token);
        try
        {
            var store = target.OpenForReading(Retries);
            await using var closing = store.ConfigureAwait(false);
            for (int attempt = 1; ; attempt++)
            {
                try
                {
                    var catalog = await ArchiveCatalog.ReadAsync(store, root, Retries, limit.Token).ConfigureAwait(false);
                    return await read(store, new(store, catalog, identities, Retries), identities, limit.Token).ConfigureAwait(false);
                }
                catch (ArchiveException) when (attempt < Attempts)
                {
                    // The running cluster may have merged a listed object. Nothing has been visited yet.
                }
            }
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            throw new RequestRefusedException(Status503ServiceUnavailable, TooLong);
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
