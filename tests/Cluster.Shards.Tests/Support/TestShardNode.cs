using System.Collections.Immutable;
using Akka.Actor;
using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Platform.Threading;
using Cluster.Replication;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Status;
using Cluster.Storage;
using Cluster.Storage.Errors;
using Cluster.Storage.Log;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Records;
using Cluster.Storage.State;
using Cluster.Storage.Store;
using Cluster.Storage.Threading;
using Cluster.Storage.Time;
using Cluster.TestSupport.Storage;

namespace Cluster.Shards.Tests.Support;

/// <summary>One node's side of one shard, over real files in a folder of its own.</summary>
internal sealed class TestShardNode : IDisposable
{
    private readonly TestShards _owner;
    private readonly string _folder;
    private WriterPool? _writers;
    private IActorRef? _slotManager;
    private LocalShard? _local;
    private ShardServices? _services;

    public TestShardNode(TestShards owner, int index)
    {
        _owner = owner;
        Id = new Guid($"00000000-0000-0000-0000-{index + 1:x12}");
        _folder = Path.Combine(owner.Folder, $"node-{index + 1}");
        Directory.CreateDirectory(Path.Combine(_folder, "shards"));
        Router = new ShardRouter(1, owner.Settings, TimeProvider.System);
        Shards = new ShardDirectory(1);
    }

    public Guid Id { get; }

    public ShardRouter Router { get; }

    public ShardDirectory Shards { get; }

    public ShardCell Cell => Shards[_owner.Shard];

    /// <summary>Where the shard's files are.</summary>
    public string ShardFolder => Path.Combine(_folder, "shards", "0");

    /// <summary>The store as the actor has it; another one after a snapshot or a failed sync.</summary>
    public ShardStore Store => _local!.Store;

    public NodeStateFile StateFile => _local!.Options.StateFile;

    public bool IsOpening => _local!.IsOpening;

    public IActorRef? Actor { get; private set; }

    /// <summary>Compares the node's clock with those of its peers.</summary>
    public NodeClocks? Clocks { get; private set; }

    /// <summary>The node's threads for reads from disk: one.</summary>
    public IBlockingWorkers Workers => _services!.Workers;

    /// <summary>Gets the slot manager's orders in place of the shard.</summary>
    public IActorRef? OrdersGoTo { get; set; }

    public FaultyFiles Files { get; } = new();

    public void Start()
    {
        _owner.Network.Reconnect(Id);
        _writers = new WriterPool(1);
        var environment = StorageEnvironment.ForProcess(_writers) with { Files = Files };
        // A test with such a buffer wants its values on the disk alone.
        if (_owner.BufferBytes <= 64 << 10) environment = environment with { Cache = null };
        if (_owner.GuardsSpace)
            environment = environment with { Space = SpaceGuard.Open(_folder, new SpaceLimits { ReserveBytes = 4096 }, environment) };
        var states = NodeStateFile.Open(_folder, environment, Id);
        var voters = _owner.Nodes.Select(n => new Member(n.Id, 1)).ToImmutableArray();
        _local = new LocalShard(_owner.Local(new LocalShardOptions
        {
            Shard = _owner.Shard,
            Folder = ShardFolder,
            ClusterId = _owner.ClusterId,
            Environment = environment,
            StateFile = states,
            Initial = new Configuration(Lsn.None, voters, []),
            SegmentBytes = 1 << 20,
            BufferBytes = _owner.BufferBytes,
        }));
        Clocks = new NodeClocks(new HybridClock(TimeProvider.System), process: 1);
        Clocks.SetNodes(Id, [Id], [Id]);
        _services = new ShardServices
        {
            NodeId = Id,
            Settings = _owner.Settings,
            Peers = _owner.Network.PeersOf(Id),
            Parking = _owner.Parking?.Of(Id),
            Router = Router,
            Directory = Shards,
            Ticker = new ShardTicker(TimeProvider.System, _owner.Settings.TickInterval, environment.Space),
            Workers = new BlockingWorkers(threads: 1),
            Transfers = new NodeTransfers(TimeProvider.System, bytesPerSecond: _owner.CopyBytesPerSecond),
            Hybrid = Clocks.Hybrid,
            Clocks = Clocks,
            Allows = static _ => true,
            Time = TimeProvider.System,
            Regions = _owner.Regions.Select((region, i) => (_owner.Nodes[i].Id, region)).Where(at => at.region >= 0).ToDictionary(),
        };
        StartActor();
        _slotManager = _owner.System.ActorOf(SlotManager.Props(new SlotServices(Shards, _services.SlotPolicies, _ => OrdersGoTo ?? Actor)));
    }

    /// <summary>An actor on the store that is open already.</summary>
    public void StartActor()
    {
        Actor = _owner.System.ActorOf(ShardActor.Props(_services!, _local!), $"shard-{Id:N}-{Guid.NewGuid():N}");
        _owner.Network.Register(Id, _owner.Shard, Actor);
        if (_owner.Shard != ShardId.Meta && !SpinWait.SpinUntil(() => Router.QueueOf(0).IsServed, TimeSpan.FromSeconds(60)))
            throw new TimeoutException("the shard's actor did not start");
    }

    /// <summary>The actor ends; the store stays open.</summary>
    public async Task StopActor()
    {
        var actor = Actor!;
        _owner.Network.Unregister(Id, _owner.Shard);
        await actor.GracefulStop(TimeSpan.FromSeconds(60), StopShard.Instance);
        Actor = null;
    }

    /// <summary>The node is gone as after a kill: what was not written to its files is lost.</summary>
    public async Task Kill()
    {
        if (Actor is null) return;
        _owner.Network.Isolate(Id);
        _slotManager.Tell(PoisonPill.Instance);
        await StopActor();
        _services!.Ticker.Dispose();
        _services.Workers.Dispose();
        _services.Transfers.Dispose();
        // An opening or a removal needs the writers, and would never end without them.
        var store = await StoreAfterOpening();
        // The writers end before the store: nothing is written or closed any more.
        _writers!.Dispose();
        _local!.Options.Environment.Space?.Dispose();
        store?.Dispose();
    }

    public bool HasFile(string name) => File.Exists(Path.Combine(_folder, "shards", "0", name));

    public TestClient Client() => new(Router);

    /// <summary>As if that peer had answered at once, with a wall clock that is ten seconds ahead.</summary>
    public void HearClockAhead(Guid peer)
    {
        var own = Clocks!.ReadingFor(peer);
        Clocks.Heard(peer, own with { Wall = own.Wall + 10_000_000, EchoProcess = own.Process, EchoSteady = own.Steady, Held = 0 });
    }

    public void Dispose() => Kill().GetAwaiter().GetResult();

    /// <summary>Null if the node has no replica, or the test has removed or damaged its folder.</summary>
    private async Task<ShardStore?> StoreAfterOpening()
    {
        if (_local!.IsVacant) return null;
        try
        {
            await _local.OpenAsync().WaitAsync(TimeSpan.FromSeconds(60));
        }
        catch (StorageException e) when (e is ShardFolderException or WalCorruptException)
        {
            return null;
        }

        return _local.IsVacant ? null : _local.Store;
    }
}
