using Cluster.Feed;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Releases;
using Xunit;

namespace Cluster.Scenarios;

[Trait("Tier", "2")]
public class SlotUpgradeScenarios
{
    [Fact]
    [Trait("Needs", "releases"), Trait("Guarantee", "G40")]
    public async Task A_consumer_slot_of_the_last_release_says_to_wait_for_the_upgrade_and_then_has_all_unconfirmed_changes()
    {
        using var cluster = new ThreeNodes();
        foreach (var node in cluster.All) node.Program = PastRelease.Program;
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        await RunAsync("CLUSTER REPLSLOT CREATE 0 audit", "SET early 1", "DEL early", "CLUSTER REPLSLOT ADVANCE 0 audit 1000000 NOW");
        await RunAsync("SET gone 1", "DEL gone", "SADD set 1");

        var leader = await cluster.LeaderOfMostAsync();
        var followers = cluster.Except(leader);
        await UpgradeAsync(followers[0]);
        var refusal = await Assert.ThrowsAsync<FeedException>(() => ReadAsync(followers[0], retryFor: TimeSpan.Zero));
        Assert.Equal(FeedError.Unavailable, refusal.Error);
        Assert.Contains("repeat this after all nodes are upgraded", refusal.Message);

        // A node of the last release must not answer with a copy, which would lack the deletion.
        await UpgradeAsync(leader);
        Assert.Equal(FeedError.NoSlot, (await Assert.ThrowsAsync<FeedException>(() => ReadAsync(followers[1], Poll.Patience))).Error);

        await UpgradeAsync(followers[1]);
        Assert.Equal(["set gone 1", "del gone", "flush  0 16383 ALL", "sadd set 1"], await ReadAsync(leader, Poll.Patience));

        async Task RunAsync(params string[] commands)
        {
            using var client = cluster.All[0].Connect();
            foreach (string command in commands) Assert.NotEqual(ReplyKind.Error, (await client.AnswerAsync(command.Split(' '))).Kind);
        }

        async Task UpgradeAsync(Member node)
        {
            await node.KillAsync();
            node.Program = null;
            await node.StartAsync();
            await cluster.IsWholeAsync();
        }
    }

    /// <summary>The changes of database 0.</summary>
    private static async Task<string[]> ReadAsync(Member node, TimeSpan retryFor)
    {
        var options = new FeedClientOptions { TakesEdits = true, RetryFor = retryFor };
        using var feed = new FeedClient("audit", [new Uri($"http://127.0.0.1:{node.HttpPort}/")], options);
        var changes = feed.ReadAsync(range: FeedRange.UntilNow).SelectMany(batch => batch.Changes);
        return await changes.Where(change => change.Database == 0).Select(change => $"{change}").ToArrayAsync();
    }
}
