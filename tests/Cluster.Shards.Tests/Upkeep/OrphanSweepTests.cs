using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Upkeep;

[Trait("Tier", "2")]
public sealed class OrphanSweepTests : ShardTestKit
{
    private static readonly string[] Fields = [.. Enumerable.Range(0, 400).SelectMany(i => new[] { $"field-{i}", $"value-{i}" })];

    [Fact]
    public async Task The_pages_of_a_lost_head_go_after_its_key_while_those_of_collections_that_are_being_renamed_stay()
    {
        using var shards = new TestShards(Sys, nodes: 1, bufferBytes: 64 << 10);
        shards.StartAll();
        var (node, client) = (shards.Nodes[0], shards.Nodes[0].Client());
        await client.SetUntilAcknowledged(0, "filler", "1");
        Assert.Equal(":400", await client.Call(0, ["hset", "the lost hash", .. Fields]));
        long lostPages = node.Store.PageCount;
        for (int i = 0; i < 40; i++) await client.SetUntilAcknowledged(0, "filler", new string('x', 16 << 10));
        for (int i = 0; i < 50; i++) Assert.Equal(":400", await client.Call(0, ["hset", $"kept-{i}-0", .. Fields]));
        long keptPages = node.Store.PageCount - lostPages;
        Assert.True(lostPages > 0);
        Assert.Equal(0, node.Store.Directory.Live!.SurplusOwners);

        Damage(node, "the lost hash"u8, sparesName: true);
        await AwaitAssertAsync(async () => Assert.StartsWith("MISCONF", await client.Call(0, "hlen", "the lost hash")), Patience);
        await AwaitAssertAsync(async () => Assert.Equal("1", await client.Delete(0, "the lost hash")), Patience);

        int round = 0;
        await AwaitAssertAsync(async () =>
        {
            await Task.WhenAll(
                Enumerable.Range(0, 50).Select(i => node.Client().Call(0, "rename", $"kept-{i}-{round}", $"kept-{i}-{round + 1}")));
            round++;
            Assert.Equal(keptPages, node.Store.PageCount);
        }, Patience, TimeSpan.FromMilliseconds(1));

        Assert.Equal(0, node.Store.Directory.Live.SurplusOwners);
        for (int i = 0; i < 50; i++) Assert.Equal("$9 value-399", await client.Call(0, "hget", $"kept-{i}-{round}", "field-399"));
        await Until(() => !node.Store.Repair.HasLostHead);
    }

    [Fact]
    public async Task A_flush_of_its_database_frees_a_head_whose_name_is_lost_and_its_pages()
    {
        using var shards = new TestShards(Sys, nodes: 1, bufferBytes: 64 << 10);
        shards.StartAll();
        var (node, client) = (shards.Nodes[0], shards.Nodes[0].Client());
        await client.SetUntilAcknowledged(0, "filler", "1");
        Assert.Equal(":400", await client.Call(0, ["hset", "the lost hash", .. Fields]));
        for (int i = 0; i < 40; i++) await client.SetUntilAcknowledged(0, "filler", new string('x', 16 << 10));
        Assert.Equal(":400", await CallInDatabase1(client, ["hset", "kept", .. Fields]));
        Damage(node, "the lost hash"u8, sparesName: false);
        await UntilHolds(async () => Assert.StartsWith("MISCONF", await client.Call(0, "hlen", "the lost hash")));
        await Until(() => node.Cell.Damage.Ranges.Any(static range => range.Loss.Contains("(name lost)", StringComparison.Ordinal)));

        Assert.Equal("OK", await client.One(0, static batch => batch.Add(CommandKind.FlushAll, flags: CommandFlags.OneDatabase)));

        await Until(() => node.Cell.Damage.Ranges.Count == 0);
        Assert.Equal(1, node.Store.Count);
        await Until(() => node.Store.Directory.Live!.SurplusOwners == 0);
        Assert.Equal("$9 value-399", await CallInDatabase1(client, ["hget", "kept", "field-399"]));
    }

    private static Task<string> CallInDatabase1(TestClient client, string[] command) => client.One(0, batch =>
    {
        batch.Database = 1;
        TestClient.AddCall(batch, command);
    });

    private static void Damage(TestShardNode node, ReadOnlySpan<byte> key, bool sparesName)
    {
        string segment = Directory.GetFiles(node.ShardFolder, "wal-*").Order().First();
        using var file = File.OpenHandle(segment, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        var start = new byte[64 << 10];
        RandomAccess.Read(file, start, 0);
        RandomAccess.Write(file, "something else"u8, start.AsSpan().IndexOf(key) + (sparesName ? key.Length : 0));
    }
}
