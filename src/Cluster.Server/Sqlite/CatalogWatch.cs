using Cluster.Commands.Placement;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Sqlite;

/// <summary>
/// Catches up with what a node has missed of creations and deletions. It runs only on a node that has had a database.
/// No invariant depends on it.
/// </summary>
internal sealed class CatalogWatch(ClusterDatabases databases, NodeHandle self, PeerClient peers, ILogger log)
{
    /// <summary>For so many rounds a deletion is left to the request that began it.</summary>
    private const int DeletionRounds = 10;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly HashSet<Guid> _told = [self.NodeId];

    /// <summary>Makes a node read the catalog. False if it has not confirmed the database.</summary>
    public static async Task<bool> TellAsync(PeerClient peers, NodeView node, string name) =>
        await peers.AskAsync<DatabaseDocument>(node, HttpMethod.Get, $"{SqliteEndpoint.Path}/{name}?txid=latest")
            .ConfigureAwait(false) is not null;

    public async Task RunAsync(ShardRouter router, ShardDirectory shards, CancellationToken stop)
    {
        var following = new Dictionary<int, Task>();
        await Task.WhenAll(
            RepeatAsync(FollowNewShards, stop),
            RepeatAsync(() => Task.Run(databases.RemoveDeletedFolders, stop), stop),
            RepeatAsync(() => TellNewNodesAsync().WaitAsync(stop), stop)).ConfigureAwait(false);
        await Task.WhenAll(following.Values).ConfigureAwait(false);

        Task FollowNewShards()
        {
            foreach (int shard in ClusterDatabases.ShardsIn(router.Map))
                if (!following.ContainsKey(shard)) following[shard] = FollowAsync(router, shards[shard], stop);
            return Task.CompletedTask;
        }
    }

    /// <summary>Ends when a move has replaced the shard.</summary>
    private Task FollowAsync(ShardRouter router, ShardCell shard, CancellationToken stop)
    {
        var (rounds, seenLsn, state) = (0, -1L, CatalogState.Empty);
        return RepeatAsync(async () =>
        {
            long lsn = shard.CommitLsn;
            if (lsn != seenLsn || !shard.IsRunning) state = await databases.FollowAsync(shard.Shard, stop).ConfigureAwait(false);
            seenLsn = lsn;
            string[] deleting = [.. state.Databases.Keys.Where(state.IsDeleting)];
            rounds = deleting is [] || shard.State != ShardState.Leading ? 0 : rounds + 1;
            foreach (string name in rounds > DeletionRounds ? deleting : [])
            {
                var pages = DatabaseContext.LogOf(router, name);
                await new DatabaseCatalog(pages.Keys).FinishDeletionAsync(name, pages, self.NodeId, stop).ConfigureAwait(false);
            }
        }, stop, goesOn: () => router.Map.Is(shard.Shard, ShardLife.Serving));
    }

    /// <summary>Not only the writer does so. It may die before the next leader has heard of any database.</summary>
    private async Task TellNewNodesAsync()
    {
        if (databases.All is not [var any, ..]) return;
        foreach (var node in self.Topology.Current.Nodes.Where(node => !_told.Contains(node.Id)))
            if (await TellAsync(peers, node, any.Name).ConfigureAwait(false)) _told.Add(node.Id);
    }

    private async Task RepeatAsync(Func<Task> step, CancellationToken stop, Func<bool>? goesOn = null)
    {
        for (string? problem = null; !stop.IsCancellationRequested && goesOn?.Invoke() != false;)
        {
            try
            {
                await step().ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or OperationCanceledException)
            {
                // A shard without a quorum has its own alarm.
                bool isKnown = e is OperationCanceledException or PageLogException { Problem: PageLogProblem.Unavailable };
                var level = isKnown || problem == e.Message ? LogLevel.Debug : LogLevel.Warning;
                log.Log(level, "following the list of databases failed: {Problem}", problem = e.Message);
            }

            await Task.Delay(Interval, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
