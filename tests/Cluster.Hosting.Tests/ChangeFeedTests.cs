using System.Net;
using System.Text.Json.Nodes;
using Cluster.Feed;
using Xunit;

namespace Cluster.Hosting.Tests;

public sealed class ChangeFeedTests : IDisposable
{
    private readonly CancellationTokenSource _deadline = new(2 * Client.Patience);
    private readonly HttpClient _http = new();

    public void Dispose()
    {
        _deadline.Dispose();
        _http.Dispose();
    }

    [Fact]
    public async Task A_consumer_slot_is_read_after_a_cursor_or_else_after_what_it_has_confirmed()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "2");
        Assert.Equal(FeedError.NoSlot, await node.RefusalAsync("audit"));
        await node.CallAsync("SET earlier 1");
        await node.CreateConsumerSlotAsync("audit");
        Assert.Equal(("+OK", "+OK"), (await node.CallAsync("SET a 1"), await node.CallAsync("SET b 2")));
        var first = await node.ReadUntilNowAsync("audit");
        Assert.Equal(["set a 1", "set b 2"], first.Texts().Order());

        Assert.Equal(":1", await node.CallAsync("DEL a"));
        Assert.Equal(["del a"], (await node.ReadUntilNowAsync("audit", first[^1].Cursor)).Texts());
        Assert.Equal(["del a", "set a 1", "set b 2"], (await node.ReadUntilNowAsync("audit")).Texts().Order());
        await node.ConfirmAsync("audit", first[^1]);
        Assert.Equal(["del a"], (await node.ReadUntilNowAsync("audit")).Texts());

        using var feed = node.Feed("audit", takesEdits: true);
        var copy = await feed.ReadAsync(range: FeedRange.FromCopy | FeedRange.UntilNow).ToListAsync();
        Assert.Contains(copy.SelectMany(batch => batch.Changes), change => change.Key.Span.SequenceEqual("earlier"u8));
    }

    [Fact]
    public async Task A_feed_has_all_databases()
    {
        await using var node = await ClusterNode.StartAsync();
        await node.CreateConsumerSlotAsync("audit");
        await node.RepliesAsync("SELECT 3", "SET a 1");
        var change = Assert.Single((await node.ReadUntilNowAsync("audit")).SelectMany(batch => batch.Changes));
        Assert.Equal((3, "set a 1"), (change.Database, $"{change}"));
    }

    [Fact, Trait("Guarantee", "G40")]
    public async Task A_slot_whose_records_lack_notes_gets_its_strings_and_then_a_copy()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "1");
        string start = (await node.CallAsync("CLUSTER REPLSLOT CREATE 0 holder ARCHIVER"))!;
        await node.RepliesAsync("SET gone 1", "DEL gone", "SADD set 1");
        Assert.Equal(start, await node.CallAsync($"CLUSTER REPLSLOT CREATE 0 audit FROM {start}"));

        foreach (string slot in (string[])["holder", "audit"])
        {
            var changes = (await node.ReadUntilNowAsync(slot)).SelectMany(batch => batch.Changes).Where(change => change.Database == 0);
            Assert.Equal(["set gone 1", "del gone", "flush  0 16383 ALL", "sadd set 1"], changes.Select(change => $"{change}"));
        }

        string cursor = (await node.ReadUntilNowAsync("audit"))[^1].Cursor;
        await node.CallAsync("SADD set 2");
        Assert.Equal(["sadd set 2"], (await node.ReadUntilNowAsync("audit", cursor)).Texts());
    }

    [Fact]
    public async Task A_consumer_slot_is_refused_while_a_shard_lacks_it()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "2");
        await node.CallAsync("CLUSTER REPLSLOT CREATE 0 audit");
        await node.CallAsync("SET b 1");
        Assert.Equal(FeedError.NoSlot, await node.RefusalAsync("audit"));

        await node.CreateConsumerSlotAsync("audit");
        Assert.Equal(["set b 1"], (await node.ReadUntilNowAsync("audit")).Texts());
    }

    [Fact]
    public async Task A_slot_without_a_kind_suits_a_consumer_with_or_without_edits()
    {
        await using var node = await ClusterNode.StartAsync();
        await node.CallAsync("RPUSH list a x b");
        (await _http.PostAsync(new Uri(node.HttpAddress, "api/slots/plain"), null)).EnsureSuccessStatusCode();
        using FeedClient without = node.Feed("plain"), with = node.Feed("plain", takesEdits: true);
        await without.CreateAsync();
        await with.CreateAsync();

        var copy = await node.ReadUntilNowAsync("plain");
        await node.CallAsync("LREM list 0 x");
        Assert.Equal(["rpush list a x b"], copy.Texts());
        Assert.Equal(["lremat list 1"], (await without.ReadAsync(copy[^1].Cursor, FeedRange.UntilNow).ToListAsync()).Texts());
    }

    [Fact]
    public async Task A_consumer_that_takes_no_edits_fails_at_one_instead_of_skipping_it()
    {
        await using var node = await ClusterNode.StartAsync();
        using FeedClient without = node.Feed("cheap"), with = node.Feed("cheap", takesEdits: true);
        await with.CreateAsync();
        await node.CallAsync("RPUSH list a x b");
        string cursor = (await without.ReadAsync(range: FeedRange.UntilNow).LastAsync()).Cursor;
        await node.CallAsync("LREM list 0 x");

        var refusal = await Assert.ThrowsAsync<FeedException>(async () => await without.ReadAsync(cursor, FeedRange.UntilNow).CountAsync());
        Assert.Equal(FeedError.Refused, refusal.Error);
        Assert.Equal(["lrem list 0 x"], (await node.ReadUntilNowAsync("cheap", cursor)).Texts());
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_node_that_joins_later_has_the_limits_the_history_and_the_feed()
    {
        await using var first = await ClusterNode.StartAsync();
        (await _http.PutAsync(new Uri(first.HttpAddress, "api/slots?maxBytes=123456789"), null)).EnsureSuccessStatusCode();
        int slots = 0;
        await Client.EventuallyAsync(async () =>
        {
            // What the manager finds at its first review is no event.
            await first.CreateConsumerSlotAsync($"s{slots++}");
            Assert.NotEmpty((await SettingsOfAsync(first))["history"]!.AsArray());
        });
        Assert.Equal("+OK", await first.CallAsync("SET a 1"));

        await using var second = await ClusterNode.StartAsync(options => options.SeedNodes.Add(first.SeedAddress));
        Assert.Equal(123456789, (long)(await SettingsOfAsync(second))["maxBytes"]!);
        await Client.EventuallyAsync(async () =>
            Assert.Equal($"{(await SettingsOfAsync(first))["history"]}", $"{(await SettingsOfAsync(second))["history"]}"));
        await second.WaitUntilReplicatedAsync(_deadline.Token);
        Assert.Equal(["set a 1"], (await second.ReadUntilNowAsync("s0")).Texts());

        (await _http.PutAsync(new Uri(second.HttpAddress, "api/slots?maxBytes=99999999"), null)).EnsureSuccessStatusCode();
        Assert.Equal(99999999, (long)(await SettingsOfAsync(first))["maxBytes"]!);
        await Task.WhenAll(first.DisposeAsync().AsTask(), second.DisposeAsync().AsTask());
    }

    [Fact, Trait("Guarantee", "G40")]
    public async Task A_cursor_that_the_slot_has_passed_gets_all_later_changes_until_their_log_is_gone()
    {
        await using var node = await ClusterNode.StartAsync(options =>
        {
            options.Settings["cluster.shards"] = "1";
            options.Settings["cluster.segment-bytes"] = "64KiB";
            options.Settings["cluster.wal-keep-bytes"] = "128KiB";
            options.Settings["cluster.merge.min-bytes"] = "0";
            options.Settings["cluster.merge.garbage-percent"] = "1";
        });
        await node.CreateConsumerSlotAsync("audit");
        string early = (await node.ReadUntilNowAsync("audit"))[^1].Cursor;
        await node.CallAsync("SET a 1");
        await node.ConfirmAsync("audit", (await node.ReadUntilNowAsync("audit"))[^1]);
        Assert.Equal(["set a 1"], (await node.ReadUntilNowAsync("audit", early)).Texts());

        await Client.EventuallyAsync(async () =>
        {
            await node.RepliesAsync([.. Enumerable.Repeat($"SET a {new string('x', 4096)}", 32)]);
            await node.ConfirmAsync("audit", (await node.ReadUntilNowAsync("audit"))[^1]);
            Assert.Equal(FeedError.Gap, await node.RefusalAsync("audit", early));
        });
    }

    [Fact]
    public async Task A_slot_begins_where_it_was_asked_to_or_is_not_created()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "1");
        await node.CallAsync("SET a 1");
        string start = (await node.CallAsync("CLUSTER REPLSLOT CREATE 0 first"))!;
        await node.CallAsync("SET b 2");
        await Client.EventuallyAsync(async () => Assert.DoesNotContain("\"restartLsn\":1,", await SlotsOfAsync(node)));

        foreach (string slot in (string[])["first", "late"])
        {
            using var late = await _http.PostAsync(new Uri(node.HttpAddress, $"api/slots/{slot}?kind=consumer&from=1"), null);
            Assert.Equal(HttpStatusCode.Conflict, late.StatusCode);
            Assert.Contains("cannot begin at that LSN", await late.Content.ReadAsStringAsync());
        }

        Assert.Contains("cannot begin at that LSN", await node.CallAsync("CLUSTER REPLSLOT CREATE 0 late FROM 1"));
        Assert.DoesNotContain("\"late\"", await SlotsOfAsync(node));
        using var exact = await _http.PostAsync(new Uri(node.HttpAddress, $"api/slots/exact?kind=consumer&from={start}"), null);
        Assert.Equal($$"""{"slot":"exact","shards":[{"shard":0,"restartLsn":{{start}}}]}""", await exact.Content.ReadAsStringAsync());
        Assert.Equal(["set b 2"], (await node.ReadUntilNowAsync("exact")).Texts());
    }

    private Task<string> SlotsOfAsync(ClusterNode node) => _http.GetStringAsync(new Uri(node.HttpAddress, "api/slots"));

    private async Task<JsonNode> SettingsOfAsync(ClusterNode node) =>
        JsonNode.Parse(await _http.GetStringAsync(new Uri(node.HttpAddress, "api/slots?view=history")))!;
}
