using Cluster.Storage.Tests.Keys.Hints;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Keys.Merge;

public class RestingLogTests
{
    [Fact]
    public void A_log_at_rest_gives_up_the_garbage_of_its_last_two_segments()
    {
        using var bench = new HintBench(new LogBench(3) { SegmentBytes = 48 << 20 }).Open(merge: new() { BytesPerSecond = 1L << 40 });
        var value = new byte[1 << 20];
        for (var i = 0; i < 90; i++)
        {
            Assert.True(bench.Store.AppendPut(bench.Bench.Term, 1, session: default, "key"u8, value).Appended);
            Commit(bench);
            bench.Store.ReclaimMemory();
            Assert.False(bench.Store.NeedsNewSegment);
        }

        var ended = 0;
        for (var round = 0; round < 5; round++)
        {
            MergeBench.Settle(bench, new Lsn(long.MaxValue));
            if (!bench.Store.NeedsNewSegment)
                continue;
            bench.Store.Log.EndSegment();
            bench.Store.AppendNoOp(bench.Bench.Term, 1);
            Commit(bench);
            ended++;
        }

        Assert.Equal(2, ended);
        Assert.InRange(bench.Store.MergeStatus.LogBytes + bench.Store.MergeStatus.DataBytes, 1 << 20, 2 << 20);
    }

    [Theory, InlineData(0, false), InlineData(9, true)]
    public void A_pause_after_overwrites_ends_a_segment_only_if_the_live_values_have_shrunk(int deleted, bool ends)
    {
        using var bench = new HintBench(new LogBench(3) { SegmentBytes = 64 << 20 }).Open(merge: new() { BytesPerSecond = 1L << 40 });
        var value = new byte[1 << 20];
        for (var i = 0; i < 50; i++)
        {
            Assert.True(bench.Store.AppendPut(bench.Bench.Term, 1, session: default, [(byte)(i % 10)], value).Appended);
            Commit(bench);
        }

        for (var i = 0; i < deleted; i++)
            Assert.True(bench.Store.AppendDelete(bench.Bench.Term, 1, session: default, [(byte)i]).Appended);
        Commit(bench);
        MergeBench.Settle(bench, new Lsn(long.MaxValue));

        Assert.Equal(ends, bench.Store.NeedsNewSegment);
    }

    private static void Commit(HintBench bench)
    {
        bench.Flush();
        bench.Store.AdvanceCommit(bench.Store.LastLsn);
    }
}
