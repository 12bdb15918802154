using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Wire;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Shards.Tests.Topology;

public sealed class LevelRaiseTests
{
    private static readonly FeatureRange Old = new(1, 10);
    private static readonly FeatureRange New = new(10, 11);
    private static readonly NodeEntry[] Nodes = [.. Enumerable.Range(1,
        3).Select(i => new NodeEntry(new Guid(i, 0, 0, new byte[8]), $"node-{i}", $"akka.tcp://c@h:{i}", "", "", ""))];
    private static readonly TopologyContent Content = TopologyContent.Initial(Guid.NewGuid(), 2, 3, Nodes);

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public void A_topology_from_before_levels_is_read_as_level_1(byte format)
    {
        var content = Content with { Level = 1, RequiredLevel = 1, RecoveryGeneration = format == 1 ? 0 : 5 };
        if (format == 3) content = content.WithMark(new NodeMark(Nodes[0].Id, NodeDuty.Draining, 0))!;

        // Format 4 adds 9 bytes after the 24 of the recovery, which format 1 lacks too.
        byte[] newer = content.Encode();
        int levelsAt = Content.Encode().Length - 9;
        byte[] older = [format, .. newer[1..(format == 1 ? levelsAt - 24 : levelsAt)], .. newer[(levelsAt + 9)..]];
        Assert.Equal(4, newer[0]);
        Assert.Equal(newer, TopologyContent.Decode(older).Encode());
    }

    [Fact]
    public void A_topology_that_requires_less_than_its_level_is_rejected() =>
        Assert.Throws<WireFormatException>(() => TopologyContent.Decode((Content with { Level = 11, RequiredLevel = 10 }).Encode()));

    [Fact]
    public void A_level_is_used_only_after_every_node_has_stored_the_requirement()
    {
        int[] stored = [10, 10, 10];
        var (error, required) = LevelRules.Begin(Content, Levels);
        Assert.Equal(("", 10, 11), (error, required!.Level, required.RequiredLevel));
        stored = [11, 11, 10];
        Assert.Null(LevelRules.Finish(required, Levels));
        Assert.Contains("waiting for node-3 to store it", LevelRules.Begin(required, Levels).Error);
        stored = [11, 11, 11];
        var raised = LevelRules.Finish(required, Levels)!;
        Assert.Equal((11, 11), (raised.Level, raised.RequiredLevel));
        Assert.Equal(("", null), LevelRules.Begin(raised, Levels));
        Assert.Null(LevelRules.Finish(raised, Levels));

        NodeLevels? Levels(Guid node) => new NodeLevels(New, stored[Array.FindIndex(Nodes, n => n.Id == node)]);
    }

    [Fact]
    public void A_raise_is_rejected_while_a_node_is_older_or_unreachable()
    {
        Assert.Contains(
            "node-2 runs an older build", LevelRules.Begin(Content, node => new NodeLevels(node == Nodes[1].Id ? Old : New, 10)).Error);
        Assert.Contains(
            "node-2 is unreachable", LevelRules.Begin(Content, node => node == Nodes[1].Id ? null : new NodeLevels(New, 10)).Error);
        Assert.Equal(("", null), LevelRules.Begin(Content, _ => new NodeLevels(Old, 10)));
    }

    [Fact]
    public void A_later_epoch_does_not_lower_the_required_level()
    {
        var own = Content with { Epoch = 7, Level = 11, RequiredLevel = 11 };
        Assert.False((Content with { Epoch = 8 }).IsNewerThan(own));
        Assert.True(own.IsNewerThan(Content with { Epoch = 7 }));
    }

    [Fact]
    public void A_node_refuses_a_folder_whose_level_it_does_not_support()
    {
        var state = new BootstrapState(null, [], Content with { RequiredLevel = 11 });
        Assert.Null(state.Refusal("data", Content.ClusterId, New));
        Assert.Contains(
            "start this node with a build that supports level 11 (see `cluster version`)", state.Refusal("data", Content.ClusterId, Old));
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
