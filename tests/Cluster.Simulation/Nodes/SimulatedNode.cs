using System.Collections.Immutable;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Simulation.Bugs;
using Cluster.Simulation.World;
using Cluster.Storage.State;
using Cluster.Storage.Time;

namespace Cluster.Simulation.Nodes;

/// <summary>A machine. Its disk and clocks outlive its processes.</summary>
internal sealed class SimulatedNode
{
    private readonly SimulatedWorld _world;
    private bool _isBarred;

    public SimulatedNode(SimulatedWorld world, int index)
    {
        _world = world;
        Index = index;
        Id = SimulatedWorld.NodeId(index);
        (Shards, Layout) = (world.Shards, world.Moves?.Layout);
        Disk = new SimulatedDisk(world, world.Random.Fork(), Id);
        Clock = new NodeClock(world.Loop, world.Random);
    }

    public int Index { get; }

    public Guid Id { get; }

    public SimulatedDisk Disk { get; }

    public NodeClock Clock { get; }

    /// <summary>Null while the node is down.</summary>
    public NodeProcess? Process { get; private set; }

    public bool IsUp => Process is not null;

    public long DownSince { get; private set; }

    public ClockState? SavedClock { get; set; }

    /// <summary>M7: an unsafe recovery starts a new lineage, and nodes of the old one are rejected.</summary>
    public ClusterLineage Lineage { get; set; } = SimulatedWorld.FirstLineage;

    /// <summary>The shards of this node's lineage.</summary>
    public ShardGroup[] Shards { get; set; }

    /// <summary>False after an unsafe recovery has excluded the node.</summary>
    public bool IsCurrent => Shards == _world.Shards;

    /// <summary>The planner of this node's lineage. Null in a run without a meta shard.</summary>
    public MetaPlacement? Placement { get; set; }

    /// <summary>The newest topology that the node knows. Null in a run without a meta shard.</summary>
    public TopologyContent? Topology { get; set; }

    /// <summary>The newest one that the node knows. Null in a run without moves.</summary>
    public ShardLayout? Layout { get; set; }

    public SimulatedReplica[] Replicas => Process?.Replicas ?? [];

    /// <summary>Null if the node is down, belongs to another lineage, or does not know the shard yet.</summary>
    public SimulatedReplica? Find(ShardGroup shard) =>
        Shards[shard.Index] == shard && shard.Index < Replicas.Length ? Replicas[shard.Index] : null;

    /// <summary>As far as this node knows.</summary>
    public ImmutableArray<Guid> ReadersOf(ShardGroup shard) =>
        Topology?.ReadersOf(shard.Id) ?? (Lineage == SimulatedWorld.FirstLineage ? _world.FirstReaders : []);

    public bool HasFolder(ShardGroup shard) => Disk.Files.FolderExists(SimulatedDisk.FolderOf(shard));

    public ShardReplicaState? SavedState(ShardGroup shard) => Process is { } process
        ? process.StateFile.Find(shard.Id)
        : NodeStateFile.Open(SimulatedDisk.Folder, Disk.Offline(), Id).Find(shard.Id);

    public bool IsVacant(ShardGroup shard, ShardReplicaState? saved) =>
        saved is { } state ? state.Incarnation <= 0 && !HasFolder(shard) : !shard.FirstConfiguration.IsVoter(Id);

    public void Start()
    {
        if (IsUp || _isBarred)
            return;
        _world.Trace(this, $"starts");
        Process = new NodeProcess(_world, this);
        Process.StartActors();
    }

    public void Crash()
    {
        if (Process is not { } process)
            return;
        _world.Trace(this, $"crashes");
        (Process, DownSince) = (null, _world.Loop.Now);
        Clock.Thaw();
        Disk.Crash();
        process.Kill();
    }

    /// <summary>Keeps the node down until <see cref="Return"/>.</summary>
    public void StayAway() => _isBarred = true;

    public void Return()
    {
        _world.Coverage.ExcludedNodesReturned++;
        _isBarred = false;
        Start();
    }

    /// <summary>The node learns that a recovery has excluded it, and stops permanently.</summary>
    public void Retire()
    {
        if (_isBarred || IsCurrent)
            return;
        _world.Coverage.ExcludedNodesRetired++;
        Crash();
        _isBarred = true;
    }

    public void Learn(TopologyContent content)
    {
        long before = Topology!.Epoch;
        if (!content.IsNewerThan(Topology))
        {
            _world.Coverage.StaleEpochsRejected += content.Epoch < before ? 1 : 0;
            if (_world.Options.SeamBug != SeamBug.StaleEpochAccepted)
                return;
        }

        Topology = content;
        _world.Trace(this, $"learns the topology of epoch {content.Epoch}");
        if (content.Epoch < before)
            _world.Fail($"node {Index}: the topology goes back from epoch {before} to {content.Epoch}");
        Process!.PublishPlacement();
    }
}
