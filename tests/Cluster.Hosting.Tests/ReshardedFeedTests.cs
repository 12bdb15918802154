using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Cluster.Actors.Slots.Changes;
using Xunit;

namespace Cluster.Hosting.Tests;

[Trait("Tier", "2")]
public sealed class ReshardedFeedTests : IAsyncLifetime, IDisposable
{
    private readonly CancellationTokenSource _deadline = new(2 * Client.Patience);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private ClusterNode _node = null!;

    private ChangeSubscription Feed => _node.Changes("audit");

    public async Task InitializeAsync()
    {
        _node = await ClusterNode.StartAsync(options =>
        {
            (options.Settings["cluster.shards"], options.Settings["cluster.keep-retired-shards"]) = ("2", "1s");
            options.Settings["cluster.write-timeout"] = "60s";
        });
        _http.BaseAddress = _node.HttpAddress;
        await Feed.CreateAsync();
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    public void Dispose()
    {
        _deadline.Dispose();
        _http.Dispose();
    }

    [Fact]
    public async Task A_subscription_on_a_replica_follows_a_move()
    {
        await using var second = await ClusterNode.StartAsync(options => options.SeedNodes.Add(_node.SeedAddress));
        await second.WaitUntilReplicatedAsync(_deadline.Token);
        Task<List<ChangeBatch>>[] live = [ReadToEndAsync(), ReadToEndAsync(node: second)];
        await _node.CallAsync("SET a 1");
        await _node.ReshardAsync("1");
        await _node.CallAsync("SET end 1");
        Assert.All(await Task.WhenAll(live), batches => Assert.Equal(["a=1", "end=1"], TextOf(batches)));
        await Task.WhenAll(_node.DisposeAsync().AsTask(), second.DisposeAsync().AsTask());
    }

    [Fact]
    public async Task A_subscription_gets_each_change_once_and_in_its_key_s_order_live_and_afterwards()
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
        string[] expected = [.. "abcdef".SelectMany(key => Enumerable.Range(1, rounds).Select(value => $"{key}={value}")), "end=1"];
        foreach (var batches in (List<ChangeBatch>[])[await live, await ReadToEndAsync()])
            Assert.Equal(expected, TextOf(batches).OrderBy(change => change.StartsWith("end", StringComparison.Ordinal) ? 'z' : change[0]));
    }

    [Fact]
    public async Task Confirming_a_child_confirms_its_parents_which_are_then_dropped()
    {
        await _node.CallAsync("SET a 1");
        await _node.ReshardAsync("1");
        await _node.CallAsync("SET end 1");
        Assert.Equal([0, 1, 2], Feed.Shards);
        await Feed.ConfirmAsync((await ReadToEndAsync())[^1]);
        await _node.CallAsync("SET end 2");
        Assert.Equal(["end=2"], TextOf(await ReadToEndAsync()));
        await Client.EventuallyAsync(() => Task.Run(() => Assert.Equal([2], Feed.Shards)));
        Assert.Equal(["end=2"], TextOf(await ReadToEndAsync()));
        var end = await Assert.ThrowsAsync<ChangeFeedException>(async () => await Feed.ReadAsync(shard: 0).ToListAsync(_deadline.Token));
        Assert.Equal((false, 2), (end.IsTransient, Assert.Single(end.Children)));
    }

    [Fact]
    public async Task A_position_in_a_dropped_shard_is_refused_unless_it_is_that_shard_s_end()
    {
        await _node.CallAsync("SET b 1");
        var early = await Feed.ReadAsync(shard: 0).FirstAsync(batch => batch.Changes.Count > 0, _deadline.Token);
        await _node.CallAsync("SET b 2");
        await _node.ReshardAsync("1");
        await _node.CallAsync("SET end 1");
        var batches = await ReadToEndAsync();
        string[] last = [.. batches.GroupBy(batch => batch.Shard).Select(shard => shard.Last().Position)];
        string ended = batches.Last(batch => batch.Shard == 0).Position;
        string stream = await _http.GetStringAsync($"api/changes/audit?shard=0&after={early.Position}");
        var lines = stream.TrimEnd().Split('\n').Select(line => JsonNode.Parse(line)!).ToArray();
        Assert.Equal(["2"], lines.Select(line => (string?)line["value"]).OfType<string>());
        Assert.Equal((string)lines[^2]["position"]!, (string?)lines[^1]["position"]);

        await Feed.ConfirmAsync(batches[^1]);
        await Client.EventuallyAsync(() => Task.Run(() => Assert.Equal([2], Feed.Shards)));
        await _node.CallAsync("SET end 2");

        Assert.Equal(["end=2"], TextOf(await ReadToEndAsync(Feed.After(last))));
        var behind = Feed.After([early.Position]);
        Assert.Contains("are gone", (await Assert.ThrowsAsync<ChangeFeedException>(() => ReadToEndAsync(behind))).Message);
        Assert.Equal(HttpStatusCode.Gone, await StatusAsync($"shard=0&after={ended}"));
        Assert.Equal(HttpStatusCode.Gone, await StatusAsync($"shard=0&after={lines[^1]["position"]}"));
        await Client.EventuallyAsync(async () =>
            Assert.Equal(HttpStatusCode.Gone, await StatusAsync($"shard=0&after={early.Through}")));
        Assert.Equal(HttpStatusCode.Conflict, await StatusAsync($"shard=0&after={early.Position}"));
        var lost = await Assert.ThrowsAsync<ChangeFeedException>(async () => await behind.ReadAsync(shard: 0).ToListAsync(_deadline.Token));
        Assert.Equal((false, 0), (lost.IsTransient, lost.Children.Count));
    }

    [Fact]
    public async Task A_position_of_another_history_or_shard_is_refused_where_its_LSN_would_skip_changes()
    {
        await using var earlier = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "1");
        await earlier.Changes("audit").CreateAsync();
        for (int i = 0; i < 20; i++) await earlier.CallAsync("INCR b");
        await earlier.CallAsync("SET end 1");
        var old = (await ReadToEndAsync(node: earlier))[^1];
        for (int i = 0; i < 50; i++) await _node.CallAsync("INCR b");

        var bare = await Feed.ReadAsync(shard: 0, old.Through).FirstAsync(_deadline.Token);
        Assert.NotEqual("b=1", TextOf([bare]).First());
        var refusal = await Assert.ThrowsAsync<ChangeFeedException>(() => ReadToEndAsync(Feed.After([old.Position]).OfAllDatabases()));
        Assert.Contains("before a restore", refusal.Message);
        Assert.Equal(HttpStatusCode.Conflict, await StatusAsync($"shard=0&after={old.Position}"));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync($"shard=0&after={bare.Position}"));
        Assert.Equal(HttpStatusCode.BadRequest, await StatusAsync($"shard=1&after={bare.Position}"));
        Assert.Equal(HttpStatusCode.BadRequest, await StatusAsync("shard=0&after=-1"));
    }

    [Fact]
    public async Task A_parent_s_stream_ends_with_an_error_that_names_its_children()
    {
        await _node.CallAsync("SET b 1");
        var stream = _http.GetStringAsync("api/changes/audit?shard=0");
        await _node.ReshardAsync("3");
        var lines = (await stream).TrimEnd().Split('\n').Select(line => JsonNode.Parse(line)!).ToArray();
        Assert.Equal(["b"], lines.Select(line => (string?)line["key"]).OfType<string>());
        Assert.Contains("have ended", (string?)lines[^1]["error"]);
        Assert.Equal("[2,3] [0,1]", $"{lines[^1]["children"]!.ToJsonString()} {lines[^1]["parents"]!.ToJsonString()}");

        var shards = JsonNode.Parse(await _http.GetStringAsync("api/slots"))!["shards"]!;
        Assert.Equal(("retired", "[0,1]"), ((string?)shards[0]!["life"], shards[3]!["parents"]!.ToJsonString()));
        Assert.StartsWith("-SEALED", await _node.CallAsync("CLUSTER REPLSLOT CREATE 0 late"));
        using var again = await _http.GetAsync("api/changes/audit?shard=0&after=1000000");
        Assert.Equal(HttpStatusCode.Gone, again.StatusCode);

        // The parent lacks this slot, so it has given up every change.
        long lsn = (long)lines.Single(line => line["key"] is not null)["lsn"]!;
        using var passed = await _http.GetAsync($"api/changes/late?shard=0&after={lsn - 1}");
        Assert.Equal(HttpStatusCode.Conflict, passed.StatusCode);
        using var finished = await _http.GetAsync($"api/changes/late?shard=0&after={lsn}");
        Assert.Contains("have ended", await finished.Content.ReadAsStringAsync());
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
        Assert.DoesNotMatch("^-", await _node.CallAsync("CLUSTER REPLSLOT CREATE 2 early FROM 1"));
        await _node.CallAsync("SET end 1");
        Assert.Equal(["end=1"], TextOf(await ReadToEndAsync("early")));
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
        await Client.EventuallyAsync(() => Task.Run(() => Assert.Equal([0, 3, 4], Feed.Shards)));
        await Feed.DropAsync();
        await Client.EventuallyAsync(() => Task.Run(() => Assert.Equal([3, 4], Feed.Shards)));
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
            await _node.Changes($"s{number}").CreateAsync();
            await _node.Changes($"s{number - 1}").DropAsync();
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

    private static IEnumerable<string> TextOf(IEnumerable<ChangeBatch> batches) => batches.SelectMany(batch => batch.Changes)
        .Select(change => $"{Encoding.UTF8.GetString(change.Key.Span)}={Encoding.UTF8.GetString(change.Value.Span)}");

    private async Task<JsonNode> SlotAsync(int shard, string name) =>
        JsonNode.Parse(await _http.GetStringAsync("api/slots"))!["shards"]!.AsArray().Single(row => (int)row!["shard"]! == shard)!["slots"]!
            .AsArray().Single(slot => (string?)slot!["name"] == name)!;

    private async Task<HttpStatusCode> StatusAsync(string query)
    {
        using var reply = await _http.GetAsync($"api/changes/audit?{query}", HttpCompletionOption.ResponseHeadersRead);
        return reply.StatusCode;
    }

    private Task<List<ChangeBatch>> ReadToEndAsync(string slot = "audit", ClusterNode? node = null) =>
        ReadToEndAsync((node ?? _node).Changes(slot));

    /// <summary>Until the key "end" changes.</summary>
    private async Task<List<ChangeBatch>> ReadToEndAsync(ChangeSubscription feed)
    {
        var batches = new List<ChangeBatch>();
        await foreach (var batch in feed.ReadAsync(cancellationToken: _deadline.Token))
        {
            batches.Add(batch);
            if (batch.Changes.Any(change => change.Key.Span.SequenceEqual("end"u8))) break;
        }

        return batches;
    }
}
