using System.Collections.Concurrent;
using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Documents;
using Cluster.Buckets.Pages;
using Cluster.Buckets.Writes;
using Cluster.Platform;
using Cluster.Platform.Memory;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.PageLogHosting;
using Cluster.Server.PageLogs;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Sources;
using Cluster.Storage;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Buckets;

/// <summary>The buckets of this node. A node that has no copy of any creates this object on the first request for one.</summary>
internal sealed class ClusterBuckets : IMonitored, IAsyncDisposable
{
    /// <summary>A bucket with every name that was ever used. A name is added before its first transaction.</summary>
    private const string Names = ".names";
    private const int HeadsPerRound = 64;
    private const int OpenMin = 8;
    private const int MemoryPerCopy = 16 << 20;

    /// <summary>A request waits for a place for this many write timeouts.</summary>
    private const int PlaceTimeouts = 6;

    /// <summary>A copy has two open files. Most descriptors must remain for clients and shards.</summary>
    private const int DescriptorsPerCopy = 32;
    private const long CloseAfterMillis = 300_000;

    /// <summary>Commits of this time are applied together. That delays no reader, because a request updates the copy itself.</summary>
    private static readonly TimeSpan FollowSpacing = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan UpkeepInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMinutes(5);

    private readonly OpenBuckets _open;

    /// <summary>A sixteenth of the memory, which it takes only as pages are read.</summary>
    private readonly PageCache _cache = new(Math.Min(MemoryBudget.OfProcess.Plan.Bytes / 16, 2L << 30));

    /// <summary>Why a bucket's head cannot be read. It shares its record with the last pages, so damage often takes both.</summary>
    private readonly ConcurrentDictionary<string, string> _lostHeads = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly BucketSettings _settings;
    private readonly TimeProvider _time;
    private readonly ExpiryClock _expiryClock;
    private readonly PageLogHost _host;
    private readonly NodeHandle _self;
    private readonly ILoggerFactory _logs;
    private readonly string _folder;
    private readonly Task _upkeep;
    private readonly int _openMax;
    private volatile string? _sweepProblem;

    public ClusterBuckets(ClusterSettings settings, PageLogHost host, TimeProvider time, ILoggerFactory logs)
    {
        var self = host.Self;
        _host = host;
        (_self, _logs, _folder, _settings, _time) = (self, logs, FolderOf(settings), settings.Buckets, time);
        _expiryClock = new(time);
        long fitting = Math.Min(CurrentPlatform.DescriptorsMax / DescriptorsPerCopy, MemoryBudget.OfProcess.Plan.Bytes / MemoryPerCopy);
        _openMax = settings.Get(BucketSection.MaxOpen) ?? (int)Math.Max(fitting, OpenMin);
        _open = new OpenBuckets(_openMax, Create, PlaceTimeouts * self.WriteTimeout);
        Forwarding = new BucketForwarding(host, logs.CreateLogger("buckets"));
        Metrics = new BucketMetrics(_open);
        Expiry = new BucketExpiry(this, host, _stop.Token);
        _upkeep = Task.WhenAll(KeepUpAsync(), Task.Run(SweepAsync));
    }

    public BucketMetrics Metrics { get; }

    public BucketForwarding Forwarding { get; }

    public BucketExpiry Expiry { get; }

    public BucketReaders Readers { get; } = new();

    public BodyBudget Bodies { get; } = new(MemoryBudget.OfProcess);

    /// <summary>The copies that it used last before its start are up to date, as many as can be open.</summary>
    public bool HasCaughtUp { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    public IEnumerable<string> Alarms => Expiry.Alarms.Concat(_lostHeads.Values).Concat(_sweepProblem is { } sweep ? [sweep] : []).Concat(
        from entry in _open.All let problem = entry.Bucket.Problem where problem is not null select $"bucket {entry.Name}: {problem}");

    private ShardRouter Router => _self.Backend!.Router;

    public void WriteMetrics(MetricWriter to) => Metrics.Write(to);

    public static string FolderOf(ClusterSettings settings) => Path.Combine(settings.DataDir, "buckets");

    public Task UseAsync(string name, Func<ClusterBucket, Task> use) => _open.UseAsync(name, use, _stop.Token);

    public async Task<T> UseAsync<T>(string name, Func<ClusterBucket, Task<T>> use)
    {
        Task<T>? result = null;
        await _open.UseAsync(name, bucket => result = use(bucket), _stop.Token).ConfigureAwait(false);
        return await result!.ConfigureAwait(false);
    }

    /// <inheritdoc cref="ClusterBucket.ReadAsync"/>
    public Task<T> ReadAsync<T>(string name, PageLogHead head, bool local, Func<Bucket, Task<T>> read, Func<bool>? mayRepeat = null) =>
        UseAsync(name, bucket => bucket.ReadAsync(head, local, read, mayRepeat));

    public PageLogFollower Follow(string name, TimeSpan spacing) => _host.Watch.Follow(LogOf(name), () => _host.ShardOf(name), spacing);

    public async Task<PageLogHead> ReadHeadAsync(string name, bool local = false)
    {
        try
        {
            var head = await (local ? LogOf(name).Local : LogOf(name)).ReadHeadAsync(_stop.Token).ConfigureAwait(false);
            if (_lostHeads.ContainsKey(name)) _lostHeads.TryRemove(name, out _);
            return head;
        }
        catch (PageLogException e) when (e.Problem == PageLogProblem.Unreadable)
        {
            throw new PageLogException(e.Problem, _lostHeads[name] = $"bucket {name}: {e.Message}");
        }
    }

    /// <summary>Removes the copy of a bucket that was deleted while this node did not follow it.</summary>
    public Task DiscardDeletedAsync(string name, PageLogHead head) =>
        BucketCopy.IsObsolete(CopyFolder(name), head)
            ? UseAsync(name, bucket => bucket.DiscardIfObsoleteAsync())
            : Task.CompletedTask;

    public Task<List<string>> ReadNamesAsync(string list, PageLogHead head, bool local) => ReadAsync(list, head, local, names =>
        Readers.RunAsync(names.Find(new BucketQuery { Sort = RawBson.IdName }).Select(name => name[0].AsString).ToList, _stop.Token));

    public async Task<List<string>> ListAsync()
    {
        var head = await ReadHeadAsync(Names).ConfigureAwait(false);
        if (!BucketLog.Exists(head)) return [];
        var used = await ReadNamesAsync(Names, head, local: false).ConfigureAwait(false);
        var existing = new List<string>();
        foreach (string[] names in used.Chunk(HeadsPerRound))
        {
            var heads = await Task.WhenAll(names.Select(name => ReadHeadAsync(name))).ConfigureAwait(false);
            existing.AddRange(names.Where((_, i) => BucketLog.Exists(heads[i])));
        }

        return existing;
    }

    /// <summary>Nodes compete for the lease of the names. Adding one is idempotent, so a node that loses tries again.</summary>
    public async Task RegisterAsync(string name, string list = Names, BucketLegacy? legacy = null)
    {
        long start = Environment.TickCount64;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                var head = await ReadHeadAsync(list).ConfigureAwait(false);
                var update = (legacy ?? BucketLegacy.None).ToUpdate();
                var write = new BucketWrite(names => new("matched", names.Upsert(BucketQuery.ById(name).Filter, update).Matched));
                await UseAsync(list, bucket => bucket.WriteAsync(head, write)).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is UnknownOutcomeException or PageLogException { Problem: PageLogProblem.LeaseLost })
            {
                if (Environment.TickCount64 - start > _self.WriteTimeout.TotalMilliseconds)
                    throw Unavailable($"the bucket was not registered: {e.GetBaseException().Message}");
                await Task.Delay(Random.Shared.Next(50 * attempt), _stop.Token).ConfigureAwait(false);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _upkeep.ConfigureAwait(false);
        await _open.CloseAllAsync().ConfigureAwait(false);
    }

    private static PageLogException Unavailable(string message) => new(PageLogProblem.Unavailable, message);

    private PageLog LogOf(string name) => BucketLog.Of(Router, name);

    private string CopyFolder(string name) => Path.Combine(_folder, FileNames.Encode(name));

    private ClusterBucket Create(string name)
    {
        var bucket = new ClusterBucket(new BucketContext(
            LogOf(name), _self.NodeId, CopyFolder(name), _self.WriteTimeout, _logs.CreateLogger($"bucket/{name}"), _stop.Token)
        {
            ChangeBytes = _settings.ChangeBytes, Time = _time,
            ChangeDocumentBytes = _settings.ChangeDocumentBytes, ExpiryClock = _expiryClock, Cache = _cache,
            MarksRewrites = name is not (Names or BucketExpiry.Names),
            KeepsSteps = () => _self.Topology.Features.Allows(Feature.EntrySteps),
            Demand = SourceDemand.Of(
                Router, BucketLog.NameOf(name), () => PageLogName.IsValid(name) && _self.Topology.Features.Allows(Feature.SourceSlots)),
            ReadLegacyAsync = async () => await ReadAsync(Names, await ReadHeadAsync(Names).ConfigureAwait(false), local: false, names =>
                Readers.RunAsync(() => BucketLegacy.Read(names.Get(name)), _stop.Token)).ConfigureAwait(false),
        });

        // The request that happens to open a bucket must not live on in its loop.
        ThreadPool.UnsafeQueueUserWorkItem(state => _ = FollowAsync(name, bucket), null);
        return bucket;
    }

    /// <summary>Keeps an open copy current. It ends when the bucket is closed, which is work on it too.</summary>
    private async Task FollowAsync(string name, ClusterBucket bucket)
    {
        using var follower = Follow(name, FollowSpacing);
        while (true)
        {
            var (committed, worked) = (follower.Changed, bucket.Worked);
            if (bucket.IsClosed || _stop.IsCancellationRequested) return;
            bool hasFailed = bucket.IsOpen && !await TryTendAsync(name, bucket).ConfigureAwait(false);
            await Task.Delay(FollowSpacing, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!hasFailed) await Task.WhenAny(committed, worked).ConfigureAwait(false);
        }
    }

    /// <summary>Closes idle copies. It also reads the damaged heads again, because a repair is no commit.</summary>
    private async Task KeepUpAsync()
    {
        using var timer = new PeriodicTimer(UpkeepInterval);
        using var stopping = _stop.Token.Register(timer.Dispose);
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            _open.CloseIdle(CloseAfterMillis);
            await Task.WhenAll(_lostHeads.Keys.Select(name => TryTendAsync(name, bucket: null))).ConfigureAwait(false);
        }
    }

    /// <summary>Without this, the documents of a deleted bucket would stay on every node that had closed its copy or was down.</summary>
    private async Task SweepAsync()
    {
        var log = _logs.CreateLogger("buckets");
        while (!_stop.IsCancellationRequested)
        {
            var pause = SweepInterval;
            try
            {
                foreach (var copy in Directory.Exists(_folder) ? new DirectoryInfo(_folder).GetDirectories() : [])
                {
                    string name = FileNames.Decode(copy.Name);
                    if (!PageLogName.IsValid(name)) continue;
                    if (copy.Name == name && FileNames.Encode(name) != name)
                    {
                        // Earlier releases gave no folder a suffix.
                        if (Directory.Exists(CopyFolder(name))) copy.Delete(recursive: true);
                        else copy.MoveTo(CopyFolder(name));
                    }

                    await DiscardDeletedAsync(name, await ReadHeadAsync(name).ConfigureAwait(false)).ConfigureAwait(false);
                }

                if (!HasCaughtUp) await CatchUpAsync().ConfigureAwait(false);
                (HasCaughtUp, _sweepProblem) = (true, null);
            }
            catch (Exception e) when (e is PageLogException or OperationCanceledException)
            {
                log.LogDebug("the search for copies of deleted buckets will be repeated: {Problem}", e.Message);
                HasCaughtUp |= e is PageLogException { Problem: PageLogProblem.Unreadable }; // That is an alarm, and no wait ends it.
                pause = HasCaughtUp ? _self.WriteTimeout : FollowSpacing;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or BucketException or StorageException)
            {
                string problem = $"the copies of buckets cannot be removed or updated: {e.Message}";
                if (problem != _sweepProblem) log.LogWarning("{Problem}", problem);
                (HasCaughtUp, _sweepProblem) = (true, problem);
                pause = UpkeepInterval; // The alarm must end soon after its cause.
            }

            await Task.Delay(pause, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task CatchUpAsync()
    {
        var copies = Directory.Exists(_folder) ? new DirectoryInfo(_folder).GetDirectories() : [];
        var names = copies.OrderByDescending(static copy => copy.EnumerateFiles().Max(static file => (DateTime?)file.LastWriteTimeUtc))
            .Select(static copy => FileNames.Decode(copy.Name)).Where(static name => PageLogName.IsValid(name));
        foreach (string name in names.Take(_openMax))
        {
            var head = await ReadHeadAsync(name).ConfigureAwait(false);
            if (BucketLog.Exists(head)) await ReadAsync(name, head, local: false, static _ => Task.FromResult(0)).ConfigureAwait(false);
        }
    }

    /// <summary>False if the head cannot be read.</summary>
    private async Task<bool> TryTendAsync(string name, ClusterBucket? bucket)
    {
        try
        {
            var head = await ReadHeadAsync(name, local: true).ConfigureAwait(false);
            if (bucket is not null) await bucket.TendAsync(head).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is PageLogException or OperationCanceledException)
        {
            // The shard has its own alarms, and requests for the bucket return this error.
            _logs.CreateLogger($"bucket/{name}").LogDebug("The head cannot be read: {Problem}", e.Message);
            return false;
        }
    }
}
