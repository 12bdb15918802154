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
