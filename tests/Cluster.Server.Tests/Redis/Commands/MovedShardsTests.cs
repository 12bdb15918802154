using Cluster.Actors.Topology;
using Cluster.Commands.Placement;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Moves;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

/// <summary>What a node tells clients and operators of shards that moves have changed.</summary>
public sealed class MovedShardsTests
{
    private static readonly Guid[] Ids = [.. Enumerable.Range(1, 5).Select(number => new Guid(number, 0, 0, new byte[8]))];

    [Fact]
    public async Task Clients_see_only_the_serving_ranges_of_database_0()
    {
        // Shards 0 and 2 are retired, 5 has database 1, and 6 and 7 are planned.
        var map = Moving(Moving(Moving(ShardMap.Initial(2), MoveGoal.Split, 0).Finished, MoveGoal.Separate, 1).Finished, MoveGoal.Split, 1);
        var topology = new FixedTopology { Current = ViewOf(map, nodes: 1) };
        await using var client = new RespClient(new FakeShards(1), topology, Ids[0], Routing.Forward);
        Assert.Contains("connected 0-4095 4096-8191 8192-16383\n", await client.CallAsync("CLUSTER", "NODES"));
        Assert.Matches(@"^\*3\|\*3\|:0\|:4095\|.*\|:4096\|:8191\|.*\|:8192\|:16383\|", await client.CallAsync("CLUSTER", "SLOTS"));
        Assert.Matches(@"^\*4\|.*slots\|\*0\|", await client.CallAsync("CLUSTER", "SHARDS"));
        Assert.Contains("cluster_state:ok|cluster_slots_assigned:16384|cluster_slots_ok:16384|", await client.CallAsync("CLUSTER", "INFO"));
    }

    [Fact]
    public void Retired_and_unborn_shards_without_a_leader_are_no_alarm()
    {
        var view = ViewOf(Moving(Moving(ShardMap.Initial(1), MoveGoal.Count, 2).Finished, MoveGoal.Split, 1), nodes: 1);
        var node = new NodeFacts(Ids[0], "n0", NodeDuty.Serving, IsReached: true, []);
        var shards = view.Shards.Select(shard => new ShardFacts(
            shard.Shard, shard.Term, shard.Leader, [new(node, true, ReplicaCondition.Current)], [node.Id]) { Life = shard.Life });
        var status = ClusterStatus.Of(new ClusterHealth(3, [node], [.. shards]), view, []);
        Assert.Equal([1, 2], status.Shards.Select(shard => shard.Shard));
        Assert.Empty(status.Alarms);
        Assert.Equal(["retired", "serving", "serving", "planned", "planned"], TopologyDocument.Of(view).Shards.Select(shard => shard.Life));
    }

    [Theory]
    [InlineData(3, 3, 300, 1000, null)]
    [InlineData(5, 3, 100, 1000, "2 of 5 nodes lead nothing. `cluster reshard 5` gives each a shard")]
    [InlineData(3, 1, 100, 1000, "2 of 3 nodes lead nothing. `cluster reshard 3` gives each a shard, but a command")]
    [InlineData(3, 3, 600, 1000, "shard 1 is much larger than the others. `cluster reshard --split 1`")]
    [InlineData(3, 3, 100, 4000, null)]
    [InlineData(3, 3, 100, 5000, "shard 1 is much busier than the others. `cluster reshard --split 1`")]
    public void Advice_names_the_finding_and_the_command(int nodes, int shards, long mebibytes, int operations, string? expected)
    {
        var view = ViewOf(ShardMap.Initial(shards), nodes);
        view = view with { Shards = [.. view.Shards.Select(shard => shard with { Bytes = (shard.Shard == 1 ? mebibytes : 200) << 20 })] };
        var advice = ReshardAdvice.Of(view, shard => shard == 1 ? operations : 1000, []);
        if (expected is null) Assert.Empty(advice);
        else Assert.StartsWith(expected, Assert.Single(advice).ToString());
    }

    [Theory]
    [InlineData(true, "`cluster slot list` shows the slots that have not read shard 0 to its end")]
    [InlineData(false, "shard 0 has no leader")]
    public void Advice_names_a_retired_shard_and_the_cause_only_once_it_is_overdue(bool isLed, string cause)
    {
        var view = ViewOf(Moving(ShardMap.Initial(1), MoveGoal.Count, 2).Finished, nodes: 1);
        Assert.Empty(ReshardAdvice.Of(view, static _ => 0, []));
        view = view with { Shards = view.Shards.SetItem(0, view.Shards[0] with { IsOverdue = true, Leader = isLed ? Ids[0] : null }) };
        var advice = Assert.Single(ReshardAdvice.Of(view, static _ => 0, []));
        Assert.Equal(("1 retired shard still takes disk and memory", cause), (advice.Title, advice.Text));
    }

    [Fact]
    public void No_advice_asks_for_more_shards_beside_one_that_asks_for_one_shard()
    {
        var view = ViewOf(ShardMap.Initial(3), nodes: 5);
        var advice = ReshardAdvice.Of(view, static shard => shard * shard * 5000, [new("MSET", 2, "a client", [])]);
        Assert.Contains("`cluster reshard --standalone`", Assert.Single(advice).Remedy);
    }

    [Fact]
    public void Clients_that_see_one_Redis_are_not_promised_capacity_from_idle_nodes_or_a_split() =>
        Assert.Empty(ReshardAdvice.Of(ViewOf(ShardMap.Initial(3), nodes: 5) with { IsStandalone = true }, static at => at * at * 5000, []));

    [Theory]
    [InlineData("50MiB", 50L << 20)]
    [InlineData(" 50 mb/s ", 50_000_000L)]
    [InlineData("1.5G", 3L << 29)]
    [InlineData("1048576", 1L << 20)]
    [InlineData("0", 0L)]
    [InlineData("OFF", 0L)]
    [InlineData("50", null)]
    [InlineData("1,5MiB", null)]
    [InlineData("-1MiB", null)]
    [InlineData("50Mbit", null)]
    [InlineData("0.1b", null)]
    [InlineData("99999999999999999999GiB", null)]
    [InlineData("", null)]
    public void A_rate_is_read_as_people_write_it(string text, long? bytes) => Assert.Equal(bytes, ReshardCommand.RateOf(text));

    [Theory]
    [InlineData("four")]
    [InlineData("4 5")]
    [InlineData("4 SPLIT 1")]
    [InlineData("SPLIT")]
    [InlineData("SPLIT one")]
    [InlineData("4 RATE")]
    [InlineData("4 MOVE")]
    [InlineData("4 CANCEL")]
    [InlineData("CANCEL DRYRUN")]
    [InlineData("DRYRUN")]
    [InlineData("STATUS 1")]
    public async Task A_malformed_order_is_refused(string words)
    {
        await using var client = new RespClient(new FakeShards(1));
        Assert.StartsWith("-ERR expected", await client.CallAsync(["CLUSTER", "RESHARD", .. words.Split(' ')]));
    }

    private static ShardMap Moving(ShardMap map, MoveGoal goal, int subject) =>
        map.WithMoveTo(RangePlanner.Plan(map, map.Moves + 1, new(goal, subject)).Ranges);

    /// <summary>The first node leads the serving shards, and the others have no leader.</summary>
    private static TopologyView ViewOf(ShardMap map, int nodes) => new(
        1, [.. Ids[..nodes].Select(id => new NodeView(id, "n", "h:1", "h:2", "h:3", "", NodeStatus.Up))],
        [
            .. map.Running.Select(shard => map.Is(shard, ShardLife.Serving)
                ? new ShardView(shard, 1, Ids[0], 0, [new(Ids[0], ShardRole.Leader, ShardState.Leading, 0, 0)])
                : new ShardView(shard, 0, null, 0, []) { Life = map[shard].Life }),
        ])
    {
        Map = map,
        Placement = new([.. Ids[..nodes].Select(id => new NodePlacement(id, NodeDuty.Serving, 0, 1, 0))], 0, 0),
    };
}
