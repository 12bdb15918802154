using System.Collections.Immutable;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Reports;
using Cluster.Simulation.Checks;
using Cluster.Simulation.Clients;
using Cluster.Simulation.World;
using Cluster.Storage.Integrity.Scrubbing;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Levels;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.State;
using Cluster.Storage.Time;

namespace Cluster.Simulation.Nodes;

/// <summary>One run of the program on a node. It wires the product's shards to the simulated disk, links, clock and threads.</summary>
internal sealed class NodeProcess
{
    private readonly SimulatedWorld _world;
    private readonly DiskThreads _threads;
    private readonly List<LocalShard> _shards = [];
    private readonly Func<ShardGroup, LocalShard> _open;
    private readonly SimulatedMover? _mover;
    private readonly ShardDirectory _directory;
    private readonly ShardTicker _ticker;
    private readonly NodeTransfers _transfers;
    private readonly List<SimulationEvent> _postponed = [];
    private (bool Agreed, bool Wrong, long Epoch) _clockState;
    private SimulatedSlotManager _slots = null!;
    private ShardServices _services = null!;
    private bool _isPaused;

    public NodeProcess(SimulatedWorld world, SimulatedNode node)
    {
        (_world, Node) = (world, node);
        node.Clock.Process = this;
        _threads = new DiskThreads(world, this);
        // The cache is so small that it both hits and evicts.
        var cache = new CollectionCache(8 << 10, 32 << 10);
        var scrub = world.Settings.DamagesFiles ? new Scrub(node.Clock, 1 << 20, TimeSpan.FromSeconds(3)) : null;
        var environment = node.Disk.Environment(_threads, node.Clock) with { Cache = cache, Scrub = scrub };
        if (world.Settings.FillsDisks)
            environment = environment with { Space = node.Disk.OpenGuard(environment) };
        StateFile = NodeStateFile.Open(SimulatedDisk.Folder, environment, node.Id);
        world.Bugs?.Starting(node);
        var wal = world.Settings.SharesSyncs ? NewSharedWal(environment) : null;
        _open = shard => new LocalShard(OptionsOf(shard, environment) with { SharedWal = wal });
        Router = new ShardRouter(world.DataShards, world.Settings.Shards, node.Clock)
        {
            Faulted = fault => world.Loop.After(0, () => world.Fail($"node {node.Index}: rerouting fails: {fault.Message}", fault)),
        };
        _directory = new ShardDirectory(world.DataShards);
        AddShards();
        _mover = world.Moves is null ? null : new SimulatedMover(world, this, _directory);
        _directory.Shares.Limit = world.Settings.Limit;
        _ticker = new ShardTicker(node.Clock, world.Settings.Shards.TickInterval, environment.Space);
        _transfers = new NodeTransfers(node.Clock, _threads);
        Clocks = StartClocks();
        var interval = TimeSpan.FromMicroseconds(DrawnSettings.HeartbeatMicros);
        node.Clock.CreateTimer(_ => Tick(), null, TimeSpan.Zero, interval);
    }

    public SimulatedNode Node { get; }

    public NodeStateFile StateFile { get; }

    public ShardRouter Router { get; }

    public NodeClocks Clocks { get; }

    public SimulatedLinks Links { get; private set; } = null!;

    public SimulatedGossip Gossip { get; private set; } = null!;

    public SimulatedReplica[] Replicas { get; private set; } = [];

    /// <summary>Batches that clients have sent to this process and that have no reply yet.</summary>
    public List<ClientBatch> Unanswered { get; } = [];

    public bool IsAlive => Node.Process == this;

    public bool IsPaused => _isPaused;

    /// <summary>The nodes learn of a raise one after the other.</summary>
    private bool KnowsRaisedLevel =>
        _world.Settings.LevelRaisedAt == 0 || _world.Loop.Now - Node.Index * 200_000 >= _world.Settings.LevelRaisedAt;

    public ShardCell CellOf(ShardGroup shard) => _directory[shard.Id];

    public void StartActors()
    {
        Links = new SimulatedLinks(_world, this);
        Gossip = new SimulatedGossip(_world, Node);
        _slots = new SimulatedSlotManager(_world, this, _directory);
        _services = new ShardServices
        {
            NodeId = Node.Id,
            Settings = _world.Settings.Shards,
            Peers = Links,
            Parking = _world.Settings.Parks ? _world.Bugs?.Wrap(Links.Parking, Node.Clock) ?? Links.Parking : null,
            Router = Router,
            Directory = _directory,
            Ticker = _ticker,
            Workers = _threads,
            Transfers = _transfers,
            Hybrid = Clocks.Hybrid,
            Clocks = Clocks,
            Regions = _world.Regions,
            Time = Node.Clock,
            SlotPolicies = _world.Settings.Slots,
            NextSeed = _world.Random.Next,
            Allows = feature => feature is Feature.LinkRounds or Feature.PipelinePlaces && KnowsRaisedLevel,
        };
        Replicas = [];
        AddReplicas();
    }

    public void Learn(ShardLayout layout)
    {
        _world.Trace(Node, $"learns the map of stage {layout.Map.Stage}");
        AddShards();
        AddReplicas();
        _mover!.Review();
    }

    /// <summary>Stops the shards in order, as the end of the actor system does. The stores stay open.</summary>
    public void StopActors()
    {
        foreach (var replica in Replicas)
            replica.Stop();
    }

    public void Kill()
    {
        foreach (var batch in Unanswered)
            batch.ConnectionLost();
        Links.Close();
        FreeMemory();
    }

    public void FreeMemory()
    {
        foreach (var shard in _shards)
        {
            if (PrivateState.StoreOf(shard) is not { } store)
                continue;
            store.Dispose();
            PrivateState.FreeBuffer(store.Log);
        }
    }

    /// <summary>False if the process is dead or paused. A paused process runs the event when it resumes.</summary>
    public bool MayRun(SimulationEvent input)
    {
        if (_isPaused)
            _postponed.Add(input);
        return IsAlive && !_isPaused;
    }

    public void Pause() => _isPaused = true;

    public void Resume()
    {
        _isPaused = false;
        if (IsAlive)
            Node.Clock.Thaw();
        long timerDelay = _world.Random.Chance(0.7) ? 1_000 : 0;
        foreach (var input in _postponed.ToArray())
        {
            if (input is ITimer)
                _world.Loop.After(timerDelay, input);
            else
                input.Run();
        }

        _postponed.Clear();
    }

    public void Publish(object message)
    {
        foreach (var replica in Replicas)
            replica.Post(message);
    }

    public void PublishPlacement()
    {
        Guid[] nodes = [.. _world.Nodes.Where(node => node.Lineage == Node.Lineage).Select(node => node.Id)];
        var roster = new Roster([.. nodes], nodes, node => SimulatedWorld.NameOf(node));
        foreach (var replica in Replicas)
        {
            var placed = Node.Topology?.PlacementOf(replica.Shard.Id) ?? [];
            replica.Post(new ShardPlacement(placed, _world.Regions)
            {
                Readers = Node.ReadersOf(replica.Shard), Roster = roster, Marks = Node.Topology?.Life?.Marks ?? [],
            });
        }
    }

    public void NoteClockChanges()
    {
        var before = _clockState;
        _clockState = (Clocks.IsAgreed, Clocks.IsWrong, Clocks.Hybrid.Leaps.Epoch);
        if (_clockState == before)
            return;
        _world.Trace(
            Node, $"clocks: agreed {Clocks.IsAgreed}, {Clocks.Verdict}, {Clocks.Hybrid.Leaps}, off by {_world.Clocks.ErrorOf(this)}");
        _world.Coverage.LeapsFollowed += _clockState.Epoch != before.Epoch ? 1 : 0;
        if (!before.Agreed && Clocks.IsFounded)
            _world.Clocks.StartedFromWallClocks();
        if (_clockState.Wrong && !before.Wrong)
            _world.Clocks.ReportedWrong(Node);
        _ticker.WakeAll();
    }

    private void AddShards()
    {
        if (Node.Layout is { Map: var map })
        {
            _directory.Adopt(map);
            Router.Adopt(map);
        }

        _shards.AddRange(Node.Shards[_shards.Count..(Node.Layout?.Map.Shards.Length ?? Node.Shards.Length)].Select(_open));
    }

    private void AddReplicas()
    {
        var added = Node.Shards[Replicas.Length.._shards.Count];
        Replicas = [.. Replicas, .. added.Select(shard => new SimulatedReplica(_world, this, shard, _services, _shards[shard.Index]))];
        PublishPlacement();
    }

    /// <summary>Few shards are seldom in one round, so most nodes use the files for a single log too.</summary>
    private SharedWal NewSharedWal(StorageEnvironment environment) =>
        new(environment, SimulatedDisk.Folder, StateFile, SimulatedDisk.FolderOf)
        {
            FileBytes = 1 << (int)_world.Random.Between(9, 13),
            FilesMax = (int)_world.Random.Between(2, 8),
            LogsMin = _world.Random.Chance(0.7) ? 1 : 2,
        };

    private LocalShardOptions OptionsOf(ShardGroup shard, StorageEnvironment environment) => new()
    {
        Shard = shard.Id,
        Folder = SimulatedDisk.FolderOf(shard),
        ClusterId = Node.Lineage.ClusterId,
        RecoveryGeneration = Node.Lineage.Generation,
        Environment = environment,
        StateFile = StateFile,
        Initial = shard.FirstConfiguration,
        InitialIncarnation = shard.FirstConfiguration.IsVoter(Node.Id) ? 1 : 0,
        StartsVacant = Node.IsVacant(shard, StateFile.Find(shard.Id)),
        WalKeepBytes = _world.Settings.WalKeepBytes,
        RunBlocking = _threads.Run,
        AdjustStore = _world.Settings.Adjust,
    };

    private NodeClocks StartClocks()
    {
        var hybrid = new HybridClock(Node.Clock.Running, TimeSpan.FromMicroseconds(ClockChecker.SkewMaxMicros));
        var clocks = new NodeClocks(hybrid, _world.NextId());
        if (Node.SavedClock is { } saved)
            clocks.Restore(saved, Node.Disk.BootId);
        _clockState = (clocks.IsAgreed, false, hybrid.Leaps.Epoch);

        // An unsafe recovery removes the excluded nodes from the topology.
        ImmutableArray<Guid> nodes = [.. _world.Nodes.Where(other => !Node.IsCurrent || other.IsCurrent).Select(other => other.Id)];
        clocks.SetNodes(Node.Id, nodes, nodes);
        _world.Bugs?.Clocks.Started(clocks);
        _world.Clocks.Starts(Node, nodes);
        return clocks;
    }

    /// <summary>The periodic work of the clock keeper, the topology actor, the slot manager and the links.</summary>
    private void Tick()
    {
        Clocks.Tick();
        _world.Bugs?.Clocks.Ticked(Clocks);
        NoteClockChanges();
        _world.Clocks.Check(this);
        Node.SavedClock = Clocks.State(Node.Disk.BootId) ?? Node.SavedClock;
        Node.Placement?.Tick(Replicas[^1]);
        _slots.Tick();
        _mover?.Review();
        Links.Tick();
        foreach (var replica in Replicas)
        {
            if (replica.Local.IsVacant && replica.Shard.Leader is { } leader && !_world.Network.IsBlocked(leader.Node, Node))
                replica.Post(new ShardLedElsewhere(leader.Node.Id, leader.Core!.Term.Value));
        }
    }
}
