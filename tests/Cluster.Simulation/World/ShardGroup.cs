using Cluster.Shards.Status;
using Cluster.Simulation.Checks;
using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.World;

/// <summary>One shard across all nodes, with its checks. An unsafe recovery replaces it.</summary>
internal sealed class ShardGroup
{
    private readonly SimulatedWorld _world;

    public ShardGroup(SimulatedWorld world, int index, Configuration first, RecordTree records)
    {
        (_world, Index, FirstConfiguration, Records) = (world, index, first, records);
        Id = index == world.DataShards && world.Moves is null ? ShardId.Meta : index;
        Checker = new ShardChecker(world, this);
        Slots = new SlotChecker(world, this);
        Replicas = Array.ConvertAll(world.Nodes, node => new ReplicaChecker(world, this, node));
    }

    /// <summary>The position in the simulator's arrays. The meta shard comes last, in a run without moves.</summary>
    public int Index { get; }

    /// <summary>The product's shard number.</summary>
    public int Id { get; }

    public Configuration FirstConfiguration { get; }

    public RecordTree Records { get; }

    public ShardChecker Checker { get; }

    public SlotChecker Slots { get; }

    /// <summary>By node index.</summary>
    public ReplicaChecker[] Replicas { get; }

    public Configuration CommittedConfiguration => Checker.Committed.Last.Configuration;

    /// <summary>The running leader with the highest term.</summary>
    public SimulatedReplica? Leader
    {
        get
        {
            SimulatedReplica? newest = null;
            foreach (var node in _world.Nodes)
            {
                if (node.Find(this) is { Core.IsLeading: true } replica && (newest is null || replica.Core.Term > newest.Core!.Term))
                    newest = replica;
            }

            return newest;
        }
    }

    /// <summary>There is a leader, and every member has its whole log, durable and committed.</summary>
    public bool HasConverged =>
        Leader?.Core is { CanAppend: true } leader
        && leader.Configuration.Voters.Concat(leader.Configuration.Learners).All(member =>
            _world.NodeOf(member.Node).Find(this)?.Core is { } core
            && (core.Leader, core.Term, core.Commit, core.Flushed) == (leader.Leader, leader.Term, leader.Last, leader.Last));

    /// <summary>Progress: every reader is a member, and every member also tells its node that it serves and takes writes.</summary>
    public bool AllServe => HasConverged && Leader!.Core!.Configuration is var members
        && Leader.Node.ReadersOf(this).All(reader => members.TryFind(reader, out _))
        && members.Voters.Concat(members.Learners).All(member => _world.NodeOf(member.Node).Process!.CellOf(this)
            is { State: ShardState.Leading or ShardState.Replicating, IsStale: false, IsDiverged: false, IsDiskFull: false });

    public static string Text(Configuration configuration) =>
        $"voters {string.Join(' ', configuration.Voters.Select(Text))} learners {string.Join(' ', configuration.Learners.Select(Text))}";

    public override string ToString() => string.Concat(_world.Nodes.Select(node =>
        $"\n  shard {ShardId.TextOf(Id)} node {node.Index} " + (node.Find(this)?.Core is not { } core
            ? "not open"
            : $"{core.Role} incarnation {core.Incarnation} term {core.Term} leader {SimulatedWorld.NameOf(core.Leader)} "
                + $"last {core.Last} flushed {core.Flushed} commit {core.Commit} {Text(core.Configuration)}"
                + $" {node.Process!.CellOf(this).State}{(node.Process.CellOf(this).IsDiskFull ? ", disk full" : "")}")));

    private static string Text(Member member) => $"{SimulatedWorld.IndexOf(member.Node)}/{member.Incarnation}";
}
