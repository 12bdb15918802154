using Cluster.Actors.Membership;
using Cluster.Actors.Topology;
using Cluster.Actors.Wire;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Shards.Tests.Topology;

public sealed class LevelRaiseTests
{
    private static readonly FeatureRange Old = new(1, 1);
    private static readonly FeatureRange New = new(1, 2);
    private static readonly NodeEntry[] Nodes = [.. Enumerable.Range(1,
        3).Select(i => new NodeEntry(new Guid(i, 0, 0, new byte[8]), $"node-{i}", $"akka.tcp://c@h:{i}", "", "", ""))];
    private static readonly TopologyContent Content = TopologyContent.Initial(Guid.NewGuid(), 2, 3, Nodes);

    [Fact]
    public void A_topology_is_written_in_the_oldest_format_that_can_represent_it()
    {
        var marked = Content.WithMark(new NodeMark(Nodes[0].Id, NodeDuty.Draining, 0))!;
        Assert.Equal(1, Content.Encode()[0]);
        Assert.Equal(3, marked.Encode()[0]);
        foreach (var content in new[] { Content, marked })
        {
            var raised = content with { Level = 2, RequiredLevel = 3 };
            Assert.Equal(4, raised.Encode()[0]);
            var read = TopologyContent.Decode(raised.Encode());
            Assert.Equal((2, 3, content.Life is null), (read.Level, read.RequiredLevel, read.Life is null));
            Assert.Equal(raised.Encode(), read.Encode());
        }

        Assert.Throws<WireFormatException>(() => TopologyContent.Decode((Content with { Level = 3, RequiredLevel = 2 }).Encode()));
    }

    [Fact]
    public void A_level_is_used_only_after_every_node_has_stored_the_requirement()
    {
        int[] stored = [1, 1, 1];
        var (error, required) = LevelRules.Begin(Content, Levels);
        Assert.Equal(("", 1, 2), (error, required!.Level, required.RequiredLevel));
        stored = [2, 2, 1];
        Assert.Null(LevelRules.Finish(required, Levels));
        Assert.Contains("waiting for node-3 to store it", LevelRules.Begin(required, Levels).Error);
        stored = [2, 2, 2];
        var raised = LevelRules.Finish(required, Levels)!;
        Assert.Equal((2, 2), (raised.Level, raised.RequiredLevel));
        Assert.Equal(("", null), LevelRules.Begin(raised, Levels));
        Assert.Null(LevelRules.Finish(raised, Levels));

        NodeLevels? Levels(Guid node) => new NodeLevels(New, stored[Array.FindIndex(Nodes, n => n.Id == node)]);
    }

    [Fact]
    public void A_raise_is_rejected_while_a_node_is_older_or_unreachable()
    {
        Assert.Contains(
            "node-2 runs an older build", LevelRules.Begin(Content, node => new NodeLevels(node == Nodes[1].Id ? Old : New, 1)).Error);
        Assert.Contains(
            "node-2 is unreachable", LevelRules.Begin(Content, node => node == Nodes[1].Id ? null : new NodeLevels(New, 1)).Error);
        Assert.Equal(("", null), LevelRules.Begin(Content, _ => new NodeLevels(Old, 1)));
    }

    [Fact]
    public void A_topology_stripped_of_its_levels_by_an_older_build_does_not_lower_them()
    {
        var own = Content with { Epoch = 7, Level = 2, RequiredLevel = 2 };
        Assert.False((Content with { Epoch = 8 }).IsNewerThan(own));
        Assert.True(own.IsNewerThan(Content with { Epoch = 7 }));
    }

    [Fact]
    public void A_node_refuses_a_folder_whose_level_it_does_not_support()
    {
        var state = new BootstrapState(null, [], Content with { RequiredLevel = 2 });
        Assert.Null(state.Refusal("data", Content.ClusterId, New));
        Assert.Contains(
            "start this node with a build that supports level 2 (see `cluster version`)", state.Refusal("data", Content.ClusterId, Old));
        Assert.Contains("`cluster level raise`", state.Refusal("data", Content.ClusterId, new FeatureRange(3, 4)));
    }

    /// <summary>M9 and M10 hold after every step, under any loss, failover or restart. The raise completes once the faults end.</summary>
    [Fact]
    public void No_node_receives_a_level_above_its_stored_one_despite_failovers_and_build_changes()
    {
        int raises = 0;
        int refusals = 0;
        for (int seed = 1; seed <= Loops.Of(200); seed++)
        {
            var life = new LevelRaiseModel(seed);
            for (int step = 0; step < 300; step++) life.Step();
            life.Settle();
            raises += life.Raises;
            refusals += life.Refusals;
        }

        if (Loops.AreFull) Assert.True(raises > 200 && refusals > 50, $"{raises} raises, {refusals} refusals");
    }
}
