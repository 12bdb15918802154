using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Cluster.Actors.Slots.Changes;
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
    public async Task Changes_of_all_shards_resume_after_a_stored_position_or_a_confirmation()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "2");
        var feed = node.Changes("audit");
        Assert.False((await Assert.ThrowsAsync<ChangeFeedException>(() => TakeAsync(feed.ReadAsync(), 1))).IsTransient);
        await feed.CreateAsync();
        Assert.Equal(("+OK", "+OK"), (await node.CallAsync("SET a 1"), await node.CallAsync("SET b 2")));
        var first = await TakeAsync(feed.ReadAsync(), 2);
        var positions = first.GroupBy(batch => batch.Shard).ToDictionary(shard => shard.Key, shard => shard.Last().Through);
        Assert.Equal(2, positions.Count);

        Assert.Equal("+OK", await node.CallAsync("SET a 3"));
        Assert.Equal("a=3", TextOf(await TakeAsync(feed.ReadAsync(positions), 1)));
        Assert.Equal("a=1 a=3 b=2", TextOf(await TakeAsync(feed.ReadAsync(), 3)));
        foreach (var batch in first) await feed.ConfirmAsync(batch);
        Assert.Equal("a=3", TextOf(await TakeAsync(feed.ReadAsync(), 1)));
        Assert.Equal("a=1 b=2", TextOf(first));

        var waiting = TakeAsync(feed.ReadAsync(), 2);
        await node.DisposeAsync();
        Assert.True((await Assert.ThrowsAsync<ChangeFeedException>(() => waiting)).IsTransient);
    }

    [Fact]
    public async Task Under_the_set_of_defaults_a_feed_has_all_databases()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Defaults = "0.5");
        var feed = node.Changes("audit");
        await feed.CreateAsync();
        await node.RepliesAsync("SELECT 3", "SET a 1");
        Assert.Equal("a=1", TextOf(await TakeAsync(feed.ReadAsync(), 1)));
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
            await first.Changes($"s{slots++}").CreateAsync();
            Assert.NotEmpty((await SettingsOfAsync(first))["history"]!.AsArray());
        });
        Assert.Equal("+OK", await first.CallAsync("SET a 1"));

        await using var second = await ClusterNode.StartAsync(options => options.SeedNodes.Add(first.SeedAddress));
        Assert.Equal(123456789, (long)(await SettingsOfAsync(second))["maxBytes"]!);
        await Client.EventuallyAsync(async () =>
            Assert.Equal($"{(await SettingsOfAsync(first))["history"]}", $"{(await SettingsOfAsync(second))["history"]}"));
        await second.WaitUntilReplicatedAsync(_deadline.Token);
        Assert.Equal("a=1", TextOf(await TakeAsync(second.Changes("s0").ReadAsync(), 1)));

        (await _http.PutAsync(new Uri(second.HttpAddress, "api/slots?maxBytes=99999999"), null)).EnsureSuccessStatusCode();
        Assert.Equal(99999999, (long)(await SettingsOfAsync(first))["maxBytes"]!);
        await Task.WhenAll(first.DisposeAsync().AsTask(), second.DisposeAsync().AsTask());
    }

    [Fact]
    public async Task A_feed_has_database_0_unless_others_are_chosen()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "1");
        var feed = node.Changes("audit");
        await feed.CreateAsync();
        foreach (string command in (string[])["SET a 1", "COPY a b DB 1", "SET c 2"]) await node.CallAsync(command);
        Assert.Equal("a=1 c=2", TextOf(await TakeAsync(feed.ReadAsync(), 2)));
        Assert.Equal("b=1", TextOf(await TakeAsync(feed.OfDatabase(1).ReadAsync(), 1)));
        Assert.Equal("a=1 b=1 c=2", TextOf(await TakeAsync(feed.OfAllDatabases().ReadAsync(), 3)));
    }

    [Fact, Trait("Guarantee", "G40")]
    public async Task A_position_is_refused_if_the_slot_has_passed_a_change_after_it()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "1");
        var feed = node.Changes("audit");
        await feed.CreateAsync();
        for (int i = 0; i < 10; i++) Assert.Equal("+OK", await node.CallAsync($"SET k{i} {i}"));
        long[] lsns = [.. (await TakeAsync(feed.ReadAsync(), 10)).SelectMany(batch => batch.Changes).Select(change => change.Lsn.Value)];
        await feed.ConfirmAsync(new ChangeBatch(0, lsns[6], []));

        var positions = new Dictionary<int, long> { [0] = lsns[1] };
        foreach (var reading in new[] { feed.ReadAsync(0, lsns[1]), feed.ReadAsync(positions) })
        {
            var gap = await Assert.ThrowsAsync<ChangeFeedException>(() => TakeAsync(reading, 1));
            Assert.False(gap.IsTransient);
            Assert.Contains($"has passed the change at LSN {lsns[2]} ", gap.Message);
        }

        using var reply = await _http.GetAsync(new Uri(node.HttpAddress, $"api/changes/audit?shard=0&after={lsns[5]}"), _deadline.Token);
        Assert.Equal(HttpStatusCode.Conflict, reply.StatusCode);
        Assert.Contains($"has passed the change at LSN {lsns[6]} ", await reply.Content.ReadAsStringAsync());
        Assert.Equal("k7=7 k8=8 k9=9", TextOf(await TakeAsync(feed.ReadAsync(0, lsns[6]), 3)));
    }

    [Fact]
    public async Task A_position_before_the_slot_is_accepted_if_no_change_lies_between_them()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "1");
        var feed = node.Changes("audit");
        await feed.CreateAsync();
        await node.CallAsync("SET a 1");
        long stored = (await TakeAsync(feed.ReadAsync(), 1))[^1].Through;
        await node.CallAsync("COPY a other DB 1");
        await feed.ConfirmAsync((await TakeAsync(feed.OfDatabase(1).ReadAsync(), 1))[^1]);
        await node.CallAsync("SET b 2");
        Assert.Equal("b=2", TextOf(await TakeAsync(feed.ReadAsync(0, stored), 1)));
    }

    [Theory]
    [InlineData("later", HttpStatusCode.OK, "warning", "later than asked: its feed lacks any change from LSN 1 to")]
    [InlineData("refuse", HttpStatusCode.Conflict, "error", "cannot begin at that LSN")]
    public async Task A_slot_that_cannot_begin_where_it_was_asked_to_says_so(string rule, HttpStatusCode status, string field, string text)
    {
        await using var node = await ClusterNode.StartAsync(options =>
        {
            options.Settings["cluster.shards"] = "1";
            options.Settings["cluster.slots.unavailable-start"] = rule;
        });
        await node.CallAsync("SET a 1");
        string start = (await node.CallAsync("CLUSTER REPLSLOT CREATE 0 first"))!;
        await node.CallAsync("SET b 2");
        await Client.EventuallyAsync(async () => Assert.DoesNotContain("\"restartLsn\":1,", await SlotsOfAsync(node)));

        foreach (string slot in (string[])["first", "late"])
        {
            using var late = await _http.PostAsync(new Uri(node.HttpAddress, $"api/slots/{slot}?from=1"), null);
            Assert.Equal(status, late.StatusCode);
            Assert.Contains(text, (string?)JsonNode.Parse(await late.Content.ReadAsStringAsync())!["shards"]![0]![field]);
        }

        Assert.Equal(status == HttpStatusCode.OK, (await SlotsOfAsync(node)).Contains("\"late\"", StringComparison.Ordinal));
        using var exact = await _http.PostAsync(new Uri(node.HttpAddress, $"api/slots/exact?from={start}"), null);
        Assert.Equal($$"""{"slot":"exact","shards":[{"shard":0,"restartLsn":{{start}}}]}""", await exact.Content.ReadAsStringAsync());
        Assert.Equal("b=2", TextOf(await TakeAsync(node.Changes("exact").ReadAsync(), 1)));
    }

    private Task<string> SlotsOfAsync(ClusterNode node) => _http.GetStringAsync(new Uri(node.HttpAddress, "api/slots"));

    private static string TextOf(List<ChangeBatch> batches) => string.Join(' ', batches.SelectMany(batch => batch.Changes)
        .Select(change => $"{Encoding.UTF8.GetString(change.Key.Span)}={Encoding.UTF8.GetString(change.Value.Span)}").Order());

    private async Task<JsonNode> SettingsOfAsync(ClusterNode node) =>
        JsonNode.Parse(await _http.GetStringAsync(new Uri(node.HttpAddress, "api/slots?view=history")))!;

    private async Task<List<ChangeBatch>> TakeAsync(IAsyncEnumerable<ChangeBatch> feed, int changes)
    {
        var batches = new List<ChangeBatch>();
        await foreach (var batch in feed.WithCancellation(_deadline.Token))
        {
            batches.Add(batch);
            if ((changes -= batch.Changes.Count) <= 0) break;
        }

        return batches;
    }
}
