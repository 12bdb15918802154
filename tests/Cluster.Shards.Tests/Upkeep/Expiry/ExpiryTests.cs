using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Upkeep.Expiry;

/// <summary>Expiry through the shard's actor. The leader deletes an expired key with a record.</summary>
public sealed class ExpiryTests : ShardTestKit
{
    private const long Hour = 3_600_000_000;

    [Fact, Trait("Tier", "2")]
    public async Task An_expired_key_is_invisible_to_later_commands()
    {
        using var shards = new TestShards(Sys, nodes: 1);
        shards.StartAll();
        var client = shards.Nodes[0].Client();

        // The key expired in 1970. The next command must not see it, with or without a sweep.
        Assert.Equal(["OK", "nil", "0", "-2", "0"], await client.Submit(0, b =>
        {
            b.Arguments.AddWithNumber(CommandKind.Set, "a"u8, 1, "old"u8, CommandFlags.Expires);
            b.Add(CommandKind.Get, "a"u8);
            b.Add(CommandKind.Exists, "a"u8);
            b.Add(CommandKind.TimeToLive, "a"u8);
            b.Add(CommandKind.Count);
        }));
        Assert.Equal(["OK", "OK", "new", "0"], await client.Submit(0, b =>
        {
            b.Arguments.AddWithNumber(CommandKind.Set, "b"u8, 1, "old"u8, CommandFlags.Expires);
            b.Arguments.AddWithNumber(CommandKind.Set, "b"u8, -Hour, "new"u8, CommandFlags.IfAbsent | CommandFlags.Expires);
            b.Add(CommandKind.Get, "b"u8);
            b.Add(CommandKind.Delete, "a"u8);
        }));
        Assert.Equal(["OK", "nil"], await client.Submit(0, b =>
        {
            b.Arguments.AddWithNumber(CommandKind.Set, "c"u8, 1, "old"u8, CommandFlags.Expires);
            b.Add(CommandKind.Set, "c"u8, "x"u8, CommandFlags.IfPresent);
        }));
    }

    [Fact]
    public async Task A_time_to_live_is_reported_and_the_next_SET_clears_it()
    {
        using var shards = new TestShards(Sys, nodes: 1);
        shards.StartAll();
        var client = shards.Nodes[0].Client();
        Assert.Equal("OK", await client.One(0, b => b.Arguments.AddWithNumber(CommandKind.Set, "a"u8, -Hour, "1"u8, CommandFlags.Expires)));
        Assert.InRange(long.Parse(await client.One(0, b => b.Add(CommandKind.TimeToLive, "a"u8))), 3_000_000, 3_600_000);
        Assert.Equal("1", await client.Get(0, "a"));
        Assert.Equal("OK", await client.Set(0, "a", "2"));
        Assert.Equal("-1", await client.One(0, b => b.Add(CommandKind.TimeToLive, "a"u8)));
        Assert.StartsWith("ERR", await client.One(0, b =>
            b.Arguments.AddWithNumber(CommandKind.Set, "a"u8, 0, "3"u8, CommandFlags.Expires)), StringComparison.Ordinal);
        Assert.Equal("2", await client.Get(0, "a"));
    }

    [Fact]
    public async Task Expired_keys_are_deleted_without_being_accessed()
    {
        using var shards = new TestShards(Sys, nodes: 1, bufferBytes: 64 << 10);
        shards.StartAll();
        var client = shards.Nodes[0].Client();
        byte[] filler = new byte[4 << 10];
        for (int i = 0; i < 60; i++)
            await client.One(
                0, b => b.Arguments.AddWithNumber(CommandKind.Set, TestClient.Bytes($"k{i}"), 1, filler, CommandFlags.Expires));
        await client.SetUntilAcknowledged(0, "stays", "1");

        // Their names have left memory by now, for the first ones at least.
        var until = DateTime.UtcNow + TimeSpan.FromSeconds(30);
        while (await client.Count(0) != "1") Assert.True(DateTime.UtcNow < until, "the keys are still counted");
        Assert.Equal("1", await client.Get(0, "stays"));
    }

    [Fact]
    public async Task No_replica_shows_an_expired_key()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        var client = shards.Nodes[0].Client();
        await client.SetUntilAcknowledged(0, "ready", "1");
        await client.One(0, b => b.Arguments.AddWithNumber(CommandKind.Set, "a"u8, 1, "old"u8, CommandFlags.Expires));
        await client.SetUntilAcknowledged(0, "mark", "1");
        foreach (var node in shards.Nodes)
        {
            var local = node.Client();
            local.ReadOnly = true;
            var until = DateTime.UtcNow + TimeSpan.FromSeconds(20);
            while (await local.Get(0, "mark") != "1") Assert.True(DateTime.UtcNow < until, "the replica follows");
            Assert.Equal(["nil", "0", "-2"], await local.Submit(0, b =>
            {
                b.Add(CommandKind.Get, "a"u8);
                b.Add(CommandKind.Exists, "a"u8);
                b.Add(CommandKind.TimeToLive, "a"u8);
            }));
        }
    }
}
