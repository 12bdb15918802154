using Cluster.Platform.Threading;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Reports;
using Cluster.Storage.Log;
using Cluster.Storage.State;
using Cluster.Storage.Time;
using Cluster.TestSupport.Storage;

namespace Cluster.Shards.Tests.Support;

/// <summary>The surroundings of one shard, without threads or real time. The test plays the two other voters.</summary>
internal sealed class ManualNode : IShardPeers, IShardMailbox, IShardLogger, IShardParking, IBlockingWorkers
{
    public static readonly Guid Self = new($"{1:x32}"), Second = new($"{2:x32}"), Third = new($"{3:x32}");

    private readonly ManualTimeProvider _time = new();
    private readonly Queue<Action> _diskWork = new();

    public ManualNode(ShardSettings? settings = null, long walKeepBytes = 1L << 30, TimeSpan? skewMax = null)
    {
        settings ??= new ShardSettings();
        Advance(seconds: 100);
        Files.CreateFolder("/data");
        var environment = StorageEnvironment.ForProcess(new ImmediateScheduler()) with
        {
            Files = Files, Time = _time, Parallel = false, Cache = null,
        };
        Local = new LocalShard(new LocalShardOptions
        {
            Shard = 0,
            Folder = "/data/0",
            ClusterId = Self,
            Environment = environment,
            StateFile = NodeStateFile.Open("/data", environment, Self),
            Initial = new Configuration(Lsn.None, [new(Self, 1), new(Second, 1), new(Third, 1)], []),
            SegmentBytes = 1 << 20,
            WalKeepBytes = walKeepBytes,
            BufferBytes = 64 << 10,
            RunBlocking = _diskWork.Enqueue,
        });
        Services = new ShardServices
        {
            NodeId = Self,
            Settings = settings,
            Peers = this,
            Parking = this,
            Router = new ShardRouter(1, settings, _time),
            Directory = new ShardDirectory(2),
            Ticker = new ShardTicker(_time, TimeSpan.FromDays(1)),
            Workers = this,
            Transfers = new NodeTransfers(_time, this),
            Hybrid = skewMax is { } skew ? new HybridClock(_time, skew) : new HybridClock(_time),
            Time = _time,
            NextSeed = static () => 1,
            ReportedEpoch = (node, since) => Reports is null ? 0 : Reports.EpochOf(node, since),
        };
    }

    public SimulatedFileLayer Files { get; } = new();

    public LocalShard Local { get; }

    public ShardServices Services { get; }

    /// <summary>Null: the other nodes always confirm this node's topology.</summary>
    public ShardMembersMap? Reports { get; set; }

    public ShardCell Cell => Services.Directory[0];

    public long Now => new MonotonicClock(_time).Now;

    public Queue<object> Mailbox { get; } = new();

    public List<(Guid To, IShardMessage Message)> Sent { get; } = [];

    public List<string> Lines { get; } = [];

    public HashSet<Guid> VouchedTo { get; } = [];

    public Guid? WithoutLink { get; set; }

    public void Advance(double seconds) => _time.Advance(TimeSpan.FromSeconds(seconds));

    public void RunDiskWork()
    {
        while (_diskWork.TryDequeue(out var work)) work();
    }

    public T LastSent<T>() => Sent.Select(sent => sent.Message).OfType<T>().Last();

    public void Send(Guid to, int shard, IShardMessage message) => Sent.Add((to, message));

    public void Post(object message) => Mailbox.Enqueue(message);

    public void Write(Akka.Event.LogLevel level, Exception? cause, string template, params object?[] fields) =>
        Lines.Add(IShardLogger.TextOf(template, fields));

    public bool Vouch(Guid node, int shard, long term) => node != WithoutLink && VouchedTo.Add(node);

    public ParkedContact Leave(Guid node, int shard)
    {
        VouchedTo.Remove(node);
        return default;
    }

    public void Disturb(int shard) => VouchedTo.Clear();

    public bool TryRun(IBlockingWork work)
    {
        _diskWork.Enqueue(work.Run);
        return true;
    }

    public bool TryRunScan(IBlockingWork work) => TryRun(work);

    public bool TryRunLong(IBlockingWork work) => TryRun(work);

    public void Dispose()
    {
        Services.Ticker.Dispose();
        if (!Local.IsVacant) Local.Store.Dispose();
    }
}
