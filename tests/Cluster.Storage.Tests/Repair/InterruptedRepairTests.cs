using Cluster.Storage.Log.Truncation;
using Cluster.Storage.Repair;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Repair;

/// <summary>Damaged state files combined with an interrupted recovery. No segment is damaged, so no record may be lost.</summary>
public sealed class InterruptedRepairTests
{
    [Theory, Trait("Tier", "2")]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void Every_record_survives_an_opening_and_a_repair_that_are_interrupted_at_any_call(bool stateLost, bool intentDamaged)
    {
        var cuts = 0;
        for (var openingCall = 0; ; openingCall++)
        {
            var bench = KilledAfterWriting();
            if (Completes(bench, openingCall, () => bench.Open()))
                break;
            bench = bench.Restart(openingCall, powerLoss: false);
            if (stateLost)
                bench.Files.Delete(bench.PathOf(ShardStateFile.FileName));
            if (bench.Files.FileExists(bench.PathOf(TruncationIntent.FileName)))
            {
                cuts++;
                if (intentDamaged)
                    bench.Files.FlipBit(bench.PathOf(TruncationIntent.FileName), 30 * 8);
            }

            RepairWithEveryInterruption(bench.Files, openingCall, powerLoss: false);
            RepairWithEveryInterruption(bench.Files, openingCall, powerLoss: true);
        }

        Assert.True(cuts > 5, $"only {cuts} openings were interrupted inside their cut");
    }

    [Fact]
    public void The_opening_after_a_rebuilt_state_file_copies_only_the_last_segment()
    {
        var bench = RepairBench.Keys(seed: 1);
        var segments = bench.SegmentFiles;
        Assert.True(segments.Count > 3);
        bench.Files.Delete(bench.PathOf(ShardStateFile.FileName));
        LogRepair.Run(bench.Environment, LogBench.Folder, acceptLoss: true);
        bench.Files.FreeSpace = 2 * bench.SegmentBytes;
        Assert.True(RepairBench.IsWhole(bench.Open(), new Lsn(RepairBench.Records)));
        Assert.Equal(segments, bench.SegmentFiles);
    }

    private static void RepairWithEveryInterruption(SimulatedFileLayer disk, int openingCall, bool powerLoss)
    {
        for (var (call, completed) = (0, false); !completed; call++)
        {
            var bench = new LogBench(call, disk.Fork());
            completed = Completes(bench, call, () => LogRepair.Run(bench.Environment, LogBench.Folder, acceptLoss: true));
            var next = bench.Restart(call, powerLoss);
            var report = LogRepair.Run(next.Environment, LogBench.Folder, acceptLoss: true);
            next.Open();
            Assert.True(
                RepairBench.IsWhole(next, new Lsn(RepairBench.Records)),
                $"opening stopped at call {openingCall}, repair at call {call}: {next.Replayed.Count} records are left; {report}");
            Assert.Equal((next.Log.LastLsn, Lsn.None), (report.Kept, report.LostFrom));
            Assert.Null(next.Close());
        }
    }

    /// <summary>The stored synced LSN lies inside the last segment, so the next opening has to shorten that one.</summary>
    private static LogBench KilledAfterWriting()
    {
        var bench = new LogBench { SegmentBytes = 8192 }.Open();
        for (var i = 0; i < RepairBench.Records; i++)
        {
            if (i == RepairBench.Records - 8)
                bench.Time.Advance(TimeSpan.FromSeconds(3));
            RepairBench.Append(bench, i);
            bench.Flush();
        }

        return bench.Restart(seed: 2, powerLoss: false);
    }

    private static bool Completes(LogBench bench, int calls, Action action)
    {
        bench.Files.CrashAfter = calls;
        try
        {
            action();
            return true;
        }
        catch (SimulatedCrashException)
        {
            return false;
        }
    }
}
