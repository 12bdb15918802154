using System.Collections.Immutable;
using Cluster.Shards.Topology.Placement;
using Cluster.Shards.Topology.Reports;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Placement;

/// <summary>What the leader of the meta shard makes of the nodes' reports. Time is in seconds here.</summary>
public sealed class PlacementSweepTests
{
    private readonly Guid[] _ids = [.. Enumerable.Range(1, 4).Select(i => new Guid(i, 0, 0, new byte[8]))];
    private readonly ShardMembersMap _members = new();
    private readonly PlacementSweep _sweep =
        new(new MembershipSettings { DownAfter = TimeSpan.FromSeconds(5), ReplaceAfter = TimeSpan.FromSeconds(60) });
    private TopologyContent _content;
    private double _now = 1_000;
    private double _clockError;
    private int _deaf = -1;

    /// <summary>What each node reports as its room for keys. Each shard's keys take 100 MiB.</summary>
    private long[]? _roomMebibytes;

    public PlacementSweepTests()
    {
        _content = TopologyContent.Initial(
            Guid.NewGuid(), 3, 3, _ids.Select((id, i) => new NodeEntry(id, $"n{i}", $"akka.tcp://c@h:{i + 1}", "", "", "")));
        _members.SetCount(3);
    }

    [Fact]
    public void Nodes_that_report_change_nothing() => Assert.Equal(1, After(seconds: 30, silent: []).Epoch);

    [Fact]
    public void An_unreachable_node_is_marked_once_and_keeps_its_replicas_until_the_timeout()
    {
        var before = _content;
        After(20, []);
        After(20, [3]);
        Assert.NotEqual(0, _content.MarkOf(_ids[3]).AwaySince);
        Assert.Equal(2, _content.Epoch);
        Assert.Equal(before.Placements, _content.Placements);
        After(60, [3]);
        Assert.All(_content.Placements, placement => Assert.DoesNotContain(_ids[3], placement));
        Assert.All(_content.Placements, placement => Assert.Equal(3, placement.Length));
        // The initial voters are preserved.
        for (int shard = 0; shard < 3; shard++) Assert.Equal(before.Placements[shard], _content.BirthOf(shard));
    }

    [Theory]
    [InlineData(true, 4, 1)]
    [InlineData(true, 3, 3)]
    [InlineData(false, 4, 3)]
    public void Leaders_are_together_only_if_clients_see_one_Redis_and_each_node_has_all(bool isStandalone, int replicas, int leaders)
    {
        _content = TopologyContent.Initial(_content.ClusterId, 3, replicas, _content.Nodes) with { IsStandalone = isStandalone };
        Assert.Equal(leaders, After(20, []).Placements.DistinctBy(nodes => nodes[0]).Count());
        Assert.Equal(_ids[0], _content.Placements[0][0]);
        Assert.Equal(_content.Epoch, After(20, []).Epoch);
    }

    [Fact]
    public void Leaders_that_are_together_follow_the_first_shard_through_a_failover_and_back()
    {
        _content = TopologyContent.Initial(_content.ClusterId, 3, 4, _content.Nodes) with { IsStandalone = true };
        After(20, []);
        Assert.Equal([_ids[0], _ids[1], _ids[1]], After(30, [0]).Placements.Select(nodes => nodes[0]));
        Assert.All(After(40, []).Placements, nodes => Assert.Equal(_ids[0], nodes[0]));
    }

    [Theory]
    [InlineData(900)]
    [InlineData(-900)]
    public void A_mark_made_by_another_clock_neither_hastens_nor_delays_the_replacement(int error)
    {
        After(20, []);
        After(10, [3]);
        _sweep.Rest();
        _clockError = error;
        Assert.Contains(After(40, [3]).Placements, placement => placement.Contains(_ids[3]));
        Assert.DoesNotContain(After(40, [3]).Placements, placement => placement.Contains(_ids[3]));
    }

    [Fact]
    public void A_node_that_hears_no_other_is_replaced_although_its_reports_arrive()
    {
        Assert.Contains(After(20, []).Placements, placement => placement.Contains(_ids[3]));
        _deaf = 3;
        Assert.DoesNotContain(After(80, []).Placements, placement => placement.Contains(_ids[3]));
    }

    [Fact]
    public void A_node_that_returns_in_time_keeps_everything()
    {
        After(20, []);
        After(30, [2]);
        After(5, []);
        Assert.Equal(0, _content.MarkOf(_ids[2]).AwaySince);
        Assert.Equal(
            TopologyContent.Initial(_content.ClusterId, 3, 3, _content.Nodes).Placements.SelectMany(p => p),
            _content.Placements.SelectMany(p => p));
    }

    [Fact]
    public void A_node_that_is_given_up_just_after_its_last_report_is_replaced_and_serves_again_only_once_it_reports()
    {
        After(20, []);
        _content = _content.WithMark(new NodeMark(_ids[3], NodeDuty.GivenUp, 0))!;
        Assert.DoesNotContain(After(10, [3]).Placements, placement => placement.Contains(_ids[3]));
        Assert.Equal(NodeDuty.GivenUp, _content.MarkOf(_ids[3]).Duty);
        Assert.Equal(NodeDuty.Serving, After(1, []).MarkOf(_ids[3]).Duty);
    }

    [Fact]
    public void A_newly_elected_leader_marks_no_node_unreachable()
    {
        _sweep.Rest();
        Assert.Null(_sweep.Next(_content, _members, Micros(_now), Micros(_now)));
        Assert.Null(_sweep.Next(_content, _members, Micros(_now + 4), Micros(_now + 4)));
    }

    [Fact]
    public void A_shard_that_an_operator_has_placed_stays_until_it_has_to_leave_a_node()
    {
        var one = _content.Placements[0][0];
        var order = new AdminRequest(1, AdminOperation.RemoveVoter, one, 0);
        (_, var changed) = AdminRules.Apply(_content, order, _ => true, _members);
        _content = changed!;
        After(20, []);
        Assert.Equal(2, _content.Placements[0].Length);
        _content = _content.WithMark(new NodeMark(_content.Placements[0][0], NodeDuty.Draining, 0))!;
        After(20, []);
        Assert.Equal(3, _content.Placements[0].Length);
        Assert.False(_content.IsPinned(0));
    }

    [Fact]
    public void The_balance_gives_a_node_only_replicas_that_it_has_memory_for()
    {
        _content = _content with { Placements = [.. Enumerable.Repeat<ImmutableArray<Guid>>([.. _ids[..3]], 3)] };
        _roomMebibytes = [500, 500, 500, 99];
        Assert.DoesNotContain(After(20, []).Placements, placement => placement.Contains(_ids[3]));
        _roomMebibytes[3] = 150;
        Assert.Single(After(1, []).Placements, placement => placement.Contains(_ids[3]));
    }

    [Theory, InlineData(500, 2), InlineData(0, 3)]
    public void A_lost_replica_goes_to_a_node_with_memory_for_it_or_else_to_the_emptiest(long roomOfThird, int chosen)
    {
        _content = _content with { Replicas = 2, Placements = [[_ids[0], _ids[1]], [_ids[0], _ids[2]], [_ids[2], _ids[0]]] };
        _content = _content.WithMark(new NodeMark(_ids[1], NodeDuty.GivenUp, 0))!;
        _roomMebibytes = [0, 0, roomOfThird, 0];
        Assert.Equal(new[] { _ids[0], _ids[chosen] }.Order(), After(20, [1]).Placements[0].Order());
    }

    /// <summary>Every reachable node reports once per second, with the shards at their desired placement.</summary>
    private TopologyContent After(int seconds, int[] silent)
    {
        for (int i = 0; i < seconds; i++, _now++)
        {
            for (int node = 0; node < _ids.Length; node++)
            {
                if (silent.Contains(node)) continue;
                var led = Enumerable.Range(ShardId.Meta, 4).Where(shard => LeaderOf(shard, silent) == node)
                    .Select(shard => new LedShard(shard, 1 + i, true, _content.PlacementOf(shard), [])).ToImmutableArray();
                ImmutableArray<Guid> unheard = node == _deaf ? [.. _ids.Where(id => id != _ids[_deaf])] : [];
                ImmutableArray<long> sizes = [.. Enumerable.Range(0, 3).SelectMany(shard => (long[])[shard, 1, 0, 1, 100 << 20])];
                var memory = _roomMebibytes is null ? null : new MemoryReport(0, _roomMebibytes[node] << 20, 0, 0, sizes);
                var report = new NodeReport(_ids[node], 1, _content.Epoch, 0, (long)_now, led, Unheard: unheard, Memory: memory);
                if (_members.Admit(report, _content, Micros(_now))) _members.Take(report, Micros(_now), (_, _) => { });
            }

            _content = _sweep.Next(_content, _members, Micros(_now), Micros(_now + _clockError)) is { } next
                ? next with { Epoch = _content.Epoch + 1 }
                : _content;
        }

        return _content;
    }

    private int LeaderOf(int shard, int[] silent) =>
        Array.IndexOf(_ids, _content.PlacementOf(shard).First(id => !silent.Append(_deaf).Contains(Array.IndexOf(_ids, id))));

    private static long Micros(double seconds) => (long)(seconds * 1e6);
}
