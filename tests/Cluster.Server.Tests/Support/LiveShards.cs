using Akka.Actor;
using Cluster.Actors.Shards;
using Cluster.Platform.Memory;
using Cluster.Platform.Threading;
using Cluster.Replication;
using Cluster.Server.Backend;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Contracts;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Status;
using Cluster.Storage.Log;
using Cluster.Storage.Records;
using Cluster.Storage.State;
using Cluster.Storage.Store;
using Cluster.Storage.Threading;
using Cluster.Storage.Time;
using Cluster.TestSupport;

namespace Cluster.Server.Tests.Support;

/// <summary>
/// The shards of one node alone, over real files in a folder of its own: what a client of a node sees, without the network.
/// </summary>
internal sealed class LiveShards : IAsyncDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create("live-shards");
    private readonly TemporaryFolder _folder = new();
    private readonly WriterPool _writers = new(1);
    private readonly List<IActorRef> _actors = [];
    private readonly List<LocalShard> _locals = [];
    private readonly ShardServices _services;

    public LiveShards(int shards, long bufferBytes = 1 << 20, MemoryBudget? memory = null)
    {
        var settings = new ShardSettings { ElectionTimeout = TimeSpan.FromMilliseconds(200), WriteTimeout = TimeSpan.FromSeconds(30) };
        var clock = new HybridClock(TimeProvider.System);
        _services = new ShardServices
        {
            NodeId = Guid.NewGuid(),
            Settings = settings,
            Peers = new NoPeers(),
            Router = new ShardRouter(shards, settings, TimeProvider.System) { Clock = clock },
            Directory = new ShardDirectory(shards),
            Ticker = new ShardTicker(TimeProvider.System, settings.TickInterval),
            Workers = new BlockingWorkers(threads: 1),
            Transfers = new NodeTransfers(TimeProvider.System),
            Hybrid = clock,
            Time = TimeProvider.System,
            Allows = static _ => true,
        };
        Directory.CreateDirectory(Path.Combine(_folder.Path, "shards"));
        var environment = StorageEnvironment.ForProcess(_writers);
        // A test with such a buffer wants its values on the disk alone.
        if (bufferBytes <= 64 << 10) environment = environment with { Cache = null };
        var states = NodeStateFile.Open(_folder.Path, environment, _services.NodeId);
        for (int shard = 0; shard < shards; shard++)
        {
            var local = new LocalShard(new LocalShardOptions
            {
                Shard = shard,
                Folder = Path.Combine(_folder.Path, "shards", $"{shard}"),
                ClusterId = Guid.NewGuid(),
                Environment = environment,
                StateFile = states,
                Initial = new Configuration(Lsn.None, [new Member(_services.NodeId, 1)], []),
                SegmentBytes = 1 << 20,
                BufferBytes = bufferBytes,
                AdjustStore = store => store with { Memory = memory ?? store.Memory },
            });
            _locals.Add(local);
            _actors.Add(_system.ActorOf(ShardActor.Props(_services, local)));
        }

        for (int shard = 0; shard < shards; shard++)
        {
            var cell = _services.Directory[shard];
            if (!SpinWait.SpinUntil(() => cell.State == ShardState.Leading, TimeSpan.FromSeconds(20)))
                throw new TimeoutException("a shard alone does not lead");
        }
    }

    public RespBackend Backend => new(_services.Router, _services.Directory);

    public ReplyMemory ReplyMemory => _services.ReplyMemory;

    public Guid NodeId => _services.NodeId;

    public ShardStore StoreOf(int shard) => _locals[shard].Store;

    public RespClient Connect() => new(Backend);

    public Task StopAsync(int shard) => _actors[shard].GracefulStop(TimeSpan.FromSeconds(20), StopShard.Instance);

    public async ValueTask DisposeAsync()
    {
        foreach (var actor in _actors) await actor.GracefulStop(TimeSpan.FromSeconds(20), StopShard.Instance);
        await _system.Terminate();
        _services.Ticker.Dispose();
        _services.Workers.Dispose();
        _services.Transfers.Dispose();
        _writers.Dispose();
        foreach (var local in _locals) local.Store.Dispose();
        _folder.Dispose();
    }

    private sealed class NoPeers : IShardPeers
    {
        public void Send(Guid to, int shard, IShardMessage message) => message.Release();
    }
}
