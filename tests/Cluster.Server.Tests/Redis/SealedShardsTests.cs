using Cluster.Commands.Placement;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Moves;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>A pipeline that meets the seal of a join: shard 2 takes the place of shards 0 and 1. Key b is in shard 0, and a in 1.</summary>
public sealed class SealedShardsTests : IAsyncLifetime
{
    private readonly FakeShards _shards = new(ShardMap.Initial(2).WithMoveTo([KeyRange.All]));
    private RespClient _client = null!;

    public Task InitializeAsync() => Task.FromResult(_client = new RespClient(_shards));

    public async Task DisposeAsync() => await _client.DisposeAsync();

    [Theory, InlineData("FLUSHALL"), InlineData("FLUSHDB")]
    public async Task A_flush_that_both_parents_defer_runs_once_and_before_the_later_writes(string flush)
    {
        await MeetSealAsync($"SET c 0\r\n{flush}\r\nSET a 1\r\nSET b 2\r\n", 0, 1);
        for (int i = 0; i < 4; i++) Assert.Equal("+OK", await _client.ReplyAsync());
        Assert.Equal(4, _shards.Batches.Sum(batch => batch.Commands));
        Assert.Equal("*3|$1|1|$1|2|$-1", await _client.CallAsync("MGET", "a", "b", "c"));
    }

    [Fact]
    public async Task A_flush_that_one_parent_has_applied_is_not_repeated_and_has_an_unknown_outcome()
    {
        await MeetSealAsync("FLUSHALL\r\n", 1);
        Assert.StartsWith("-UNKNOWN", await _client.ReplyAsync());
        Assert.DoesNotContain(_shards.Batches, batch => batch.Shard == 2);
    }

    [Theory, InlineData(1), InlineData(0, 1)]
    public async Task DBSIZE_counts_the_keys_of_the_child_once(params int[] sealedShards)
    {
        Assert.Equal("+OK", await _client.CallAsync("SET", "b", "old"));
        _shards.Put(2, "a", "b", "c");
        await MeetSealAsync("DBSIZE\r\n", sealedShards);
        Assert.Equal(":3", await _client.ReplyAsync());
    }

    [Fact]
    public async Task DBSIZE_does_not_count_a_later_write_of_its_pipeline()
    {
        await MeetSealAsync("DBSIZE\r\nSET a 1\r\n", 0);
        Assert.Equal((":0", "+OK"), (await _client.ReplyAsync(), await _client.ReplyAsync()));
        Assert.Equal("$1|1", await _client.CallAsync("GET", "a"));
    }

    [Theory, InlineData(true, ":3"), InlineData(false, ":0")]
    public async Task DBSIZE_by_node_counts_the_child_once_if_the_node_leads_it(bool leadsChild, string count)
    {
        for (int shard = 0; shard < 3; shard++)
            _shards.Directory[shard].Leadership = new(1, shard < 2 || leadsChild ? _client.Services.NodeId : Guid.NewGuid());
        _shards.Put(2, "a", "b", "c");
        Assert.Equal("+OK", await _client.CallAsync("CLUSTER", "SCOPE", "NODE"));
        await MeetSealAsync("DBSIZE\r\n", 0, 1);
        Assert.Equal(count, await _client.ReplyAsync());
    }

    [Fact]
    public async Task A_scan_by_node_includes_the_children_of_a_shard_that_the_node_has_led()
    {
        var map = ShardMap.Initial(2);
        var shards = new FakeShards(map.WithMoveTo(RangePlanner.Plan(map, 1, new(MoveGoal.Split, 1)).Ranges).Finished);
        await using var client = new RespClient(shards);
        for (int shard = 0; shard < 4; shard++)
        {
            shards.Directory[shard].Leadership = new(1, shard % 2 == 1 ? client.Services.NodeId : Guid.NewGuid());
            shards.Directory[shard].State = shard % 2 == 1 ? ShardState.Leading : ShardState.Replicating;
            shards.Put(shard, $"of-{shard}");
        }

        Assert.Equal("+OK", await client.CallAsync("CLUSTER", "SCOPE", "NODE"));
        Assert.Equal("*2|$4|of-2|$4|of-3", await client.CallAsync("KEYS", "*"));
    }

    [Theory, InlineData("local", "quorum"), InlineData("ack-n 1", "quorum"), InlineData("ack-n 2", "ack-n 2"), InlineData("all", "all")]
    [InlineData("ack-n 2", "ack-n 2", 5), InlineData("ack-n 2", "quorum", 7), InlineData("ack-n 3", "ack-n 3", 7)]
    public async Task A_rerouted_write_waits_for_a_quorum_unless_its_policy_may_ask_for_more(string policy, string rerouted, int voters = 3)
    {
        _shards.Router.VotersOf = shard => shard == 2 ? voters : 3;
        Assert.Equal("+OK", await _client.CallAsync(["CLUSTER", "POLICY", .. policy.Split(' ')]));
        await MeetSealAsync("SET a 1\r\n", 1);
        Assert.Equal("+OK", await _client.ReplyAsync());
        Assert.Equal((2, rerouted), (_shards.Batches[^1].Shard, _shards.LastPolicy.ToString()));
    }

    [Fact]
    public async Task Rerouted_reads_go_in_small_batches()
    {
        await MeetSealAsync(string.Concat(Enumerable.Repeat("GET a\r\n", 40)), 1);
        for (int i = 0; i < 40; i++) Assert.Equal("$-1", await _client.ReplyAsync());
        Assert.All(_shards.Batches, batch => Assert.InRange(batch.Commands, 1, 4));
    }

    [Fact]
    public async Task KEYS_lists_the_child_before_a_later_write_of_its_pipeline_runs()
    {
        _shards.Put(2, "b");
        await MeetSealAsync("KEYS *\r\nSET a 1\r\n", 0);
        Assert.Equal("*1|$1|b", await _client.ReplyAsync());
        Assert.Equal("+OK", await _client.ReplyAsync());
    }

    [Theory]
    [InlineData(0, 0, "1 2 3 4")]
    [InlineData(1, 0, "2 3 4 5 6")]
    [InlineData(1, 15, "2 3 4 35 36")]
    [InlineData(1, 30, "2 3 4 65 66")]
    [InlineData(30, 1, "31 32 33 34 35 36 37 38 39 40 41 42 43 44 45 46 47 48 49 50 51 52 53 54 55 56 57 58 59 60 61 62 65 66")]
    public async Task A_scan_that_goes_on_at_a_node_which_has_not_heard_of_the_seal_still_visits_the_children(
        int finished, int cancelled, string visited)
    {
        var moving = ShardMap.Initial(3);
        for (int i = 0; i < finished; i++) moving = Split(moving).Finished;
        for (int i = 0; i < cancelled; i++) moving = Split(moving).WithMoveCancelled();
        moving = Split(moving);
        FakeShards informed = new(moving.Finished), behind = new(moving);
        foreach (int shard in moving.Finished.Serving) Array.ForEach([informed, behind], node => node.Put(shard, $"of-{shard}"));
        await using RespClient first = new(informed), later = new(behind);
        List<string[]> pages = [(await first.CallAsync("SCAN", "0")).Split('|')];
        while (pages[^1][2] != "0") pages.Add((await later.CallAsync("SCAN", pages[^1][2])).Split('|'));
        Assert.Equal(visited.Split(' ').Select(shard => $"of-{shard}"), pages.Select(page => page[^1]));

        static ShardMap Split(ShardMap map) =>
            map.WithMoveTo(RangePlanner.Plan(map, map.Moves + 1, new(MoveGoal.Split, map.Serving[0])).Ranges);
    }

    [Theory, InlineData("DEL"), InlineData("EXISTS")]
    public async Task The_one_key_that_a_child_gets_of_a_count_neither_objects_to_the_next_move_nor_is_parted_by_it(string command)
    {
        var (map, next) = (ShardMap.Initial(1), ShardMap.Initial(16));
        var shards = new FakeShards(map.WithMoveTo(RangePlanner.Plan(map, 1, new(MoveGoal.Split, 0)).Ranges));
        await using var client = new RespClient(shards);
        for (int shard = 0; shard < 3; shard++) shards.Hold(shard);
        await client.SendAsync($"{command} a b\r\n");
        Assert.True(await shards.ArrivedAsync());
        shards.Seal(0);
        Assert.True(await shards.ArrivedAsync() && await shards.ArrivedAsync());
        var seen = Array.ConvertAll([1, 2], child =>
            (CommandHome.NameOf(shards.Held(child), 0), CommandHome.Of(shards.Held(child), 0, next, from: 0)));
        Array.ForEach([1, 2], shards.LetGo);
        Assert.Equal([(null, next.ShardOf(0, "b"u8)), (null, next.ShardOf(0, "a"u8))], seen);
    }

    [Theory, InlineData("TYPE"), InlineData("type")]
    public async Task A_transaction_that_begins_with_the_type_of_the_empty_key_is_not_taken_for_a_count(string command)
    {
        var shards = new FakeShards(ShardMap.Initial(1));
        await using var client = new RespClient(shards);
        shards.Hold(0);
        await client.SendAsync($"MULTI\r\n{command} \"\"\r\nEXISTS a\r\nEXEC\r\n");
        Assert.True(await shards.ArrivedAsync());
        var seen = (CommandHome.NameOf(shards.Held(0), 0), CommandHome.Of(shards.Held(0), 0, ShardMap.Initial(16), from: 0));
        shards.LetGo(0);
        Assert.Equal(("multi", CommandHome.Several), seen);
    }

    [Fact]
    public async Task An_exception_while_rerouting_is_reported_and_the_command_gets_an_error()
    {
        List<Exception> faults = [];
        _shards.Router.Faulted = faults.Add;
        _shards.ErrorOf = _ => throw new InvalidOperationException("planted");
        await MeetSealAsync("SET a 1\r\n", 1);
        Assert.StartsWith("-UNKNOWN", await _client.ReplyAsync());
        Assert.Equal("planted", Assert.Single(faults).Message);
    }

    private async Task MeetSealAsync(string pipeline, params int[] sealedShards)
    {
        foreach (int shard in sealedShards) _shards.Hold(shard);
        await _client.SendAsync(pipeline);
        foreach (int _ in sealedShards) Assert.True(await _shards.ArrivedAsync());
        foreach (int shard in sealedShards) _shards.Seal(shard);
    }
}
