using System.Collections.Immutable;
using Cluster.Shards.Topology.Placement;
using Cluster.Simulation.Nodes;
using Cluster.Storage.Levels;

namespace Cluster.Simulation.World;

/// <summary>
/// Replaces the topology actor (M5). The leader of the meta shard runs the product's marks and planner, and proposes the result.
/// Nodes learn a topology from their meta replica or from peers, late and out of order. Each side of an unsafe recovery has an instance.
/// </summary>
/// <param name="first">Agreed outside the log, at bootstrap or by an unsafe recovery.</param>
/// <param name="proposed">Every topology ever proposed. A topology record holds an index into this list.</param>
internal sealed class MetaPlacement(SimulatedWorld world, ShardGroup[] shards, TopologyContent first, List<TopologyContent> proposed)
{
    private const int MovesPerNode = 2;
    private const long ReplaceAfterMicros = 1_500_000;

    private readonly long[] _drainedUntil = new long[world.Nodes.Length];
    private TopologyContent? _committed;
    private Guid? _changingRole;

    public static MetaPlacement First(SimulatedWorld world)
    {
        var nodes = world.Nodes.Select(static node => new NodeEntry(
            node.Id, SimulatedWorld.NameOf(node.Id), SimulatedWorld.NameOf(node.Id), "", "", $"r{SimulatedWorld.RegionOf(node.Index)}"));
        var voters = Array.ConvertAll(world.Shards, static shard => NodesOf(shard.FirstConfiguration.Voters));
        var first = new TopologyContent(
            SimulatedWorld.FirstLineage.ClusterId, 1, world.Replicas, [.. nodes], voters[^1], [.. voters[..^1]],
            Level: Features.BaseLevel, RequiredLevel: Features.BaseLevel)
        {
            Readers = [.. world.FirstReaders.Select(static node => new Reader(node, Reader.AllDatabases))],
        };
        var placement = new MetaPlacement(world, world.Shards, first, []);
        foreach (var node in world.Nodes)
            (node.Placement, node.Topology) = (placement, first);
        return placement;
    }

    public static ImmutableArray<Guid> NodesOf(ImmutableArray<Member> members) => [.. members.Select(static member => member.Node)];

    public MetaPlacement Recovered(ShardGroup[] recovered, TopologyContent content) => new(world, recovered, content, proposed);

    /// <summary>The third voter may have the last good copy of damaged files, so a run never combines the two.</summary>
    public bool MayLeaveTwoVoters(ShardGroup shard) => proposed.Append(first).Any(content => content.PlacementOf(shard.Id).Length < 3);

    /// <summary>An operator drains the node and cancels that after a while.</summary>
    public void Drain(SimulatedNode node)
    {
        world.Coverage.NodesDrained++;
        world.Trace(node, $"is drained");
        _drainedUntil[node.Index] = world.Loop.Now + world.Random.Between(1_000_000, 8_000_000);
    }

    /// <summary>An operator makes a reader a voter, or a voter a reader.</summary>
    public void ChangeRole(SimulatedNode node) => _changingRole = node.Id;

    public void Tick(SimulatedReplica meta)
    {
        meta.Process.Gossip.Tick();
        if (meta.Core is not { } core)
            return;
        var record = meta.Local.Store.CommittedTopology;
        var current = record is { } newest ? proposed[BitConverter.ToInt32(newest.Payload.Span)] : first;
        meta.Node.Learn(current);
        if (!core.IsLeading || !world.Faults.IsActive || (current.Lineage == first.Lineage ? Plan(meta, current) : first) is not { } next)
            return;
        if (shards.Any(shard =>
            next.PlacementOf(shard.Id).Length < 3 && world.Faults.IsDamaged(shard)))
            return;
        proposed.Add(next);
        meta.Ask(new ProposeTopology(record?.Lsn ?? Lsn.None, BitConverter.GetBytes(proposed.Count - 1), next));
    }

    /// <summary>Checks that committed epochs increase by one.</summary>
    public void Committed(byte[] payload)
    {
        var content = proposed[BitConverter.ToInt32(payload)];
        world.Coverage.TopologiesCommitted++;

        // After a recovery the log may still commit older topologies, and then the recovered one.
        if (_committed is null && (content.Lineage != first.Lineage || ReferenceEquals(content, first)))
            return;
        long before = (_committed ?? first).Epoch;
        if (content.Lineage != first.Lineage || content.Epoch != before + 1)
            world.Fail($"the meta shard commits the topology of epoch {content.Epoch} after that of epoch {before}");
        _committed = content;
        world.Coverage.TopologiesApart += world.Placement == this ? 0 : 1;
    }

    private TopologyContent? Plan(SimulatedReplica meta, TopologyContent current)
    {
        if (TakeRoleChange(current) is { } changed)
            return changed;
        var planned = shards.OrderBy(static shard => shard.Id).Select(shard =>
        {
            var leader = shard.Leader;
            var members = leader?.Core!.Configuration ?? shard.CommittedConfiguration;
            var learners = current.Unsettled(shard.Id, NodesOf(members.Learners));
            return new PlannedShard(shard.Id, current.PlacementOf(shard.Id), NodesOf(members.Voters), learners, leader?.Node.Id);
        }).ToList();
        var nodes = current.Nodes.Where(node => !current.IsReader(node.Id))
            .Select(node => new PlannedNode(node.Id, node.Region, StandingOf(world.NodeOf(node.Id))));
        var moves = PlacementPlanner.Plan(new PlannerInput([.. nodes], [.. planned], world.Replicas, MovesPerNode));
        if (moves.IsEmpty && planned.TrueForAll(static shard => shard.IsSettled) && current.WithoutPromoted() is { } settled)
            return settled;
        world.Coverage.PlacementMoves += moves.Length;
        var marked = meta.Process.Gossip.Mark(current);
        world.Coverage.MembersMarked += marked.Epoch - current.Epoch;
        return moves.IsEmpty && ReferenceEquals(marked, current) ? null : moves.Aggregate(marked with { Epoch = current.Epoch + 1 }, Apply);
    }

    private TopologyContent? TakeRoleChange(TopologyContent current)
    {
        (Guid? wished, _changingRole) = (_changingRole, null);
        if (wished is not { } node || current.Find(node) is null)
            return null;
        bool isReader = current.IsReader(node);
        if (!isReader && current.Nodes.Count(other => !current.IsReader(other.Id)) <= world.Replicas)
            return null;
        world.Trace(world.NodeOf(node), $"is to be a {(isReader ? "voter" : "reader")}");
        world.Coverage.RolesChanged++;
        return current.WithRole(node, isReader ? 0 : Reader.AllDatabases);
    }

    private static TopologyContent Apply(TopologyContent content, Relocation move) => move.Shard == ShardId.Meta
        ? content with { MetaVoters = move.Desired }
        : content with { Placements = content.Placements.SetItem(move.Shard, move.Desired) };

    private NodeAvailability StandingOf(SimulatedNode node) =>
        node.Placement != this ? NodeAvailability.Gone
        : _drainedUntil[node.Index] > world.Loop.Now ? NodeAvailability.Draining
        : node.IsUp ? NodeAvailability.Serving
        : world.Loop.Now - node.DownSince < ReplaceAfterMicros ? NodeAvailability.Away
        : NodeAvailability.Gone;
}
