using Cluster.Actors.Peers;
using Cluster.Actors.Shards;
using Cluster.Commands.Collections;
using Cluster.Commands.Placement;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Resharding;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Topology.Reports;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Log;
using Cluster.Storage.State;
using Cluster.Storage.Store;
using Cluster.Storage.Time;
using Cluster.TestSupport.Storage;

namespace Cluster.Simulation.Scale;

/// <summary>
/// Wires the product's shards of one node, with their default settings. A real node has a host for every shard. Here one without a
/// replica is created by its first message, because until then it sends nothing.
/// </summary>
internal sealed class ScaleNode(ScaleWorld world, int index) : IShardPeers, IDisposable
{
    private static readonly TimeSpan ClockInterval = TimeSpan.FromMilliseconds(100), MoveInterval = TimeSpan.FromMilliseconds(50);

    private readonly Dictionary<int, ShardModel> _shards = [];
    private readonly Dictionary<ScaleNode, LinkModel> _links = [];
    private (long BusyUntil, long Second, long Bytes) _port;
    private ShardServices _services = null!;
    private StorageEnvironment _storage = null!;
    private NodeStateFile _state = null!;
    private bool _wasAgreed;
    private int _drivenMove;

    public NodeEntry Entry { get; } = new(
        SimulatedWorld.NodeId(index), $"node-{index:D3}", $"akka.tcp://cluster@node-{index:D3}.example:4053",
        $"node-{index:D3}.example:7379", $"node-{index:D3}.example:8379", "");

    public Guid Id => Entry.Id;

    public long ProcessId => index + 1;

    public Machine Machine { get; } = new(world.Loop);

    /// <summary>For the network: when the last message will have left, and the bytes of the present second.</summary>
    public ref (long BusyUntil, long Second, long Bytes) Port => ref _port;

    /// <summary>Null until it has a topology and starts.</summary>
    public TopologyModel? Topology { get; private set; }

    public NodeParking Parking { get; private set; } = null!;

    public NodeClocks Clocks => _services.Clocks!;

    public ShardDirectory Directory => _services.Directory;

    public MoveClient Client => field ??= new MoveClient(_services.Router, Machine, next => Machine.After(10, next));

    public IEnumerable<ShardCell> Replicas => _shards.Keys.Select(shard => Directory[shard]).Where(static cell => cell.HasLocalReplica);

    public void Start(TopologyContent content)
    {
        var files = new SimulatedFileLayer();
        files.CreateFolder(SimulatedDisk.Folder);
        _storage = new StorageEnvironment { Files = files, Scheduler = Machine, Time = Machine, RandomId = world.Random.Next, BootId = Id };
        NodeStateFile.Create(_storage, SimulatedDisk.Folder, Id, content.ClusterId, new Dictionary<int, ShardReplicaState>());
        _state = NodeStateFile.Open(SimulatedDisk.Folder, _storage, Id);
        var (settings, hybrid) = (new ShardSettings(), new HybridClock(Machine));
        Parking = new NodeParking(Machine);
        _services = new ShardServices
        {
            NodeId = Id,
            Settings = settings,
            Peers = this,
            Parking = Parking,
            Router = new ShardRouter(content.FirstShardCount, settings, Machine),
            Directory = new ShardDirectory(content.FirstShardCount),
            Ticker = new ShardTicker(Machine, settings.TickInterval),
            Workers = Machine,
            Transfers = new NodeTransfers(Machine, Machine),
            Hybrid = hybrid,
            Clocks = new NodeClocks(hybrid, ProcessId),
            Time = Machine,
            NextSeed = world.Random.Next,
        };
        Topology = new TopologyModel(world, this, content);
        Topology.Start();
        Machine.Every(ClockInterval, TickClocks);
        Machine.Every(MoveInterval, ReviewMove);
    }

    public void Follow(TopologyContent content)
    {
        Directory.Adopt(content.Map);
        _services.Router.Adopt(content.Map);
        Clocks.SetNodes(Id, [.. content.Nodes.Select(static node => node.Id)], content.MetaVoters);
        foreach (var peer in content.Nodes.Select(node => world.NodeOf(node.Id)).Where(peer => peer != this && !_links.ContainsKey(peer)))
            _links[peer] = new LinkModel(world.Network, this, peer);
        foreach (int shard in content.RunningShards.Where(shard => content.BirthOf(shard).Contains(Id)))
            ShardOf(shard);
    }

    public ShardModel ShardOf(int shard)
    {
        if (_shards.TryGetValue(shard, out var known))
            return known;
        var created = _shards[shard] = new ShardModel(world, this, _services, new LocalShard(OptionsOf(shard)));
        created.Post(ShardPlacement.Of(shard, Topology!.Snapshot));
        LedElsewhere(shard, Topology.Members[shard]);
        return created;
    }

    public void LedElsewhere(int shard, ShardMembers members)
    {
        if (members.Leader is { } leader && _shards.TryGetValue(shard, out var model) && !Directory[shard].HasLocalReplica)
            model.Post(new ShardLedElsewhere(leader, members.Term));
    }

    public void Publish(object message)
    {
        foreach (var (shard, model) in _shards)
            model.Post(message is TopologySnapshot topology ? ShardPlacement.Of(shard, topology) : message);
    }

    public void Send(Guid to, int shard, IShardMessage message)
    {
        _links.GetValueOrDefault(world.NodeOf(to))?.Send(shard, message);
        message.Release();
    }

    public void Receive(ScaleNode from, object message)
    {
        if (message is PeerFrame or Hello or HelloAccepted)
            _links.GetValueOrDefault(from)?.Receive(message);
        else if (Topology is not null)
            Topology.Receive(from, message);
        else if (message is TopologyCommitted first)
            Start(first.Content);
    }

    public void Dispose()
    {
        foreach (var link in _links.Values)
            link.Dispose();
        foreach (var store in _shards.Values.Select(static shard => PrivateState.StoreOf(shard.Local)).OfType<ShardStore>())
        {
            store.Dispose();
            PrivateState.FreeBuffer(store.Log);
        }
    }

    private LocalShardOptions OptionsOf(int shard)
    {
        var voters = Topology!.Content.BirthOf(shard);
        return new LocalShardOptions
        {
            Shard = shard,
            Folder = SimulatedDisk.FolderOf(shard),
            ClusterId = Topology.Content.ClusterId,
            Environment = _storage,
            StateFile = _state,
            Initial = new Configuration(Lsn.None, [.. voters.Select(static voter => new Member(voter, 1))], []),
            InitialIncarnation = voters.Contains(Id) ? 1 : 0,
            StartsVacant = !voters.Contains(Id),
            IsPlacedElsewhere = true,
            SegmentBytes = shard == ShardId.Meta ? 1 << 20 : 16 << 10, // The files are in memory.
            RunBlocking = Machine.Run,
            AdjustStore = store => store with { Hasher = new SipKeyHasher(1, 2), Epochs = world.Epochs },
        };
    }

    private void TickClocks()
    {
        Clocks.Tick();
        if (Clocks.IsAgreed != _wasAgreed)
            _services.Ticker.WakeAll();
        _wasAgreed = Clocks.IsAgreed;
    }

    /// <summary>Replaces <see cref="MoveActor"/> for a move whose first parent keeps its leader.</summary>
    private void ReviewMove()
    {
        var map = Directory.Map;
        if (!map.IsMoving || map.Moves == _drivenMove || Directory[map.Parents[0]].Leadership.Leader != Id)
            return;
        _drivenMove = map.Moves;
        foreach (int shard in map.Parents.Concat(map.Children))
            ShardOf(shard);
        world.Watch(DriveAsync(map));
    }

    private async Task DriveAsync(ShardMap map)
    {
        var driver = new MoveDriver(
            Client, map, () => Topology!.Content.Layout!, () => Directory[map.Parents[0]].Leadership.Leader == Id, MoveSettings.Default,
            ShardOf(map.Parents[0]));
        if (await driver.RunAsync().ConfigureAwait(false) is { } cancellation)
            world.Fail($"move {map.Moves} is cancelled: {cancellation}");
        world.Network.Send(this, world.MetaLeader, new AdminRequest(0, AdminOperation.MoveFinished, Guid.Empty, map.Moves));
    }
}
