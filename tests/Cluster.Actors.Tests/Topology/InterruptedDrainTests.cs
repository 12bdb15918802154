using System.Collections.Immutable;
using Cluster.Actors.Shards;
using Cluster.Actors.Shards.Core;
using Cluster.Actors.Topology;
using Cluster.Actors.Topology.Placement;
using Cluster.Storage;
using Xunit;

namespace Cluster.Actors.Tests.Topology;

/// <summary>What FORGET and the placement view conclude from reports, against the configurations that the shards really have.</summary>
public sealed class InterruptedDrainTests
{
    private const int ShardCount = 4;

    private static readonly Guid[] Ids = [.. Enumerable.Range(1, 4).Select(i => new Guid(i, 0, 0, new byte[8]))];
    private static readonly Guid Drained = Ids[2];

    private readonly Dictionary<int, Configuration> _shards = [];
    private TopologyContent _content = null!;

    /// <summary>After each step of a drain the cluster restarts, and any subset of the nodes has reported.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_node_counts_as_empty_only_when_no_shard_has_it_wherever_its_drain_is_interrupted(int replicas)
    {
        BeginDrain(replicas);
        do
        {
            bool holds = _shards.Values.Any(shard => shard.TryFind(Drained, out _));
            for (int subset = 0; holds && subset < 1 << Ids.Length; subset++)
            {
                Guid[] heard = [.. Ids.Where((_, i) => (subset & (1 << i)) != 0)];
                var members = ReportsOf(heard, _content.Epoch);
                Assert.StartsWith("TRYAGAIN", Forget(members, heard).Error, StringComparison.Ordinal);
                Assert.NotEqual(0, PlacementView.Of(_content, members, heard.Contains).Nodes.Single(n => n.Node == Drained).Replicas);
            }
        }
        while (Step());

        Guid[] others = [.. Ids.Where(id => id != Drained)];
        var reports = ReportsOf(others, _content.Epoch);
        Assert.Equal(0, PlacementView.Of(_content, reports, others.Contains).Nodes.Single(n => n.Node == Drained).Replicas);
        _content = Forget(reports, others).Changed!;
        Assert.True(_content.HasLeft(Drained));
        Assert.Equal(("", null), Forget(ReportsOf([], 0), []));
    }

    [Fact]
    public void Forget_does_not_rely_on_a_leader_that_is_unreachable_has_an_old_topology_or_whose_report_was_lost()
    {
        BeginDrain(replicas: 1);
        while (Step())
        {
        }

        var members = ReportsOf(Ids, _content.Epoch);
        Assert.NotNull(Forget(members, Ids).Changed);
        Assert.Null(Forget(members, Ids[1..]).Changed);
        Assert.Null(Forget(ReportsOf(Ids, _content.Epoch - 1), Ids).Changed);
        Assert.False(members.Take(new NodeReport(Ids[0], 1, _content.Epoch, After: 7, Version: 7, []), 1, (_, _) => { }));
        Assert.Null(Forget(members, Ids).Changed);
    }

    [Fact]
    public void Reports_of_a_rebuilt_actor_system_replace_those_of_the_earlier_one()
    {
        BeginDrain(replicas: 1);
        var members = ReportsOf(Ids, _content.Epoch);
        Assert.Equal(Ids[0], members[0].Leader);
        var led = new LedShards(Ids[0], members.VersionOf(Ids[0]));
        var report = new NodeReport(Ids[0], 1, _content.Epoch, led.Version, led.Version, []);
        Assert.False(members.Take(report, 2, (_, _) => { }));
        Assert.True(members.Take(report with { After = 0 }, 2, (_, _) => { }));
        Assert.Null(members[0].Leader);
    }

    private void BeginDrain(int replicas)
    {
        var nodes = Ids.Select((id, i) => new NodeEntry(id, $"n{i}", $"akka.tcp://c@h:{i + 1}", "", "", ""));
        _content = TopologyContent.Initial(Guid.NewGuid(), ShardCount, replicas, nodes);
        _content = _content.WithMark(new NodeMark(Drained, NodeDuty.Draining, 0))!;
        for (int shard = ShardId.Meta; shard < ShardCount; shard++)
            _shards[shard] = new Configuration(Lsn.None, [.. _content.PlacementOf(shard).Select(id => new Member(id, 1))], []);
    }

    /// <summary>One change of a configuration or of the placement; false when the drain is over.</summary>
    private bool Step()
    {
        foreach (var (shard, members) in _shards)
        {
            var desired = _content.PlacementOf(shard);
            var step = PlacementStep.Next(desired, members, self: Guid.Empty);
            if (desired.Contains(Drained))
            {
                var moved = desired.Replace(Drained, Ids.Except(desired).First());
                _content = _content.WithMoves([new PlacementMove(shard, moved, MoveReason.Drain)])!;
            }
            else if (members.Promoting > 0) _shards[shard] = members.WithVoter(members.Learners[0].Node);
            else if (step.Kind == PlacementStepKind.Add) _shards[shard] = members.WithLearner(step.Node, promote: true);
            else if (step.Kind == PlacementStepKind.Remove) _shards[shard] = members.Without(step.Node);
            else continue;
            return true;
        }

        return false;
    }

    private ShardMembersMap ReportsOf(Guid[] nodes, long epoch)
    {
        var members = new ShardMembersMap();
        members.SetCount(ShardCount);
        foreach (var node in nodes)
        {
            var led = _shards.Where(shard => shard.Value.Voters[0].Node == node)
                .Select(shard => new LedShard(shard.Key, 1, true, NodesOf(shard.Value.Voters), NodesOf(shard.Value.Learners)));
            members.Take(new NodeReport(node, 1, epoch, After: 0, Version: 2, [.. led]), 1, (_, _) => { });
        }

        return members;
    }

    private static ImmutableArray<Guid> NodesOf(ImmutableArray<Member> members) => [.. members.Select(member => member.Node)];

    private (string Error, TopologyContent? Changed) Forget(ShardMembersMap members, Guid[] heard) =>
        AdminRules.Apply(_content, new AdminRequest(1, AdminOperation.Forget, Drained, 0), heard.Contains, members);
}
