using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Reading;

/// <summary>A scan costs a bounded amount of work and holds up nothing else.</summary>
public sealed class ScanLimitTests : ShardTestKit
{
    [Fact]
    public async Task A_pattern_that_needs_quadratic_time_is_rejected()
    {
        using var shards = new TestShards(Sys, nodes: 1, settings: s => s with { WriteTimeout = Patience });
        shards.StartAll();
        var client = shards.Nodes[0].Client();
        await client.SetUntilAcknowledged(0, new string('A', 400_000), "1");
        byte[] pattern = TestClient.Bytes($"*{new string('?', 200_000)}b*");

        string[] replies = await client.Submit(0, batch =>
        {
            batch.Arguments.AddScan(default, 10, pattern);
            batch.Arguments.AddScan(default, 10, pattern);
            batch.Add(CommandKind.Count);
        });

        Assert.Equal(["ERR", "TRYAGAIN", "1"], replies.Select(reply => reply.Split(' ')[0]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_waiting_scan_holds_up_neither_disk_reads_nor_the_stop(bool readOnly)
    {
        using var shards = new TestShards(Sys, nodes: 1, bufferBytes: 64 << 10);
        shards.StartAll();
        var node = shards.Nodes[0];
        await ReadBeforeWriteTests.Prepare(node.Client());
        using var gate = new ReadBeforeWriteTests.Gate(node.Workers, scans: true);
        var scan = new TestClient(node.Router) { ReadOnly = readOnly, Session = new ConnectionSession() }
            .One(0, batch => batch.Arguments.AddScan(default, 10, default));

        Assert.Equal("100", await node.Client().Get(0, "n0"));
        await node.StopActor();
        Assert.StartsWith("CLUSTERDOWN", await scan);
    }
}
