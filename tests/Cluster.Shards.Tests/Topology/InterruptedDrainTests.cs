using System.Collections.Immutable;
using Cluster.Shards.Topology.Placement;
using Cluster.Shards.Topology.Reports;
using Cluster.Shards.Wire;
using Xunit;

namespace Cluster.Shards.Tests.Topology;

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

    /// <summary>Two voters with the old topology could elect one of them, and confirm its placement.</summary>
    [Fact]
    public void Forget_waits_until_a_majority_of_each_shard_has_the_topology_without_the_node()
    {
        BeginDrain(replicas: 3);
        long old = _content.Epoch;
        while (Step())
        {
        }

        var (leader, others) = (Ids[0], (Guid[])[Ids[1], Ids[3]]);
        foreach (int shard in _shards.Keys)
            _shards[shard] = new Configuration(Lsn.None, [.. others.Prepend(leader).Select(id => new Member(id, 1))], []);
        var members = Report(ReportsOf(others, old), [leader], _content.Epoch);
        members.Settled.Review(_content);
        Assert.StartsWith(PeerErrors.ReportsMissingPrefix, Forget(members, Ids).Error, StringComparison.Ordinal);

        Report(members, others[..1], _content.Epoch).Settled.Review(_content);
        Assert.NotNull(Forget(members, heard: []).Changed);
    }

    /// <summary>That leader is heard for the first steps of the drain, and the reports of later steps are lost.</summary>
    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public void The_last_report_of_a_lost_leader_never_shows_a_node_as_empty_that_a_shard_has(int replicas)
    {
        for (int lost = 0; lost < Ids.Length; lost++)
        {
            for (int heardSteps = 0; heardSteps < 20; heardSteps++)
            {
                BeginDrain(replicas);
                var members = ReportsOf(Ids, _content.Epoch);
                for (int step = 0; _shards.Values.Any(shard => shard.TryFind(Drained, out _)); step++, Step())
                {
                    Guid[] heard = [.. Ids.Where(id => id != Ids[lost] || step < heardSteps)];
                    Report(members, heard, _content.Epoch).Settled.Review(_content);
                    Assert.Null(Forget(members, heard).Changed);
                    Assert.NotEqual(0, ReplicasShown(members, heard));
                }
            }
        }
    }

    [Fact]
    public void A_leaderless_shard_holds_up_no_drain_of_another_node_also_after_a_restart_of_the_meta_leader()
    {
        var (members, heard) = DrainBesideLeaderlessShard();
        Assert.Equal((0, ""), (ReplicasShown(members, heard), Forget(members, heard).Error));

        var restarted = ReportsOf(heard, _content.Epoch);
        restarted.Settled.Review(_content);
        var report = new NodeReport(heard[0], 1, _content.Epoch, 0, 2, [])
        {
            Settled = members.Settled.Leaderless(_content, heard.Contains),
        };
        restarted.Settled.Take(_content, report with { Epoch = _content.Epoch - 1 });
        Assert.Equal(1, ReplicasShown(restarted, heard));
        Assert.StartsWith(PeerErrors.ReportsMissingPrefix, Forget(restarted, heard).Error, StringComparison.Ordinal);
        restarted.Settled.Take(_content, report);
        Assert.Equal((0, ""), (ReplicasShown(restarted, heard), Forget(restarted, heard).Error));
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_leaderless_shard_may_have_a_node_that_was_in_its_placement_meanwhile(bool isSeen)
    {
        var (members, heard) = DrainBesideLeaderlessShard();
        var placement = _content.PlacementOf(1);
        _content = _content.WithRelocations([new Relocation(1, placement.Add(Drained), RelocationReason.Grow)])!;
        if (isSeen) members.Settled.Review(_content);
        _content = _content.WithRelocations([new Relocation(1, placement, RelocationReason.Shrink)])!;
        Report(members, heard, _content.Epoch).Settled.Review(_content);

        Assert.StartsWith(PeerErrors.ReportsMissingPrefix, Forget(members, heard).Error, StringComparison.Ordinal);
        Assert.Equal(1, ReplicasShown(members, heard));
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

    /// <summary>The only replica of shard 1 is lost before the drain.</summary>
    private (ShardMembersMap Members, Guid[] Heard) DrainBesideLeaderlessShard()
    {
        BeginDrain(replicas: 1);
        var members = ReportsOf(Ids, _content.Epoch);
        Guid[] heard = [.. Ids.Except(_content.PlacementOf(1))];
        do Report(members, heard, _content.Epoch).Settled.Review(_content);
        while (Step());
        return (members, heard);
    }

    private int ReplicasShown(ShardMembersMap members, Guid[] heard) =>
        PlacementView.Of(_content, members, heard.Contains).Nodes.Single(n => n.Node == Drained).Replicas;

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
                _content = _content.WithRelocations([new Relocation(shard, moved, RelocationReason.Drain)])!;
            }
            else if (members.Promoting > 0) _shards[shard] = members.WithVoter(members.Learners[0].Node);
            else if (step.Kind == PlacementStepKind.Add) _shards[shard] = members.WithLearner(step.Node, promote: true);
            else if (step.Kind == PlacementStepKind.Remove) _shards[shard] = members.Without(step.Node);
            else continue;
            return true;
        }

        return false;
    }

    private ShardMembersMap ReportsOf(Guid[] nodes, long epoch) => Report(new ShardMembersMap(), nodes, epoch);

    private ShardMembersMap Report(ShardMembersMap members, Guid[] nodes, long epoch)
    {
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
