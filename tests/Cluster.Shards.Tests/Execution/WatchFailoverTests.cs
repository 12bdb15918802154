using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

public sealed class WatchFailoverTests : ShardTestKit
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Guarantee", "G36")]
    public async Task The_next_leader_runs_a_transaction_only_if_its_watched_keys_are_unchanged(bool isKilled)
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "kept", "1");
        var leader = await LeaderOf(shards);
        var next = shards.Nodes.First(node => node != leader);
        var client = next.Client();
        foreach (string key in (string[])["rewritten", "deleted", "later"]) await client.SetUntilAcknowledged(0, key, "1");
        await client.Call(0, "hset", "hash", "field", "1");
        var tokens = new Dictionary<string, WatchToken>();
        foreach (string key in (string[])["kept", "absent", "rewritten", "deleted", "undone", "hash", "later"])
            tokens[key] = await client.Watch(0, key);
        await client.SetUntilAcknowledged(0, "rewritten", "1");
        await client.SetUntilAcknowledged(0, "undone", "1");
        await client.Submit(0, b => Array.ForEach(["deleted", "undone"], key => b.Add(CommandKind.Delete, TestClient.Bytes(key))));
        await client.Call(0, "hset", "hash", "field", "2");
        var afterRewrite = await client.Watch(0, "rewritten");

        await (isKilled ? leader.Kill() : MoveLeader(next));
        await client.SetUntilAcknowledged(0, "later", "2");

        var fresh = await client.Watch(0, "fresh");
        Assert.True(fresh.Term > tokens["kept"].Term);
        var kept = ("kept", tokens["kept"]);
        foreach (string key in (string[])["rewritten", "deleted", "undone", "hash", "later"])
            Assert.Equal((key, "nil"), (key, await Run(client, kept, (key, tokens[key]))));
        Assert.Equal("nil", await Run(client, ("rewritten", afterRewrite), ("rewritten", tokens["rewritten"])));
        Assert.Equal("1", await Run(client, kept, ("absent", tokens["absent"]), ("rewritten", afterRewrite), ("fresh", fresh)));
        await client.One(0, b => b.Add(CommandKind.FlushAll));
        Assert.Equal("nil", await Run(client, kept));
    }

    [Fact]
    public async Task The_next_leader_sees_an_uncommitted_change_and_an_expiry()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        var client = shards.Nodes[0].Client();
        await client.SetUntilAcknowledged(0, "expiring", "1");
        await client.Submit(0, b => b.Arguments.AddWithNumber(CommandKind.Expire, "expiring"u8, -1_000_000));
        var (expiring, written) = (await client.Watch(0, "expiring"), await client.Watch(0, "written"));
        var leader = await LeaderOf(shards);
        await MoveLeader(shards.Nodes.First(node => node != leader));

        Assert.Equal(["OK", "nil"], await client.Submit(0, b =>
        {
            b.Add(CommandKind.Set, "written"u8, "1"u8);
            TestClient.AddTransaction(b, Count, ("written", written));
        }));
        await UntilHolds(async () => Assert.Equal("nil", await client.Get(0, "expiring")));
        Assert.Equal("nil", await Run(client, ("expiring", expiring)));
    }

    [Fact]
    [Trait("Guarantee", "G36")]
    public async Task A_truncation_aborts_only_the_watch_that_saw_a_truncated_change()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "lost", "1");
        var leader = await LeaderOf(shards);
        var cutOff = leader.Client();
        await cutOff.SetUntilAcknowledged(0, "kept", "1");
        shards.Network.Isolate(leader.Id);
        cutOff.Policy = WritePolicy.Local;
        Assert.Equal("OK", await cutOff.Set(0, "lost", "2"));
        var (lost, kept) = (await cutOff.Watch(0, "lost"), await cutOff.Watch(0, "kept"));
        await leader.Kill();

        var client = shards.Nodes.First(node => node != leader).Client();
        for (int i = 0; i < 3; i++) await client.SetUntilAcknowledged(0, "other", "1");
        Assert.Equal("1", await client.Get(0, "lost"));
        Assert.Equal("nil", await Run(client, ("lost", lost)));
        Assert.Equal("nil", await Run(client, ("kept", kept with { Lsn = long.MaxValue })));
        Assert.Equal("1", await Run(client, ("kept", kept)));
    }

    [Fact]
    public async Task The_next_leader_aborts_a_watch_that_is_older_than_its_buffer()
    {
        using var shards = new TestShards(Sys, nodes: 3, bufferBytes: 64 << 10);
        shards.StartAll();
        var client = shards.Nodes[0].Client();
        await client.SetUntilAcknowledged(0, "k", "1");
        var token = await client.Watch(0, "k");
        await client.SetUntilAcknowledged(0, "k", "2");
        for (int i = 0; i < 60; i++) await client.SetUntilAcknowledged(0, "filler", new string('f', 8 << 10));
        var leader = await LeaderOf(shards);
        await MoveLeader(shards.Nodes.First(node => node != leader));

        Assert.Equal("nil", await Run(client, ("k", token)));
    }

    private static Task<string> Run(TestClient client, params (string Key, WatchToken Token)[] watches) =>
        client.Execute(0, Count, watches);

    private static void Count(CommandBatch batch) => batch.Arguments.AddWithNumber(CommandKind.Increment, "runs"u8, 1);
}
