using Cluster.Actors.Tests.Wire;
using Cluster.Shards.Topology.Reports;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Reports;

/// <summary>Three nodes that exchange a report in each step of half a second.</summary>
public class LeaderPenaltiesTests
{
    private const long StepMicros = 500_000;

    private readonly Guid[] _ids = [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()];
    private readonly TopologyContent _content;
    private readonly ShardMembersMap[] _members = [new(), new(), new()];
    private readonly LeaderPenalties[] _nodes;
    private readonly HashSet<(int From, int To)> _cut = [];
    private readonly bool[] _counts = new bool[3];
    private int _refused = -1, _older = -1, _ahead = -1;
    private long _now;

    public LeaderPenaltiesTests()
    {
        _content = TopologyContent.Initial(
            Guid.NewGuid(), 4, 3, [.. _ids.Select(id => ControlSamples.Node with { Id = id, Name = $"{id}" })]);
        _nodes = [.. _ids.Select((id, i) => new LeaderPenalties(id, _members[i]))];
        Run(steps: 3);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Both_ends_of_a_cut_link_have_a_penalty_until_it_heals(bool bothWays)
    {
        _cut.Add((1, 2));
        if (bothWays) _cut.Add((2, 1));
        Run(steps: 13);
        Assert.Equal([0, 2, 2], PenaltiesSeenBy(0));
        Assert.Equal([_ids[2]], _nodes[1].Cut.ToArray());

        _cut.Clear();
        Run(steps: 5);
        Assert.All(_nodes, node => Assert.Empty(node.All));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(1, false)]
    [InlineData(2, false)]
    public void A_cut_link_keeps_its_penalties_while_one_node_has_a_newer_topology(int ahead, bool bothWays)
    {
        _cut.Add((1, 2));
        if (bothWays) _cut.Add((2, 1));
        Run(steps: 13);
        _ahead = ahead;
        for (int step = 0; step < 6; step++)
        {
            Run(steps: 1);
            Assert.Equal([0, 2, 2], _nodes.Select(node => node.Own));
        }
    }

    [Fact]
    public void A_node_with_another_topology_is_no_witness_of_a_new_cut()
    {
        _ahead = 0;
        _cut.UnionWith([(1, 2), (2, 1)]);
        Run(steps: 13);
        Assert.All(_nodes, node => Assert.Empty(node.All));
    }

    [Fact]
    public void A_node_that_dies_causes_no_penalty_although_one_survivor_notices_later()
    {
        _cut.UnionWith([(2, 0), (0, 2)]);
        Run(steps: 2);
        _cut.UnionWith([(2, 1), (1, 2)]);
        for (int step = 0; step < 20; step++)
        {
            Run(steps: 1);
            Assert.All(_nodes, node => Assert.Empty(node.All));
        }
    }

    [Fact]
    public void A_refused_certificate_counts_at_once_and_weighs_less_than_a_cut_link()
    {
        _refused = 2;
        Run(steps: 2);
        Assert.Equal([0, 0, 1], PenaltiesSeenBy(0));

        _cut.Add((1, 2));
        Run(steps: 13);
        Assert.Equal([0, 2, 3], PenaltiesSeenBy(0));
    }

    [Fact]
    public void A_node_that_returns_is_no_better_than_a_penalized_one_until_it_has_all_links()
    {
        _cut.UnionWith([(2, 0), (0, 2), (2, 1), (1, 2)]);
        _refused = 1;
        Run(steps: 13);
        _cut.ExceptWith([(2, 1), (1, 2)]);
        Run(steps: 3);
        Assert.Equal(0, _nodes[2].Own);
        Assert.Equal([2, 1, 2], PenaltiesSeenBy(1));
    }

    [Fact]
    public void A_node_that_hears_no_other_counts_as_dead_and_causes_no_penalty()
    {
        _cut.UnionWith([(0, 2), (1, 2)]);
        Run(steps: 13);
        Assert.Equal([true, true, false], _counts);
        Assert.All(_nodes, node => Assert.Empty(node.All));

        _cut.Clear();
        Run(steps: 2);
        Assert.Equal([true, true, true], _counts);
    }

    [Fact]
    public void An_older_build_is_no_witness_that_a_dead_node_runs()
    {
        _older = 1;
        _cut.UnionWith([(2, 0), (0, 2), (2, 1), (1, 2)]);
        Run(steps: 20);
        Assert.Empty(_nodes[0].All);
    }

    [Fact]
    public void An_older_build_is_no_better_than_a_node_with_a_penalty()
    {
        (_older, _refused) = (1, 2);
        Run(steps: 2);
        Assert.Equal([0, 1, 1], PenaltiesSeenBy(2));
    }

    [Fact]
    public void Unchanged_penalties_stay_the_same_instance()
    {
        _refused = 2;
        Run(steps: 2);
        var before = _nodes[0].All;
        Run(steps: 2);
        Assert.Same(before, _nodes[0].All);
    }

    private int[] PenaltiesSeenBy(int node) => [.. _ids.Select(id => _nodes[node].All.GetValueOrDefault(id))];

    private TopologyContent ContentOf(int node) => node == _ahead ? _content with { Epoch = _content.Epoch + 1 } : _content;

    private void Run(int steps)
    {
        for (int step = 0; step < steps; step++, _now += StepMicros)
        {
            for (int to = 0; to < _ids.Length; to++)
                _nodes[to].Review(ContentOf(to), to == _refused, _now);
            for (int from = 0; from < _ids.Length; from++)
            {
                long epoch = ContentOf(from).Epoch;
                var report = from == _older
                    ? new NodeReport(_ids[from], 1, epoch, 0, 1, [])
                    : new NodeReport(_ids[from], 1, epoch, 0, 1, [], Penalty: _nodes[from].Own, Unheard: _nodes[from].Unheard);
                for (int to = 0; to < _ids.Length; to++)
                    if (to != from && !_cut.Contains((from, to))) _counts[from] = _members[to].Admit(report, _content, _now);
            }
        }
    }
}
