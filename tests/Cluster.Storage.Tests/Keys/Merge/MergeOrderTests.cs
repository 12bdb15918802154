using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Tests.Keys.Hints;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Keys.Merge;

public sealed class MergeOrderTests
{
    [Fact]
    public void Deleting_newer_keys_frees_their_files_although_the_live_data_of_an_older_one_does_not_fit()
    {
        const int Keys = 800, ValueBytes = 1000;
        var log = new LogBench(3) { SegmentBytes = 60_000 };
        using var space = log.Space =
            SpaceGuard.Open(LogBench.Root, new SpaceLimits { LowBytes = 0, HighBytes = 0, ReserveBytes = 0 }, log.Environment);
        using var bench = new HintBench(log)
            .Open(merge: new() { Ratio = 0.2, MinBytes = 1, FileBytes = 300_000, BytesPerSecond = 1 << 30 });
        for (var i = 0; i < 2 * Keys + 200; i++)
        {
            var key = i % 2 == 0 && i < 2 * Keys ? i / 2 : -1;
            bench.Store.AppendPut(log.Term, 1, session: default, BitConverter.GetBytes(key), new byte[ValueBytes]);
            Commit();
        }

        Settle();
        var (before, oldest) = (bench.Store.MergeStatus.DataBytes, bench.Store.Manifest!.Files[0].Name);
        Assert.True(before > Keys * ValueBytes);
        foreach (var key in Enumerable.Range(0, Keys).Where(static key => key % 3 == 0 || key >= Keys / 2))
            bench.Store.AppendDelete(log.Term, 1, session: default, BitConverter.GetBytes(key));
        Commit();
        log.Files.FreeSpace = 40_000;

        Settle();

        Assert.InRange(before - bench.Store.MergeStatus.DataBytes, Keys / 4 * ValueBytes, before);
        Assert.Equal(oldest, bench.Store.Manifest.Files[0].Name);
        var keys = bench.Describe();
        log.Files.FreeSpace = long.MaxValue;
        bench.Close();
        using var again = bench.Restart().Open();
        Assert.Equal(keys, again.Describe());

        void Commit()
        {
            bench.Flush();
            bench.Store.AdvanceCommit(bench.Store.LastLsn);
        }

        void Settle()
        {
            for (var round = 0; round < 10; round++)
                MergeBench.Settle(bench, new Lsn(long.MaxValue));
        }
    }
}
