using Cluster.Feed;
using Cluster.Node.Tests.Import;
using Cluster.Node.Tests.Support;
using Xunit;
using Poll = Cluster.Scenarios.Harness.Poll;

namespace Cluster.Node.Tests.Feeds;

[Trait("Tier", "2")]
public sealed class ReshardedSlotTests(RunningNode node) : MoveFixture(node)
{
    [Fact]
    public async Task A_new_shard_that_has_lost_the_slot_gets_it_again_only_after_a_drop_that_ends_the_old_cursors()
    {
        using var feed = new FeedClient("mirror", [Http]);
        await feed.CreateAsync();
        await ExpectAsync(0, "", "slot", "create", "tail", "--kind", "consumer", "--at", Address);
        using var jobs = new FeedClient("jobs", [Http], new() { Source = FeedSource.Keys("{a}job") });
        await jobs.CreateAsync();
        string jobsCursor = (await jobs.ReadAsync(range: FeedRange.UntilNow).LastAsync()).Cursor;
        string cursor = (await feed.ReadAsync(range: FeedRange.UntilNow).LastAsync()).Cursor;
        await RunAsync("CLUSTER RESHARD 1 FORCE");
        await Poll.UntilAsync("the move ends", async () =>
            await RunAsync("CLUSTER RESHARD STATUS") is var status && status.Contains("state=finished") ? null : status);
        await feed.CreateAsync();
        await RunAsync("SADD missed 1", "SADD {a}new 1", "RENAME {a}new {a}job");
        var renamed = await jobs.ReadAsync(jobsCursor, FeedRange.UntilNow).SelectMany(batch => batch.Changes).ToListAsync();
        Assert.Equal("sadd {a}job 1", $"{Assert.Single(renamed)}");

        await ExpectAsync(0, "", "slot", "create", "tail", "--kind", "consumer", "--at", Address);
        await ExpectAsync(0, "dropped", "slot", "drop", "tail", "--shard", "3", "--at", Address);
        await ExpectAsync(1, "cluster slot drop tail", "slot", "create", "tail", "--kind", "consumer", "--shard", "3", "--at", Address);
        await ExpectAsync(0, "dropped", "slot", "drop", "mirror", "--shard", "3", "--at", Address);

        Assert.Contains("cluster slot drop mirror", (await Assert.ThrowsAsync<FeedException>(() => feed.CreateAsync())).Message);
        await ExpectAsync(1, "cluster slot drop mirror", "slot", "create", "mirror", "--kind", "elements", "--at", Address);
        await feed.DropAsync();
        await feed.CreateAsync();
        await Assert.ThrowsAsync<FeedException>(async () => await feed.ReadAsync(cursor, FeedRange.UntilNow).CountAsync());
    }
}
