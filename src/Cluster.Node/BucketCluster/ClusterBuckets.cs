using System.Collections.Concurrent;
using Cluster.Actors.PageLogs;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology;
using Cluster.Buckets;
using Cluster.Node.Configuration;
using Cluster.Node.Resp;
using Cluster.Node.SqliteCluster;
using Microsoft.Extensions.Logging;
using MongoDB.Bson;

namespace Cluster.Node.BucketCluster;

/// <summary>The buckets that this node has used. The first request for a bucket creates this object and loads the library.</summary>
internal sealed class ClusterBuckets : IAsyncDisposable
{
    /// <summary>A bucket with every name that was ever used. A name is added before its first transaction.</summary>
    private const string Names = ".names";
    private const int ReadThreadsMax = 32;

    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<string, ClusterBucket> _buckets = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly SemaphoreSlim _readThreads = new(ReadThreadsMax);
    private readonly RespServices _resp;
    private readonly ILoggerFactory _logs;
    private readonly string _folder;
    private readonly Task _following;

    public ClusterBuckets(ClusterSettings settings, RespServices resp, ILoggerFactory logs)
    {
        (_resp, _logs, _folder) = (resp, logs, Path.Combine(settings.DataDir, "buckets"));
        Peers = new BucketPeers(resp, settings.Secret, logs.CreateLogger("buckets"));
        _following = FollowAsync();
    }

    public BucketPeers Peers { get; }

    public BodyBudget Bodies { get; } = new();

    public IEnumerable<string> Alarms =>
        from pair in _buckets let problem = pair.Value.Problem where problem is not null select $"bucket {pair.Key}: {problem}";

    private ShardRouter Router => _resp.Backend!.Router;

    public ClusterBucket this[string name] => _buckets.GetOrAdd(name, _ => new ClusterBucket(new BucketContext(
        LogOf(name), _resp.NodeId, Path.Combine(_folder, name), _resp.WriteTimeout, _logs.CreateLogger($"bucket/{name}"), _stop.Token)));

    public ShardCell ShardOf(string name) => _resp.Backend!.Directory[DatabaseContext.ShardOf(Router, name)];

    public Task<PageLogHead> ReadHeadAsync(string name, bool local = false) =>
        (local ? LogOf(name).Local : LogOf(name)).ReadHeadAsync(_stop.Token);

    /// <summary>Removes the copy of a bucket that was deleted while this node did not follow it.</summary>
    public Task DiscardDeletedAsync(string name, PageLogHead head) =>
        Directory.Exists(Path.Combine(_folder, name)) ? this[name].TendAsync(head) : Task.CompletedTask;

    /// <summary>Runs a read of a file off the thread pool, which the shards need.</summary>
    public async Task<T> RunBlockingAsync<T>(Func<T> read, CancellationToken cancellation)
    {
        await _readThreads.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            T result = default!;
            await Blocking.Start(() => result = read()).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return result;
        }
        finally
        {
            _readThreads.Release();
        }
    }

    public async Task<List<string>> ListAsync()
    {
        var head = await ReadHeadAsync(Names).ConfigureAwait(false);
        if (!BucketLog.Exists(head)) return [];
        var used = await this[Names]
            .ReadAsync(head, local: false, names => RunBlockingAsync(names.Find(new BucketQuery { Sort = "_id" }).ToList, _stop.Token))
            .ConfigureAwait(false);
        var existing = new List<string>();
        foreach (string name in used.Select(document => document[0].AsString))
            if (BucketLog.Exists(await ReadHeadAsync(name).ConfigureAwait(false))) existing.Add(name);
        return existing;
    }

    /// <summary>Nodes compete for the lease of the names. Adding one is idempotent, so a node that loses tries again.</summary>
    public async Task RegisterAsync(string name)
    {
        if (_resp.Topology.Current.Level < FeatureLevels.SystemKeys)
            throw Unavailable($"buckets need feature level {FeatureLevels.SystemKeys}; upgrade all nodes and run `cluster level raise`");
        long start = Environment.TickCount64;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                var head = await ReadHeadAsync(Names).ConfigureAwait(false);
                await this[Names].WriteAsync(head, names => names.Replace(name, new BsonDocument(), upsert: true)).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is UnknownOutcomeException or PageLogException { Problem: PageLogProblem.LeaseLost })
            {
                if (Environment.TickCount64 - start > _resp.WriteTimeout.TotalMilliseconds)
                    throw Unavailable($"the bucket was not created: {e.GetBaseException().Message}");
                await Task.Delay(Random.Shared.Next(50 * attempt), _stop.Token).ConfigureAwait(false);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _following.ConfigureAwait(false);
        await Task.WhenAll(_buckets.Values.Select(bucket => bucket.DisposeAsync().AsTask())).ConfigureAwait(false);
        Peers.Dispose();
    }

    private static PageLogException Unavailable(string message) => new(PageLogProblem.Unavailable, message);

    private PageLog LogOf(string name) => new(Router, DatabaseContext.ShardOf(Router, name), "bucket/" + name);

    private async Task FollowAsync()
    {
        var running = new Dictionary<string, Task>();
        using var timer = new PeriodicTimer(FollowInterval);
        using var stopping = _stop.Token.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            foreach (var (name, bucket) in _buckets)
                if (bucket.IsOpen && running.GetValueOrDefault(name)?.IsCompleted != false) running[name] = TendAsync(name, bucket);
        }

        await Task.WhenAll(running.Values).ConfigureAwait(false);
    }

    private async Task TendAsync(string name, ClusterBucket bucket)
    {
        try
        {
            await bucket.TendAsync(await ReadHeadAsync(name, local: true).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is PageLogException or OperationCanceledException)
        {
            // The shard has its own alarms, and requests for the bucket return this error.
            _logs.CreateLogger($"bucket/{name}").LogDebug("The head cannot be read: {Problem}", e.Message);
        }
    }
}
