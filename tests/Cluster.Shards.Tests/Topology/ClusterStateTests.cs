using Cluster.Actors.Wire;
using Cluster.Shards.Resharding;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Moves;
using Cluster.Shards.Topology.Reports;
using Xunit;

namespace Cluster.Shards.Tests.Topology;

/// <summary>What the topology holds for the whole cluster, and when a node may act on it.</summary>
public sealed class ClusterStateTests
{
    private readonly ShardMembersMap _members = new();

    [Fact]
    public void Format_8_is_stored_and_sent_whole_with_and_without_a_move()
    {
        var content = ClusterOf(1) with { IsStandalone = false, SnapshotOrderedAt = 77, RestoredFrom = IdOf(5) };
        Assert.Equal(File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "topology-v8.bin")), content.Encode());
        var field = FieldValue.Of(typeof(TopologyContent));
        foreach (var sent in new[] { content, Moving(content) with { SharedConfig = new("{}"), IsStandalone = null } })
        {
            Assert.Equal(sent.Encode(), TopologyContent.Decode(sent.Encode()).Encode());
            Assert.Equal(sent.Encode(), ((TopologyContent)field.Read(field.Write(sent))).Encode());
        }
    }

    [Fact]
    public void A_driver_leaves_its_reason_in_the_topology_for_the_next()
    {
        var batch = CommandBatch.Rent();
        MoveOrder.AddReason(batch, IdOf(1), 1, "no room");
        var content = MoveRules.Apply(Moving(ClusterOf(1)), AdminRequest.Of(batch, 1), _ => true, 0).Changed!;
        Assert.Equal((true, "no room"), (content.Map.IsMoving, content.Layout!.Cancellation));
    }

    [Theory]
    [InlineData("", "this cluster was restored to a time before move 1 took effect")]
    [InlineData("no room", "move 1 was cancelled: no room")]
    public void A_move_that_a_restore_has_left_out_is_not_called_cancelled(string reason, string text)
    {
        var map = Moving(ClusterOf(1)).Map.WithMoveCancelled();
        Assert.Equal(text, MoveProgress.Of(new ShardLayout(map, Cancellation: reason), map, new ShardDirectory(1)).ToString());
    }

    [Fact]
    public void Of_two_drains_that_keep_the_copies_only_one_gets_the_spare_node()
    {
        var first = Drain(ClusterOf(4), 1);
        Assert.Empty(first.Error);
        Assert.Contains("would lose a copy", Drain(first.Changed!, 2).Error);

        (string Error, TopologyContent? Changed) Drain(TopologyContent content, int node) =>
            AdminRules.Apply(content, new AdminRequest(1, AdminOperation.Drain, IdOf(node), AdminRules.KeepCopies), _ => true, _members);
    }

    [Fact]
    public void A_topology_is_current_once_the_meta_leader_has_no_newer_one()
    {
        var (content, freshness) = (ClusterOf(3), new TopologyFreshness(IdOf(1), _members));
        Assert.False(freshness.IsCurrent(content, 1));
        var report = new NodeReport(IdOf(2), 1, Epoch: 5, 0, 1, [new LedShard(ShardId.Meta, 1, true, content.MetaVoters, [])]);
        _members.Admit(report, content, 2);
        _members.Take(report, 2, (_, _) => { });
        Assert.False(freshness.IsCurrent(content, 3));
        Assert.True(freshness.IsCurrent(content with { Epoch = 5 }, 3));
    }

    [Fact]
    public void Without_a_meta_leader_a_topology_is_never_current() =>
        Assert.False(new TopologyFreshness(IdOf(1), _members).IsCurrent(ClusterOf(3), now: long.MaxValue / 2));

    private static Guid IdOf(int number) => new(number, 0, 0, new byte[8]);

    private static TopologyContent Moving(TopologyContent content) =>
        MoveRules.Begin(content, 1, new(MoveGoal.Count, 2), _ => true).Changed!;

    private static TopologyContent ClusterOf(int nodes) => TopologyContent.Initial(
        IdOf(9), 1, 3, Enumerable.Range(0, nodes).Select(i => new NodeEntry(IdOf(i + 1), $"n{i}", $"akka.tcp://c@h:{i + 1}", "", "", "")),
        level: 8);
}
