using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Reads;

/// <summary>How old READONLY reads may be.</summary>
public sealed class StalenessTests : ShardTestKit
{
    [Fact]
    [Trait("Guarantee", "G21")]
    public async Task An_isolated_replica_rejects_bounded_reads_and_names_its_leader_and_lag()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "key", "before");
        var leader = await LeaderOf(shards);
        var follower = shards.Nodes.First(node => node != leader);
        var reader = follower.Client();
        reader.ReadOnly = true;
        reader.MaxStaleness = TimeSpan.FromSeconds(10);
        // A new replica forwards its reads until it has been fresh once, so a reply does not show that it has the key.
        await Until(() => follower.Cell.FreshAt != 0 && follower.Cell.CommitLsn == leader.Cell.CommitLsn);
        Assert.Equal("before", await reader.Get(0, "key"));

        shards.Network.Isolate(follower.Id);
        reader.MaxStaleness = TimeSpan.FromMilliseconds(300);
        await UntilHolds(
            async () =>
            {
                string refused = await reader.Get(0, "key");
                Assert.StartsWith("TRYAGAIN shard 0 on this node is up to ", refused, StringComparison.Ordinal);
                Assert.Contains(
                    shards.Nodes, node => node != follower && refused.Contains($"its leader {node.Id:N}", StringComparison.Ordinal));
                Assert.Contains("300 ms are allowed", refused, StringComparison.Ordinal);
            });
        reader.MaxStaleness = TimeSpan.Zero;
        Assert.Equal("before", await reader.Get(0, "key"));

        await shards.Nodes.First(node => node != follower).Client().SetUntilAcknowledged(0, "key", "after");
        shards.Network.Reconnect(follower.Id);
        reader.MaxStaleness = TimeSpan.FromMilliseconds(300);
        // The write is older than the bound, so a bounded read must see it.
        await UntilHolds(async () => Assert.Equal("after", await reader.Get(0, "key")));
        Assert.Matches(@"^shard=0 behind-ms=\d+ applied=\d+ leader=([0-9a-f]{40}|none) copy-needed=0$",
            await reader.One(0, batch => batch.Add(CommandKind.Staleness)));
    }

    [Fact]
    [Trait("Guarantee", "G21")]
    public async Task A_parked_replica_answers_reads_with_a_bound()
    {
        using var shards =
            new TestShards(Sys, nodes: 3, settings: s => s with { ParkAfter = TimeSpan.FromMilliseconds(100) }, parking: true);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "key", "value");
        await Until(() => shards.Nodes.All(node => node.Cell.Parked));
        foreach (var node in shards.Nodes)
        {
            var reader = node.Client();
            reader.ReadOnly = true;
            reader.MaxStaleness = TimeSpan.FromSeconds(5);
            await UntilHolds(async () => Assert.Equal("value", await reader.Get(0, "key")));
        }
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G21")]
    public async Task A_new_leader_makes_no_replica_fresh_before_it_commits_in_its_term()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "key", "before");
        var old = await LeaderOf(shards);
        await Until(() => shards.Nodes.All(node => node.Cell.CommitLsn == old.Cell.CommitLsn));
        var known = new Lsn(old.Cell.CommitLsn);
        // The others get the record, and never hear from the old leader that it was committed.
        shards.Network.Passes = (from, _, message) =>
            from != old.Id || message is not PullAnswerMessage answer || answer.Answer.Commit <= known;
        Assert.Equal("OK", await old.Client().Set(0, "key", "after"));
        var last = new Lsn(old.Cell.AppendedLsn);
        var survivors = shards.Nodes.Where(node => node != old).ToArray();
        // The next leader cannot commit either: the acknowledgements of its first record are lost.
        shards.Network.Passes = (_, _, message) =>
            !(message is Ack ack && ack.Durable > last) && !(message is Pull pull && pull.Durable > last);
        shards.Network.Isolate(old.Id);
        // By then the write is older than the bound.
        await Until(() => survivors.Any(node => node.Cell.State == ShardState.Leading));

        int answers = 0;
        for (var reading = System.Diagnostics.Stopwatch.StartNew(); reading.Elapsed < TimeSpan.FromSeconds(2);)
        {
            if (survivors.FirstOrDefault(node => node.Cell.State != ShardState.Leading) is not { } follower) continue;
            var reader = follower.Client();
            reader.ReadOnly = true;
            reader.MaxStaleness = TimeSpan.FromMilliseconds(300);
            Assert.NotEqual("before", await reader.Get(0, "key"));
            answers++;
        }

        Assert.NotEqual(0, answers);
        shards.Network.Passes = null;
        await UntilHolds(async () => Assert.Equal("after", await survivors[0].Client().Get(0, "key")));
    }
}
