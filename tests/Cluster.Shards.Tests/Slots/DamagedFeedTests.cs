using Akka.Actor;
using Cluster.Shards.Slots;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Slots;

[Trait("Tier", "2")]
public sealed class DamagedFeedTests : ShardTestKit
{
    [Theory]
    [InlineData(3, ReadVerdict.Done)]
    [InlineData(1, ReadVerdict.Damaged)]
    internal async Task A_reader_waits_for_the_repair_of_a_record_or_is_told_of_the_damage(int nodes, ReadVerdict expected)
    {
        using var shards = new TestShards(Sys, nodes, bufferBytes: 64 << 10);
        shards.StartAll();
        var node = shards.Nodes[0];
        for (int i = 0; i < 40; i++) await node.Client().SetUntilAcknowledged(0, $"k{i}", new string('x', 16 << 10));
        var end = shards.Nodes.Max(other => other.Store.CommitLsn);
        await Until(() => shards.Nodes.All(other => other.Store.CommitLsn >= end && other.Store.FlushedLsn >= end));
        string segment = Directory.GetFiles(node.ShardFolder, "wal-*").Order().First();
        using (var file = File.OpenHandle(segment, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            RandomAccess.Write(file, "not what was written"u8, 40_000);

        var (verdict, after) = (ReadVerdict.Done, Lsn.None);
        while (verdict == ReadVerdict.Done && after < end)
        {
            using var records = await node.Actor!.Ask<CommittedRecords>(new ReadRecords(after, 100_000), Patience);
            Assert.Equal(-1, records.Bytes.Span.IndexOf("not what"u8));
            (verdict, after) = (records.Verdict, records.Last);
        }

        Assert.Equal(expected, verdict);
    }
}
