using Cluster.Buckets;
using Cluster.Platform.Threading;
using Cluster.Server.Backend;
using Cluster.Server.Buckets;
using Cluster.Server.Http;
using Cluster.Server.PageLogs;
using Cluster.Server.Sqlite;
using Cluster.Server.Users;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Sources;
using Cluster.Storage;

namespace Cluster.Server.Api.Feeds;

/// <summary>This node's databases and buckets, as slots need them. Its failures are a <see cref="ChangeFeedException"/>.</summary>
internal sealed class FeedSources(NodeHandle self, PeerClient peers, ClusterDatabases? sqlite, Lazy<ClusterBuckets>? buckets)
{
    /// <summary>The parameter with which a node asks the writer to list the changes of a page log.</summary>
    public const string ListParameter = "list";

    /// <summary>How long a replica file may take to catch up, and an open transaction to end.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    public static void RequireRight(Caller caller, SlotSource source)
    {
        if (!caller.Has(source.IsSqlite ? Right.ReadDatabase : Right.ReadBucket, source.Name))
            throw new ChangeFeedException($"this slot also needs the ACL rule {source.Kind}-read:{source.Name}", FeedFailure.Denied);
    }

    /// <summary>Refuses what would make a new slot useless. A bucket and its collections come into being with their first write.</summary>
    public Task CheckNewAsync(SlotSource source, CancellationToken cancellation) => GuardAsync(source, async () =>
    {
        if (!source.IsSqlite) return true;
        if (await FindDatabaseAsync(source, cancellation).ConfigureAwait(false) is null)
            throw new ChangeFeedException(ClusterDatabases.Missing(source.Name), FeedFailure.Invalid);
        string[] missing = await ReadAsync(source, state => Task.FromResult(
            source.Tables.Except(state?.Tables.Select(SlotSource.FoldAscii) ?? []).ToArray()), cancellation).ConfigureAwait(false);
        return missing is []
            ? true
            : throw new ChangeFeedException($"the database {source.Name} has no table {string.Join(", ", missing)}", FeedFailure.Invalid);
    }, cancellation);

    /// <summary>
    /// Has the present writer list all later commits. Any later writer asks for the slots itself. If the writer does not answer, the
    /// feed finds the entries without a list, and copies again.
    /// </summary>
    public Task StartListingAsync(string slot, SlotSource source, CancellationToken cancellation) => GuardAsync(source, async () =>
    {
        var head = await LogOf(source).ReadHeadAsync(cancellation).ConfigureAwait(false);
        if (head.Holder == self.NodeId) await ListHereAsync(source, cancellation).ConfigureAwait(false);
        if (head.Holder == self.NodeId || self.Topology.Current.Find(head.Holder) is not { } writer) return true;
        string target = $"{FeedEndpoint.Path}{Uri.EscapeDataString(slot)}?{ListParameter}={Uri.EscapeDataString(source.Log)}";
        await peers.AskAsync<object>(writer, HttpMethod.Put, target, 2 * Patience).WaitAsync(cancellation).ConfigureAwait(false);
        return true;
    }, cancellation);

    /// <summary>On return, this node commits nothing more without a list, unless a transaction has stayed open for too long.</summary>
    public Task ListHereAsync(SlotSource source, CancellationToken cancellation) => GuardAsync(source, async () =>
    {
        await (source.IsSqlite ? ListRowsAsync(source.Name) : ListDocumentsAsync(source.Name)).WaitAsync(cancellation)
            .ConfigureAwait(false);
        return true;
    }, cancellation);

    /// <param name="read">Gets a state with all that was committed before this call. Null if there is no data.</param>
    public Task<T> ReadAsync<T>(SlotSource source, Func<ISourceState?, Task<T>> read, CancellationToken cancellation) =>
        GuardAsync(source, async () =>
        {
            var head = await LogOf(source).ReadHeadAsync(cancellation).ConfigureAwait(false);
            var reading = !BucketLog.Exists(head) ? read(null)
                : source.IsSqlite ? ReadRowsAsync(source, head, read, cancellation)
                : ReadDocumentsAsync(source, head, read);
            return await reading.ConfigureAwait(false);
        }, cancellation);

    private static async Task<T> GuardAsync<T>(SlotSource source, Func<Task<T>> work, CancellationToken cancellation)
    {
        try
        {
            return await work().ConfigureAwait(false);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && e is IOException or UnauthorizedAccessException
            or BucketException or StorageException or TimeoutException or OperationCanceledException or ObjectDisposedException)
        {
            throw new ChangeFeedException($"this node cannot read {source.Kind} {source.Name}: {e.Message}", FeedFailure.Unavailable);
        }
    }

    private PageLog LogOf(SlotSource source) => new(self.Backend!.Router, source.Kind, source.Name);

    private Task ListRowsAsync(string name) => sqlite!.Find(name)?.StartListingAsync(Patience) ?? Task.CompletedTask;

    private Task ListDocumentsAsync(string name) => buckets!.Value.UseAsync(name, static bucket => bucket.StartListingAsync());

    private ValueTask<ClusterDatabase?> FindDatabaseAsync(SlotSource source, CancellationToken cancellation) =>
        sqlite!.Unavailability is { } cause ? throw new IOException(cause) : sqlite.FindAsync(source.Name, confirm: true, cancellation);

    private async Task<T> ReadRowsAsync<T>(
        SlotSource source, PageLogHead head, Func<ISourceState?, Task<T>> read, CancellationToken cancellation)
    {
        var database = await FindDatabaseAsync(source, cancellation).ConfigureAwait(false) ?? throw new IOException("it is being deleted");
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(Patience);
        await database.AwaitReplicaAsync(head.Position, limit.Token).ConfigureAwait(false);
        using var state = await WorkerPool.Shared.RunAsync(() => database.OpenCopy(head, source), cancellation).ConfigureAwait(false);
        return await read(state).ConfigureAwait(false);
    }

    private Task<T> ReadDocumentsAsync<T>(SlotSource source, PageLogHead head, Func<ISourceState?, Task<T>> read) =>
        buckets!.Value.ReadAsync(source.Name, head, local: false, async bucket =>
        {
            using var state = await WorkerPool.Shared.RunAsync(() => new DocumentCopy(bucket, source)).ConfigureAwait(false);
            return await read(state).ConfigureAwait(false);
        });
}
