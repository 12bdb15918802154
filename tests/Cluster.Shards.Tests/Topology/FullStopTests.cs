using Cluster.Shards.Topology.Bootstrap;
using Xunit;

namespace Cluster.Shards.Tests.Topology;

public sealed class FullStopTests
{
    private static readonly FeatureRange ThisBuild = FeatureRange.OfThisBuild;

    private static readonly NodeEntry[] Nodes =
        [.. Enumerable.Range(1, 5).Select(i => new NodeEntry(new(i, 0, 0, new byte[8]), $"node-{i}", $"akka.tcp://c@h:{i}", "", "", ""))];

    private static readonly TopologyContent Older = TopologyContent.Initial(Guid.NewGuid(), 1, 3, Nodes, level: 7);

    [Theory, InlineData(1), InlineData(9), InlineData(10), InlineData(11)]
    public void The_folder_of_every_level_opens(int level) => Assert.Null(
        new BootstrapState(null, [], Older with { Level = level, RequiredLevel = level }).Refusal("data", Older.ClusterId, ThisBuild));

    /// <summary>The level decides, not the release: one that supports level 10 may never have been raised to it.</summary>
    [Theory, InlineData(null), InlineData(7), InlineData(10)]
    public void A_member_and_a_new_node_exit_when_an_older_build_runs_below_level_10(int? highest)
    {
        var member = Member(1, highest is null ? null : new FeatureRange(1, highest.Value), required: 7);
        foreach (var own in (TopologyContent?[])[Older, FullStop.Required(Older), null])
            Assert.Matches("^node-2 runs an older release.* level 7: .* or stop all nodes", FullStop.Refusal(ThisBuild, own, member));
    }

    [Fact]
    public void No_node_exits_for_this_build_or_for_a_cluster_that_requires_level_10()
    {
        Assert.Null(FullStop.Refusal(ThisBuild, Older, Member(1, ThisBuild, required: 7)));
        Assert.Null(FullStop.Refusal(ThisBuild, Older, Member(1, new FeatureRange(1, 10), required: 10)));
    }

    [Fact]
    public void A_late_older_node_stops_no_upgraded_one() =>
        Assert.Null(FullStop.Refusal(ThisBuild, FullStop.Finish(Older), Member(1, new FeatureRange(1, 7), required: 7)));

    [Fact]
    public void A_node_tells_level_10_only_once_that_is_committed()
    {
        var upgraded = FullStop.Finish(Older)!;
        TopologyContent[] steps = [Older, FullStop.Required(Older), upgraded, upgraded with { RequiredLevel = 11 }];
        Assert.Equal([7, 7, 10, 11], steps.Select(FullStop.LevelToTell));
    }

    [Fact]
    public void A_node_begins_once_it_has_heard_a_majority_or_a_node_that_has_begun()
    {
        var (second, third) = (Member(1, ThisBuild, required: 7), Member(2, ThisBuild, required: 7));
        Assert.EndsWith("start node-3, node-4, node-5 with this build", FullStop.Waiting(Older, Nodes[0].Id, [second]));
        Assert.Null(FullStop.Waiting(Older, Nodes[0].Id, [second, third]));
        Assert.Null(FullStop.Waiting(Older, Nodes[0].Id, [second with { Established = true }]));
        Assert.Null(FullStop.Waiting(Older with { MetaVoters = [Nodes[0].Id] }, Nodes[0].Id, []));
        Assert.Null(FullStop.Waiting(FullStop.Finish(Older)!, Nodes[0].Id, []));
    }

    [Fact]
    public void A_later_epoch_from_the_log_replaces_the_marked_topology_and_older_builds_refuse_both()
    {
        var (marked, later) = (FullStop.Required(Older), FullStop.Required(Older with { Epoch = Older.Epoch + 1 }));
        Assert.True(marked.IsNewerThan(Older));
        Assert.True(later.IsNewerThan(marked));
        Assert.All([marked, later], content => Assert.NotNull(new FeatureRange(1, 9).Refusal("node", content.RequiredLevel)));
    }

    [Fact]
    public void One_record_commits_level_10_without_any_report_and_level_11_still_waits_for_every_node()
    {
        var upgraded = LevelRules.Finish(FullStop.Required(Older), static _ => null)!;
        Assert.Equal((Older.Epoch + 1, 10, 10), (upgraded.Epoch, upgraded.Level, upgraded.RequiredLevel));
        Assert.Null(LevelRules.Finish(upgraded, static _ => null));
        Assert.Null(LevelRules.Finish(upgraded with { RequiredLevel = 11 }, static _ => null));
    }

    private static ContactInfo Member(int node, FeatureRange? build, int required) =>
        new(true, Nodes[node], 1, 1, false, Older.ClusterId, 0, [], "", [], Older.Epoch, Levels: build, RequiredLevel: required);
}
