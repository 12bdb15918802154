using Cluster.Shards.Topology.Placement;
using Cluster.TestSupport;
using FsCheck;
using FsCheck.Fluent;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Placement;

/// <summary>The planner and the steps of the shards together, on <see cref="PlacementModel"/>, which checks every move.</summary>
public class PlannerTests
{
    private const int RoundsMax = 2_000;

    [Fact]
    public void A_cluster_that_grows_is_balanced_with_no_more_copies_than_its_new_nodes_need()
    {
        var model = new PlacementModel(shards: 12, replicas: 3, movesPerNode: 4, seed: 1);
        model.Join();
        model.Join();
        model.Join();
        Settle(model);
        Assert.Equal([12, 12, 12], Loads(model));
        Assert.Equal([4, 4, 4], Leads(model));
        int copies = model.Copies;

        model.Join();
        Settle(model);
        Assert.Equal([9, 9, 9, 9], Loads(model));
        Assert.Equal(9, model.Copies - copies);
        Assert.Equal([3, 3, 3, 3], Leads(model));
    }

    [Fact]
    public void A_drained_node_ends_empty_even_if_no_node_can_take_its_replicas()
    {
        var model = new PlacementModel(shards: 8, replicas: 3, movesPerNode: 2, seed: 1);
        for (int i = 0; i < 3; i++) model.Join();
        Settle(model);
        model.Set(0, NodeAvailability.Draining);
        Settle(model);
        Assert.False(model.Holds(0));
        Assert.Equal([0, 8, 8], Loads(model));
        Assert.All(model.VotersOfShards(), shard => Assert.Equal(2, shard.Voters));

        model.Set(1, NodeAvailability.Draining);
        Settle(model);
        model.Set(1, NodeAvailability.Serving);
        Settle(model);
        Assert.All(model.VotersOfShards(), shard => Assert.Equal(2, shard.Voters));
    }

    [Fact]
    public void A_dead_node_stays_a_member_until_another_node_can_replace_it()
    {
        var model = new PlacementModel(shards: 8, replicas: 3, movesPerNode: 2, seed: 1);
        for (int i = 0; i < 3; i++) model.Join();
        Settle(model);
        model.Set(2, NodeAvailability.Gone);
        Settle(model);
        Assert.True(model.Holds(2));
        model.Join();
        Settle(model);
        Assert.False(model.Holds(2));
        Assert.Equal([8, 8, 0, 8], Loads(model));
    }

    [Fact]
    public void Replicas_are_spread_over_regions_before_they_are_spread_over_nodes()
    {
        var model = new PlacementModel(shards: 9, replicas: 3, movesPerNode: 8, seed: 1);
        foreach (string region in (string[])["a", "a", "a", "b", "c", "c"]) model.Join(region);
        Settle(model);
        Assert.All(model.RegionsOfShards().Skip(1), regions => Assert.Equal(3, regions.Distinct().Count()));
        Assert.Equal([3, 3, 3, 9], Loads(model)[..4]);
    }

    /// <summary>Nodes come, vanish, return, are drained and given up in any order; then it is quiet.</summary>
    [Fact]
    public void Any_sequence_of_node_changes_ends_balanced_and_never_removes_too_many_live_voters()
    {
        int cases = Loops.Of(300);
        var lives = Gen.Choose(1, 60).SelectMany(static count => Gen.ArrayOf(Gen.Choose(0, int.MaxValue), count));
        FsCheck.Check.One(
            Config.QuickThrowOnFailure.WithMaxTest(cases).WithQuietOnSuccess(true), Prop.ForAll(Arb.From(lives), life => Live(life)));
    }

    private static void Live(int[] life)
    {
        int first = life[0];
        var model =
            new PlacementModel(shards: 1 + first % 20, replicas: 1 + first / 20 % 5, movesPerNode: 1 + first / 100 % 6, seed: first);
        bool regions = first / 600 % 3 == 0;
        model.Join(regions ? "r0" : "");
        foreach (int step in life.Skip(1))
        {
            int node = step / 10 % model.Nodes.Count;
            switch (step % 10)
            {
                case 0 or 1 when model.Nodes.Count < 8:
                    model.Join(regions ? $"r{step / 10 % 3}" : "");
                    break;
                case 2:
                    model.Set(node, NodeAvailability.Away);
                    break;
                case 3 when model.Nodes.Count(n => n.Standing == NodeAvailability.Gone) < 1:
                    model.Set(node, NodeAvailability.Gone);
                    break;
                case 4 when model.Nodes.Count(n => n.Standing is NodeAvailability.Serving) > 1:
                    model.Set(node, NodeAvailability.Draining);
                    break;
                case 5 or 6:
                    model.Set(node, NodeAvailability.Serving);
                    break;
                default:
                    for (int i = step / 10 % 8; i >= 0; i--) model.Round(everybodyCatchesUp: false);
                    break;
            }
        }

        for (int node = 0; node < model.Nodes.Count; node++)
            if (model.Nodes[node].Standing is NodeAvailability.Away or NodeAvailability.Gone) model.Set(node, NodeAvailability.Serving);
        if (model.Nodes.All(n => n.Standing == NodeAvailability.Draining)) model.Set(0, NodeAvailability.Serving);
        Settle(model);

        int[] serving = [.. Enumerable.Range(0, model.Nodes.Count).Where(n => model.Nodes[n].Standing == NodeAvailability.Serving)];
        Assert.All(
            Enumerable.Range(0, model.Nodes.Count).Except(serving),
            node => Assert.False(model.Holds(node), "a drained node holds something"));
        int replicas = 1 + first / 20 % 5;
        Assert.All(model.VotersOfShards(), shard =>
        {
            // A meta shard that has shrunk keeps as many copies as the data.
            int target = PlacementPlanner.ReplicasOf(shard.Shard, replicas, serving.Length);
            Assert.InRange(shard.Voters, target, Math.Max(target, Math.Min(replicas, serving.Length)));
        });
        if (regions) return;
        Assert.InRange(serving.Max(model.LoadOf) - serving.Min(model.LoadOf), 0, 1);
        Assert.InRange(serving.Max(model.LeadsOf) - serving.Min(model.LeadsOf), 0, 1);
    }

    private static void Settle(PlacementModel model)
    {
        int rounds = 0;
        while (model.Round(everybodyCatchesUp: true)) Assert.True(++rounds < RoundsMax, "the plan does not end");
    }

    private static int[] Loads(PlacementModel model) => [.. Enumerable.Range(0, model.Nodes.Count).Select(model.LoadOf)];

    private static int[] Leads(PlacementModel model) => [.. Enumerable.Range(0, model.Nodes.Count).Select(model.LeadsOf)];
}
