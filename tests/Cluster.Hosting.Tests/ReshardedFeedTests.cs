using System.Text.Json.Nodes;
using Cluster.Feed;
using Xunit;

namespace Cluster.Hosting.Tests;

[Trait("Tier", "2")]
public sealed class ReshardedFeedTests : IAsyncLifetime, IDisposable
{
    private readonly CancellationTokenSource _deadline = new(2 * Client.Patience);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private ClusterNode _node = null!;

    public async Task InitializeAsync()
    {
        _node = await ClusterNode.StartAsync(options =>
        {
            (options.Settings["cluster.shards"], options.Settings["cluster.keep-retired-shards"]) = ("2", "1s");
            options.Settings["cluster.write-timeout"] = "60s";
        });
        _http.BaseAddress = _node.HttpAddress;
        await _node.CreateConsumerSlotAsync("audit");
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    public void Dispose()
    {
        _deadline.Dispose();
        _http.Dispose();
    }

    [Fact]
    public async Task A_feed_on_a_replica_follows_a_move()
    {
        await using var second = await ClusterNode.StartAsync(options => options.SeedNodes.Add(_node.SeedAddress));
        await second.WaitUntilReplicatedAsync(_deadline.Token);
        Task<List<FeedBatch>>[] live = [ReadToEndAsync(), ReadToEndAsync(node: second)];
        await _node.CallAsync("SET a 1");
        await _node.ReshardAsync("1");
        await _node.CallAsync("SET end 1");
        Assert.All(await Task.WhenAll(live), batches => Assert.Equal(["set a 1", "set end 1"], batches.Texts()));
        await Task.WhenAll(_node.DisposeAsync().AsTask(), second.DisposeAsync().AsTask());
    }

    [Fact]
    public async Task A_feed_gets_each_change_once_and_in_its_key_s_order_live_and_afterwards()
    {
        var live = ReadToEndAsync();
        var moves = Task.Run(async () =>
        {
            foreach (string goal in (string[])["3", "SPLIT 2", "1"]) await _node.ReshardAsync(goal);
        });
        int rounds = 0;
        for (bool isLast = false; !isLast;)
        {
            (isLast, rounds) = (moves.IsCompleted, rounds + 1);
            foreach (char key in "abcdef") Assert.Equal($":{rounds}", await _node.CallAsync($"INCR {key}"));
        }

        await moves;
        await _node.CallAsync("SET end 1");
        string[] expected = [.. "abcdef".SelectMany(key => Enumerable.Range(1, rounds).Select(value => $"set {key} {value}"))];
        foreach (var batches in (List<FeedBatch>[])[await live, await ReadToEndAsync()])
            Assert.Equal(expected, batches.Texts().Where(text => text != "set end 1").OrderBy(text => text.Split(' ')[1]));
    }

    [Fact]
    public async Task Confirming_a_child_confirms_its_parents_which_are_then_dropped()
    {
        await _node.CallAsync("SET a 1");
        await _node.ReshardAsync("1");
        await _node.CallAsync("SET end 1");
        await HasShardsAsync(0, 1, 2);
        await _node.ConfirmAsync("audit", (await ReadToEndAsync())[^1]);
        await _node.CallAsync("SET end 2");
        Assert.Equal(["set end 2"], (await ReadToEndAsync()).Texts());
        await HasShardsAsync(2);
        Assert.Equal(["set end 2"], (await ReadToEndAsync()).Texts());
    }

    [Fact]
    public async Task A_slot_that_has_finished_one_parent_continues_in_its_own_child_and_in_the_other_parent()
    {
        // Of three equal shards, "b" is in the first and "a" in the last. This slot keeps both parents.
        await _node.CreateConsumerSlotAsync("keeper");
        await _node.RepliesAsync("SET a 1", "SET b 1");
        await _node.ReshardAsync("3");
        await _node.RepliesAsync("SET a 2", "SET b 2");
        foreach (int shard in (int[])[0, 2])
            Assert.DoesNotMatch("^-", await _node.CallAsync($"CLUSTER REPLSLOT ADVANCE {shard} audit 1000000 NOW"));
        await _node.CallAsync("SET b 3");

        string[] changes = (await _node.ReadUntilNowAsync("audit")).Texts();

        Assert.Equal(["set a 1", "set a 2", "set b 3"], changes.OrderBy(text => text.Split(' ')[1]));
    }

    [Fact]
    public async Task A_cursor_in_a_dropped_shard_is_refused()
    {
        await _node.CallAsync("SET b 1");
        string early = (await _node.ReadUntilNowAsync("audit"))[^1].Cursor;
        await _node.CallAsync("SET b 2");
        await _node.ReshardAsync("1");
        await _node.CallAsync("SET end 1");
        var batches = await _node.ReadUntilNowAsync("audit", early);
        Assert.Equal(["set b 2", "set end 1"], batches.Texts());

        await _node.ConfirmAsync("audit", batches[^1]);
        await HasShardsAsync(2);
        await _node.CallAsync("SET end 2");

        Assert.Equal(["set end 2"], (await _node.ReadUntilNowAsync("audit", batches[^1].Cursor)).Texts());
        Assert.Equal(FeedError.Gap, await _node.RefusalAsync("audit", early));
    }

    [Fact]
    public async Task A_cursor_of_another_history_is_refused()
    {
        await using var earlier = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "2");
        await earlier.CreateConsumerSlotAsync("audit");
        string foreign = (await earlier.ReadUntilNowAsync("audit"))[^1].Cursor;
        for (int i = 0; i < 50; i++) await _node.RepliesAsync("INCR a", "INCR b");

        Assert.Equal(FeedError.OtherHistory, await _node.RefusalAsync("audit", foreign));
    }

    [Fact]
    public async Task A_replaced_shard_is_listed_with_its_children_and_takes_no_new_slot()
    {
        await _node.ReshardAsync("3");

        var shards = JsonNode.Parse(await _http.GetStringAsync("api/slots"))!["shards"]!;
        Assert.Equal(("retired", "[0,1]"), ((string?)shards[0]!["life"], shards[3]!["parents"]!.ToJsonString()));
        Assert.StartsWith("-SEALED", await _node.CallAsync("CLUSTER REPLSLOT CREATE 0 late"));
    }

    [Fact]
    public async Task A_join_that_would_exceed_the_limit_of_slots_is_cancelled()
    {
        for (int i = 0; i < 127; i++) Assert.DoesNotMatch("^-", await _node.CallAsync($"CLUSTER REPLSLOT CREATE {i % 2} s{i}"));
        Assert.Equal("+OK", await _node.CallAsync("CLUSTER RESHARD 1"));
        await Client.EventuallyAsync(async () =>
            Assert.Matches("state=cancelled .* 128 replication slots", await _node.CallAsync("CLUSTER RESHARD STATUS")));
        await _node.CallAsync("CLUSTER REPLSLOT DROP 0 s0");
        await _node.ReshardAsync("1");
        Assert.DoesNotMatch("^-", await _node.CallAsync("CLUSTER REPLSLOT ADVANCE 3 s126 0"));
    }

    [Fact]
    public async Task A_slot_cannot_begin_in_the_copy()
    {
        await _node.CallAsync("SET a 1");
        await _node.ReshardAsync("1");
        Assert.Contains("cannot begin at that LSN", await _node.CallAsync("CLUSTER REPLSLOT CREATE 2 early FROM 1"));
        string? oldest = await _node.CallAsync("CLUSTER REPLSLOT ADVANCE 2 audit 0");
        Assert.Equal(oldest, await _node.CallAsync($"CLUSTER REPLSLOT CREATE 2 early FROM {oldest}"));
        await _node.CallAsync("SET end 1");
        Assert.Equal(["set end 1"], (await ReadToEndAsync("early")).Texts());
    }

    [Fact]
    public async Task A_slot_that_was_lost_in_one_parent_is_lost_in_the_child()
    {
        await _node.CallAsync("CLUSTER REPLSLOT CREATE 0 slow MAXRECORDS 2");
        await _node.CallAsync("CLUSTER REPLSLOT CREATE 1 slow");
        await Client.EventuallyAsync(async () =>
        {
            await _node.CallAsync("INCR b");
            Assert.StartsWith("-SLOTLOST", await _node.CallAsync("CLUSTER REPLSLOT ADVANCE 0 slow 0"));
        });
        await _node.ReshardAsync("1");
        Assert.StartsWith("-SLOTLOST", await _node.CallAsync("CLUSTER REPLSLOT ADVANCE 2 slow 0"));
    }

    [Fact]
    public async Task A_slot_that_is_lost_after_the_seal_keeps_its_shard_until_it_is_dropped()
    {
        await _node.ReshardAsync("1");
        await _node.CallAsync("CLUSTER REPLSLOT DROP 1 audit");
        (await _http.PutAsync("api/slots?maxBytes=0&maxIdle=1", null)).EnsureSuccessStatusCode();
        await Client.EventuallyAsync(async () =>
            Assert.Contains("idle-timeout", $"{JsonNode.Parse(await _http.GetStringAsync("api/slots"))!["shards"]![0]}"));
        // Another move gives the cluster the time to drop a shard.
        await _node.ReshardAsync("2");
        await _node.CallAsync("CLUSTER REPLSLOT DROP 2 audit");
        await HasShardsAsync(0, 3, 4);
        await DropAsync("audit");
        await HasShardsAsync(3, 4);
    }

    [Fact]
    public async Task A_slot_that_has_passed_the_seal_has_no_limit_left_to_exceed()
    {
        await _node.CallAsync("CLUSTER REPLSLOT CREATE 0 quick MAXIDLE 3600 MAXRECORDS 100000");
        await _node.ReshardAsync("1");
        await Client.EventuallyAsync(async () => Assert.NotNull((await SlotAsync(0, "quick"))["idleSecondsBeforeLoss"]));
        Assert.DoesNotMatch("^-", await _node.CallAsync("CLUSTER REPLSLOT ADVANCE 0 quick 1000000"));
        var slot = await SlotAsync(0, "quick");
        Assert.All(["idleSecondsBeforeLoss", "recordsBeforeLoss", "bytesBeforeLoss"], limit => Assert.Null(slot[limit]));
    }

    [Fact]
    public async Task A_consumer_that_is_still_in_a_parent_is_not_idle_in_its_descendants()
    {
        await _node.CallAsync("CLUSTER REPLSLOT CREATE 0 slow MAXIDLE 3600");
        await _node.ReshardAsync("1");
        await _node.ReshardAsync("2");
        var created = (DateTime)(await SlotAsync(3, "slow"))["lastSeen"]!;
        await Client.EventuallyAsync(async () =>
        {
            Assert.DoesNotMatch("^-", await _node.CallAsync("CLUSTER REPLSLOT ADVANCE 0 slow 0"));
            Assert.True((DateTime)(await SlotAsync(3, "slow"))["lastSeen"]! > created);
        });
    }

    [Fact]
    public async Task A_consumer_that_finishes_the_other_parent_is_not_idle_in_the_first_one_s_children()
    {
        foreach (int shard in (int[])[0, 1]) await _node.CallAsync($"CLUSTER REPLSLOT CREATE {shard} slow MAXIDLE 3600");
        await _node.ReshardAsync("3");
        var created = (DateTime)(await SlotAsync(2, "slow"))["lastSeen"]!;
        await Client.EventuallyAsync(async () =>
        {
            Assert.DoesNotMatch("^-", await _node.CallAsync("CLUSTER REPLSLOT ADVANCE 1 slow 0"));
            Assert.True((DateTime)(await SlotAsync(2, "slow"))["lastSeen"]! > created);
        });
    }

    [Fact]
    public async Task Slots_that_are_created_or_dropped_during_moves_are_in_all_children_or_in_none()
    {
        var moves = Task.Run(async () =>
        {
            foreach (string goal in (string[])["3", "1", "2"]) await _node.ReshardAsync(goal);
        });
        for (int number = 0; !moves.IsCompleted; number++)
        {
            await _node.CreateConsumerSlotAsync($"s{number}");
            await DropAsync($"s{number - 1}");
            foreach (var shard in JsonNode.Parse(await _http.GetStringAsync("api/slots"))!["shards"]!.AsArray())
            {
                if (shard!["life"] is not null) continue;
                // A child that is not open yet gives no answer.
                string ask = $"CLUSTER REPLSLOT ADVANCE {shard["shard"]}";
                Assert.Matches("^([0-9]|-TRYAGAIN)", await _node.CallAsync($"{ask} s{number} 0"));
                Assert.Matches("^-(NOSLOT|SEALED|TRYAGAIN)", await _node.CallAsync($"{ask} s{number - 1} 0"));
            }
        }

        await moves;
    }

    private async Task<JsonNode> SlotAsync(int shard, string name) =>
        JsonNode.Parse(await _http.GetStringAsync("api/slots"))!["shards"]!.AsArray().Single(row => (int)row!["shard"]! == shard)!["slots"]!
            .AsArray().Single(slot => (string?)slot!["name"] == name)!;

    private async Task DropAsync(string slot) => (await _http.DeleteAsync($"api/slots/{slot}")).EnsureSuccessStatusCode();

    /// <summary>Waits until these are the serving and the retired shards.</summary>
    private Task HasShardsAsync(params int[] shards) => Client.EventuallyAsync(async () => Assert.Equal(
        shards, JsonNode.Parse(await _http.GetStringAsync("api/slots"))!["shards"]!.AsArray().Select(row => (int)row!["shard"]!)));

    private Task<List<FeedBatch>> ReadToEndAsync(string slot = "audit", ClusterNode? node = null) =>
        (node ?? _node).ReadToEndAsync(slot, _deadline.Token);
}
