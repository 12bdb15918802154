using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Reading;

[Trait("Tier", "2")]
public sealed class DamagedScanTests : ShardTestKit
{
    [Fact]
    public async Task A_scan_lists_the_keys_whose_values_are_lost()
    {
        using var shards = new TestShards(Sys, nodes: 1, bufferBytes: 64 << 10);
        shards.StartAll();
        var (node, client) = (shards.Nodes[0], shards.Nodes[0].Client());
        await client.SetUntilAcknowledged(0, "<keylost>", "the lost value");
        for (int i = 0; i < 40; i++) await client.SetUntilAcknowledged(0, "<keyfiller>", new string('x', 16 << 10));
        string segment = Directory.GetFiles(node.ShardFolder, "wal-*").Order().First();
        using (var file = File.OpenHandle(segment, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite))
        {
            var start = new byte[4096];
            RandomAccess.Read(file, start, 0);
            RandomAccess.Write(file, "something else"u8, start.AsSpan().IndexOf("the lost value"u8));
        }

        await AwaitAssertAsync(async () => Assert.StartsWith("MISCONF", await client.Get(0, "<keylost>")), Patience);

        string listed = await client.One(0, batch => batch.Arguments.AddScan(default, 1000, default));
        Assert.Equal("<keyfiller><keylost>", PipelineModel.KeysOf(listed));
    }
}
