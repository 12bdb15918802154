using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Upkeep.Expiry;

public sealed class FieldSweepTests : ShardTestKit
{
    [Theory, Trait("Tier", "2"), InlineData(3), InlineData(1)]
    public async Task After_a_failover_or_restart_expired_fields_leave_every_replica_without_being_read(int nodes)
    {
        // On a busy machine the large writes must cause neither an election nor a timeout.
        using var shards = new TestShards(
            Sys, nodes, bufferBytes: 64 << 10, settings: s => s with { ElectionTimeout = 4 * s.ElectionTimeout, WriteTimeout = Patience });
        shards.StartAll();
        var leader = await LeaderOf(shards);
        var client = leader.Client();
        await client.SetUntilAcknowledged(0, "ready", "1");
        await client.Call(0, "hset", "mixed", "stays", "1");
        string[] fields = [.. Enumerable.Range(0, 6000).Select(i => $"f{i}")];
        foreach (string key in (string[])["mixed", "whole"])
            Assert.Equal(":1", await client.Call(0, ["hsetex", key, "PX", "1000", "FIELDS", "3000", .. fields]));
        await client.Call(0, "rename", "mixed", "renamed");

        await leader.Kill();
        leader.Start();
        await leader.Client().SetUntilAcknowledged(0, "again", "1");
        await Until(() => shards.Nodes.All(node => node.Store is { PageCount: 0, MarkerCount: 0, Count: 3 }));
        Assert.Equal("*1 $5 stays", await leader.Client().Call(0, "hkeys", "renamed"));
    }

    [Fact]
    public async Task FLUSHALL_removes_the_timers()
    {
        using var shards = new TestShards(Sys, nodes: 1);
        shards.StartAll();
        var node = await LeaderOf(shards);
        await node.Client().Call(0, "hsetex", "h", "EX", "3600", "FIELDS", "1", "f", "v");
        Assert.True(node.Store.HasTimers);
        await node.Client().One(0, b => b.Add(CommandKind.FlushAll));
        Assert.False(node.Store.HasTimers);
    }
}
