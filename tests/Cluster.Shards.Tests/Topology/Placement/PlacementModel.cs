using System.Collections.Immutable;
using Cluster.Shards.Topology.Placement;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Placement;

/// <summary>
/// Nodes and shards without disk and network: the planner's moves are recorded, each shard's leader takes the steps, learners catch up when
/// the model says so. Every step is checked.
/// </summary>
internal sealed class PlacementModel(int shards, int replicas, int movesPerNode, int seed)
{
    private readonly Random _random = new(seed);
    private readonly List<PlannedNode> _nodes = [];
    private readonly List<ModelShard> _shards = [];

    private sealed class ModelShard
    {
        public required int Shard { get; init; }

        public ImmutableArray<Guid> Desired { get; set; }

        public required Configuration Members { get; set; }

        public Guid? Leader { get; set; }
    }

    public IReadOnlyList<PlannedNode> Nodes => _nodes;

    /// <summary>The number of replicas created since the start.</summary>
    public int Copies { get; private set; }

    /// <summary>A node joins; the first one brings the shards.</summary>
    public void Join(string region = "")
    {
        var id = new Guid(_nodes.Count + 1, 0, 0, new byte[8]);
        _nodes.Add(new PlannedNode(id, region, NodeAvailability.Serving));
        if (_nodes.Count > 1) return;
        for (int shard = ShardId.Meta; shard < shards; shard++)
            _shards.Add(new ModelShard
            {
                Shard = shard,
                Desired = [id],
                Members = new Configuration(Lsn.None, [new Member(id, 1)], []),
                Leader = id
            });
    }

    public void Set(int node, NodeAvailability standing)
    {
        _nodes[node] = _nodes[node] with { Standing = standing };
        foreach (var shard in _shards) Elect(shard);
    }

    /// <summary>One sweep of the planner and one step of each shard; false if nothing is left to do.</summary>
    public bool Round(bool everybodyCatchesUp)
    {
        var input = Input();
        var moves = PlacementPlanner.Plan(input);
        Assert.Equal(moves.Select(Text), PlacementPlanner.Plan(input).Select(Text));
        Record(moves);
        bool isBusy = !moves.IsEmpty;
        foreach (var shard in _shards) isBusy |= Step(shard, everybodyCatchesUp);
        return isBusy;
    }

    public int LoadOf(int node) => _shards.Count(s => s.Shard != ShardId.Meta && s.Members.IsVoter(_nodes[node].Id));

    public int LeadsOf(int node) => _shards.Count(s => s.Shard != ShardId.Meta && s.Desired[0] == _nodes[node].Id);

    public bool Holds(int node) => _shards.Exists(s => s.Members.TryFind(_nodes[node].Id, out _) || s.Desired.Contains(_nodes[node].Id));

    public IEnumerable<IReadOnlyList<string>> RegionsOfShards() =>
        _shards.Select(s => s.Members.Voters.Select(v => _nodes.Find(n => n.Id == v.Node).Region).ToArray());

    public IEnumerable<(int Shard, int Voters)> VotersOfShards() => _shards.Select(s => (s.Shard, s.Members.Voters.Length));

    private PlannerInput Input() => new(
        [.. _nodes],
        [.. _shards.Select(s =>
            new PlannedShard(
                s.Shard, s.Desired, [.. s.Members.Voters.Select(v => v.Node)], [.. s.Members.Learners.Select(v => v.Node)], s.Leader))],
        replicas,
        movesPerNode);

    private void Record(ImmutableArray<Relocation> moves)
    {
        var received = new Dictionary<Guid, int>();
        foreach (var move in moves)
        {
            var shard = _shards.Find(s => s.Shard == move.Shard)!;
            var newcomers = move.Desired.Except(shard.Desired).ToArray();
            var leavers = shard.Desired.Except(move.Desired).ToArray();
            Assert.True(newcomers.Length <= 1 && leavers.Length <= 1, $"shard {move.Shard}: more than one replica at once");
            Assert.NotNull(shard.Leader);
            Assert.Distinct(move.Desired);
            if (newcomers.Length + leavers.Length > 0 && !IsSettled(shard))
                Assert.True(leavers.Length == 1 && !shard.Members.IsVoter(leavers[0])
                    && StandingOf(leavers[0]) is NodeAvailability.Gone or NodeAvailability.Draining,
                    $"shard {move.Shard}: a second change while one is open");
            foreach (var node in newcomers)
            {
                Assert.Equal(NodeAvailability.Serving, StandingOf(node));
                received[node] = received.GetValueOrDefault(node) + 1;
            }

            shard.Desired = move.Desired;
        }

        foreach (var (node, count) in received) Assert.True(count <= movesPerNode, $"{count} replicas at once to {node}");
    }

    private bool Step(ModelShard shard, bool catchesUp)
    {
        if (shard.Leader is not { } leader) return false;
        int before = LiveVoters(shard);
        var members = shard.Members;
        foreach (var learner in members.Learners[..members.Promoting])
        {
            if (StandingOf(learner.Node) is NodeAvailability.Away or NodeAvailability.Gone || !(catchesUp || _random.Next(3) == 0))
                continue;
            shard.Members = members.WithVoter(learner.Node);
            return true;
        }

        var step = PlacementStep.Next(shard.Desired, members, leader);
        switch (step.Kind)
        {
            case PlacementStepKind.Add:
                Copies++;
                shard.Members = members.WithLearner(step.Node, promote: true);
                break;
            case PlacementStepKind.Remove:
                shard.Members = members.Without(step.Node);
                int wanted = shard.Desired.Count(n => StandingOf(n) is NodeAvailability.Serving or NodeAvailability.Draining);
                Assert.True(
                    LiveVoters(shard) >= Math.Min(before, wanted),
                    $"shard {shard.Shard} has fewer live voters than before, and than it is to have");
                break;
            case PlacementStepKind.TransferLeadership:
                Assert.True(members.IsVoter(step.Node));
                if (StandingOf(step.Node) is not (NodeAvailability.Away or NodeAvailability.Gone)) shard.Leader = step.Node;
                else return false;
                break;
            default:
                return members.Learners.Length > 0 && !catchesUp;
        }

        Elect(shard);
        return true;
    }

    /// <summary>The first live voter leads, if a majority lives.</summary>
    private void Elect(ModelShard shard)
    {
        if (LiveVoters(shard) < shard.Members.Majority) shard.Leader = null;
        else if (shard.Leader is null || !IsLive(shard.Leader.Value)) shard.Leader = shard.Members.Voters.First(v => IsLive(v.Node)).Node;
    }

    private bool IsSettled(ModelShard shard) =>
        shard.Members.Learners.IsEmpty && shard.Members.Voters.Select(v => v.Node).ToHashSet().SetEquals(shard.Desired);

    private int LiveVoters(ModelShard shard) => shard.Members.Voters.Count(v => IsLive(v.Node));

    private bool IsLive(Guid node) => StandingOf(node) is NodeAvailability.Serving or NodeAvailability.Draining or NodeAvailability.Joining;

    private NodeAvailability StandingOf(Guid node) => _nodes.Find(n => n.Id == node).Standing;

    private static string Text(Relocation move) => $"{move.Shard} {move.Reason}: {string.Join(' ', move.Desired)}";
}
