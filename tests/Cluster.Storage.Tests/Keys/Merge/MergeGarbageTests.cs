using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Tests.Keys.Hints;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Keys.Merge;

/// <summary>What a merge keeps, what it frees, and when it waits.</summary>
public class MergeGarbageTests
{
    [Fact]
    public void Tombstones_are_dropped_once_no_older_file_holds_their_keys()
    {
        using var bench = Opened();
        for (var i = 0; i < 60; i++)
            Put(bench, i);
        Commit(bench);
        // The first keys are put in a data file that stays alive; then others come and go.
        for (var round = 0; round < 40; round++)
        {
            for (var i = 0; i < 20; i++)
            {
                Put(bench, 1000 + (round * 20) + i);
                bench.Store.AppendDelete(bench.Bench.Term, 1, session: default, BitConverter.GetBytes(1000 + (round * 20) + i));
            }

            Commit(bench);
            MergeBench.Settle(bench, new Lsn(long.MaxValue));
        }

        Assert.Equal(60, bench.Store.Count);
        var status = bench.Store.MergeStatus;
        Assert.True(status.Merges > 10, $"{status.Merges} merges");
        // 60 values of 150 bytes live; 800 tombstones would be 28 bytes each.
        Assert.True(status.DataBytes < 2 * 60 * 250, $"{status.DataBytes} bytes in {status.DataFiles} files");
        Assert.Equal(60, Reopened(bench).Store.Count);
    }

    [Theory]
    [InlineData(0.5)]
    [InlineData(0.8)]
    public void Segments_of_deletes_with_a_few_live_values_count_as_garbage(double ratio)
    {
        using var bench = new HintBench(new LogBench(3) { SegmentBytes = 6000 }).Open(merge: new() { Ratio = ratio, MinBytes = 6000 });
        for (var i = 0; i < 3000; i++)
        {
            bench.Store.AppendDelete(bench.Bench.Term, 1, session: default, BitConverter.GetBytes(-1 - i));
            if (i % 50 > 0)
                continue;
            Put(bench, i);
            Commit(bench);
        }

        Commit(bench);
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.InRange(bench.Store.MergeStatus.LogBytes, 0, 3 * 6000);
        Assert.Equal(60, Reopened(bench).Store.Count);
    }

    [Fact]
    public void Tiny_live_values_are_not_merged_for_the_headers_of_their_records()
    {
        using var bench = Opened();
        for (var i = 0; i < 1000; i++)
        {
            bench.Store.AppendPut(bench.Bench.Term, 1, session: default, BitConverter.GetBytes(i), "v"u8);
            Commit(bench);
        }

        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.Equal(0, bench.Store.MergeStatus.Merges);
    }

    [Fact]
    public void Flushing_all_keys_frees_the_data_files()
    {
        using var bench = Opened();
        for (var round = 0; round < 10; round++)
        {
            for (var i = 0; i < 60; i++)
                Put(bench, i);
            Commit(bench);
            MergeBench.Settle(bench, new Lsn(long.MaxValue));
        }

        Assert.NotEmpty(MergeBench.DataFiles(bench));
        bench.Store.AppendFlushKeys(bench.Bench.Term, 1, session: default);
        for (var i = 0; i < 300; i++)
            Put(bench, 500 + (i % 3));
        Commit(bench);
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.True(bench.Store.MergeStatus.DataBytes < 3000, $"{bench.Store.MergeStatus.DataBytes} bytes");
        Assert.Equal(3, Reopened(bench).Store.Count);
    }

    [Fact]
    public void Records_from_the_release_floor_on_are_neither_merged_nor_released()
    {
        using var bench = Opened();
        for (var i = 0; i < 600; i++)
            Put(bench, i % 40);
        Commit(bench);
        MergeBench.Settle(bench, new Lsn(100));
        Assert.True(bench.Store.FirstLsn <= new Lsn(100));
        Assert.True(bench.Store.Manifest is null || bench.Store.Manifest.MergedThrough < new Lsn(100));
        MergeBench.Settle(bench, new Lsn(400));
        Assert.InRange(bench.Store.FirstLsn.Value, 101, 400);
        using var reader = bench.Store.ReadCommitted(new Lsn(400));
        Assert.True(reader.MoveNext());
    }

    [Theory]
    [InlineData(100, true, false)]
    [InlineData(100, false, true)]
    [InlineData(600, true, true)]
    public void Beside_a_long_kept_log_a_merge_waits_for_a_quarter_of_it_or_for_a_pause(int floor, bool keepsWriting, bool merges)
    {
        using var bench = new HintBench(new LogBench(3) { SegmentBytes = 6000 }).Open(merge: MergeBench.Eager with { FileBytes = 1 << 20 });
        for (var i = 0; i < 2000; i++)
            Put(bench, i % 40);
        Commit(bench);
        bench.Store.ReleaseBelow(new Lsn(floor));
        for (var round = 0; round < 30; round++)
        {
            bench.Bench.Time.Advance(TimeSpan.FromMilliseconds(100));
            bench.Bench.Scheduler.RunAll();
            bench.Store.ReclaimMemory();
            if (!keepsWriting)
                continue;
            Put(bench, 0);
            Commit(bench);
        }

        Assert.Equal(merges, bench.Store.MergeStatus.Merges > 0);
    }

    [Theory]
    [InlineData(100, 0, false)]
    [InlineData(7, 0, true)]
    [InlineData(200, 100, false)]
    [InlineData(107, 100, true)]
    public void A_merge_does_not_wait_on_a_disk_with_little_free_space(int freeMiB, int lowMiB, bool merges)
    {
        var log = new LogBench(3) { SegmentBytes = 256 << 10 };
        var limits = new SpaceLimits { LowBytes = lowMiB << 20, HighBytes = lowMiB << 20, ReserveBytes = 0 };
        using var space = log.Space = SpaceGuard.Open(LogBench.Root, limits, log.Environment);
        using var bench = new HintBench(log).Open(merge: new MergeOptions { MinBytes = 1, BytesPerSecond = 1 << 30 });
        bench.Store.ReleaseBelow(Lsn.First);
        for (var i = 0; i < 120; i++)
        {
            bench.Store.AppendPut(log.Term, 1, session: default, "key"u8, new byte[64 << 10]);
            Commit(bench);
        }

        log.Files.FreeSpace = (long)freeMiB << 20;
        bench.Store.ReleaseBelow(new Lsn(10));
        for (var round = 0; round < 30; round++)
        {
            Put(bench, 0);
            Commit(bench);
            log.Time.Advance(TimeSpan.FromMilliseconds(100));
            log.Scheduler.RunAll();
            bench.Store.ReclaimMemory();
        }

        Assert.Equal(merges, bench.Store.MergeStatus.Merges > 0);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1500)]
    public void A_shard_under_heavy_writes_merges_many_segments_at_once_and_its_log_stays_bounded(int restingKeys)
    {
        using var bench = UnderHeavyWrites(out var largestLog, restingKeys);
        var status = bench.Store.MergeStatus;
        Assert.InRange(status.Merges, 3, bench.Store.Log.AppendedBytes / (HeavyFileBytes / 2));
        Assert.InRange(largestLog, HeavyFileBytes, 3 * (HeavyFileBytes + (restingKeys == 0 ? 0 : status.DataBytes)));

        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.InRange(bench.Store.MergeStatus.LogBytes, 0, 3 * 6000);
        Assert.Equal(40 + restingKeys, Reopened(bench).Store.Count);
    }

    [Theory]
    [InlineData(0.1)]
    [InlineData(0.5)]
    [InlineData(0.8)]
    [InlineData(0.9)]
    [InlineData(0.99)]
    public void Overwrites_that_outrun_the_base_rate_leave_a_bounded_log_at_any_garbage_ratio(double ratio)
    {
        using var bench = UnderHeavyWrites(out var largestLog, busyKeys: 1, merge: new() { Ratio = ratio, BytesPerSecond = 100 });
        Assert.True(bench.Store.Log.AppendedBytes > 4 * HeavyFileBytes);
        Assert.InRange(largestLog, HeavyFileBytes, 3 * HeavyFileBytes);
        Assert.Equal(1, Reopened(bench).Store.Count);
    }

    [Fact]
    public void A_log_that_merges_replace_within_seconds_gets_its_hints_only_when_it_is_retained()
    {
        using var bench = UnderHeavyWrites(out _);
        Assert.Equal(0, Files(".hint"));

        bench.Store.ReleaseBelow(bench.Store.FirstLsn);
        bench.Bench.Time.Advance(TimeSpan.FromSeconds(5));
        MergeBench.Settle(bench, bench.Store.FirstLsn);
        Assert.NotEqual(0, Files(".seg"));
        Assert.Equal(Files(".seg"), Files(".hint"));

        int Files(string ending) =>
            bench.Bench.Files.ListFiles(LogBench.Folder).Count(name => name.EndsWith(ending, StringComparison.Ordinal));
    }

    /// <summary>Otherwise a full disk would stay full: with writes rejected, nothing else triggers a release.</summary>
    [Fact]
    public void An_idle_shard_releases_merged_segments_once_they_are_unpinned()
    {
        using var bench = Opened();
        Fill(bench);
        using (bench.Store.Log.Pin(Lsn.None, long.MaxValue))
        {
            MergeBench.Settle(bench, new Lsn(long.MaxValue));
            Assert.NotNull(bench.Store.Manifest);
            Assert.Equal(Lsn.First, bench.Store.FirstLsn);
        }

        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.True(bench.Store.FirstLsn > Lsn.First);
    }

    [Fact]
    public void An_idle_shard_retries_a_failed_release_of_merged_segments()
    {
        using var bench = Opened();
        Fill(bench);
        bench.Bench.Files.Fault = static operation =>
            operation.Name == "delete" && operation.Path.Contains("wal-", StringComparison.Ordinal)
            ? new StorageFailedException(StorageFailure.NotWritable, "delete", operation.Path)
            : null;
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.NotNull(bench.Store.Manifest);
        Assert.Equal(Lsn.First, bench.Store.FirstLsn);
        bench.Bench.Files.Fault = null;
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.True(bench.Store.FirstLsn > Lsn.First);
    }

    [Fact]
    public void Uncommitted_records_are_not_merged()
    {
        using var bench = Opened();
        for (var i = 0; i < 200; i++)
            Put(bench, i % 10);
        Commit(bench);
        var commit = bench.Store.CommitLsn;
        for (var i = 0; i < 400; i++)
            Put(bench, i % 10);
        bench.Flush();
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.NotNull(bench.Store.Manifest);
        Assert.True(bench.Store.Manifest.RegardedCommit <= commit);
        Assert.True(bench.Store.Manifest.MergedThrough <= commit);
        // Records that were pending during the merge can still be truncated.
        Exception? failure = null;
        bench.Store.TruncateAfter(commit, error => failure = error);
        bench.Bench.Scheduler.RunAll();
        Assert.Null(failure);
        Assert.Equal(10, bench.Store.Count);
        Assert.Equal(10, Reopened(bench).Store.Count);
    }

    [Fact]
    public void Merging_resumes_after_a_full_disk()
    {
        using var bench = Opened();
        Fill(bench);
        bench.Bench.Files.Fault = static operation =>
            operation.Name == "write" && operation.Path.Contains("data-", StringComparison.Ordinal)
            ? new StorageFailedException(StorageFailure.NoSpace, "write", operation.Path)
            : null;
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.Null(bench.Store.Manifest);
        Assert.Null(bench.Store.MergeStatus.Failure);
        Assert.DoesNotContain(
            bench.Bench.Files.ListFiles(LogBench.Folder), static name => name.StartsWith("data-", StringComparison.Ordinal));
        bench.Bench.Files.Fault = null;
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.NotNull(bench.Store.Manifest);
        Assert.True(bench.Store.FirstLsn > Lsn.First);
    }

    [Fact]
    public void A_nearly_full_disk_is_freed_by_smaller_merges()
    {
        var log = new LogBench(3) { SegmentBytes = 1 << 20 };
        using var space = log.Space =
            SpaceGuard.Open(LogBench.Root, new SpaceLimits { LowBytes = 0, HighBytes = 0, ReserveBytes = 0 }, log.Environment);
        using var bench = new HintBench(log).Open(merge: new MergeOptions { MinBytes = 1, BytesPerSecond = 1 << 30 });
        bench.Store.ReleaseBelow(Lsn.First);

        // Two of five values stay alive; a quarter of this log is a merge of the usual size.
        for (var i = 0; i < 640; i++)
        {
            bench.Store.AppendPut(log.Term, 1, session: default, BitConverter.GetBytes(i % 5 < 2 ? i : -1), new byte[64 << 10]);
            if (i % 20 == 19)
                Commit(bench);
        }

        log.Files.FreeSpace = 6 << 20;
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.True(bench.Store.FirstLsn > Lsn.First, $"{bench.Store.MergeStatus}");
    }

    [Theory]
    [InlineData("sync", "data-")]
    [InlineData("sync", "shard.manifest")]
    [InlineData("rename", "shard.manifest")]
    [InlineData("read", "wal-0000000000000001")]
    public void A_failed_merge_loses_no_value_and_leaves_the_shard_usable(string operation, string file)
    {
        using var bench = Opened();
        Fill(bench);
        bench.Bench.Files.Fault = made => made.Name == operation && made.Path.Contains(file, StringComparison.Ordinal)
            ? new StorageFailedException(StorageFailure.Io, operation, made.Path)
            : null;
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        // An unreadable source is damage, whose repair the merge waits for.
        var isDamage = operation == "read";
        Assert.Equal(isDamage, bench.Store.Log.Segments[0].Checked.IsDamaged);
        Assert.Equal(isDamage, bench.Store.MergeStatus.Failure is null);
        Assert.Equal(isDamage ? 0 : 1, bench.Bench.Events.MergeFailures.Count);
        Assert.Equal(Lsn.First, bench.Store.FirstLsn);
        bench.Bench.Files.Fault = null;
        Put(bench, 7777);
        Commit(bench);
        Assert.Equal(Filled + 1, bench.Store.Count);
        var before = bench.Describe();
        bench.Close();
        using var again = bench.Restart().Open(merge: MergeBench.Eager);
        Assert.Equal(before, again.Describe());
        MergeBench.Settle(again, new Lsn(long.MaxValue));
        Assert.True(again.Store.FirstLsn > Lsn.First);
        Assert.Equal(Filled + 1, again.Store.Count);
    }

    [Theory]
    [InlineData("data-", false)]
    [InlineData("data-", true)]
    [InlineData("shard.manifest", false)]
    public void A_merge_is_repeated_after_a_failed_sync_or_a_lack_of_memory(string file, bool lacksMemory)
    {
        using var bench = Opened();
        Fill(bench);
        var failures = 0;
        bench.Bench.Files.Fault = made =>
            made.Name != (lacksMemory ? "write" : "sync") || !made.Path.Contains(file, StringComparison.Ordinal) || failures++ > 0 ? null
            : lacksMemory ? new InsufficientMemoryException()
            : new StorageFailedException(StorageFailure.Io, made.Name, made.Path);
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        bench.Bench.Time.Advance(TimeSpan.FromSeconds(1));
        MergeBench.Settle(bench, new Lsn(long.MaxValue));
        Assert.Single(bench.Bench.Events.MergeFailures);
        Assert.Null(bench.Store.MergeStatus.Failure);
        Assert.True(bench.Store.FirstLsn > Lsn.First);
    }

    [Fact]
    public void Closing_during_a_merge_deletes_its_partial_output()
    {
        using var bench = Opened(slow: true);
        Fill(bench);
        bench.Store.ReleaseBelow(new Lsn(long.MaxValue));
        for (var i = 0; i < 200 && !bench.Store.MergeStatus.Running; i++)
            bench.Idle();
        Assert.True(bench.Store.MergeStatus.Running);
        bench.Close();
        Assert.DoesNotContain(
            bench.Bench.Files.ListFiles(LogBench.Folder), static name => name.StartsWith("data-", StringComparison.Ordinal));
        using var again = bench.Restart().Open(merge: MergeBench.Eager);
        MergeBench.Settle(again, new Lsn(long.MaxValue));
        Assert.NotNull(again.Store.Manifest);
        Assert.Equal(Filled, again.Store.Count);
    }

    /// <summary>The merge has its own lane. The log must close last, in whatever order the lanes run.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void A_close_completes_only_after_the_merge_has_stopped(int seed)
    {
        using var bench = Opened(slow: true);
        Fill(bench);
        bench.Store.ReleaseBelow(new Lsn(long.MaxValue));
        for (var i = 0; i < 200 && !bench.Store.MergeStatus.Running; i++)
            bench.Idle();
        Assert.True(bench.Store.MergeStatus.Running);
        bool? ranAtClose = null;
        bench.Store.Close(_ => ranAtClose = bench.Store.MergeStatus.Running);
        var random = new Random(seed);
        for (var i = 0; i < 200 && bench.Bench.Scheduler.HasWork; i++)
            bench.Bench.Scheduler.RunOne(random);
        Assert.False(ranAtClose ?? throw new InvalidOperationException("a close ends"));
    }

    /// <summary>A clean stop and a failure may both close a store. Each must be notified, and only after it has closed.</summary>
    [Fact]
    public void Every_caller_of_a_repeated_close_is_notified()
    {
        using var bench = Opened(slow: true);
        Fill(bench);
        bench.Store.ReleaseBelow(new Lsn(long.MaxValue));
        for (var i = 0; i < 200 && !bench.Store.MergeStatus.Running; i++)
            bench.Idle();
        var told = new List<(int Asked, bool Merging)>();
        bench.Store.Close(error => Reported(1, error));
        bench.Store.Close(error => Reported(2, error));
        Assert.Empty(told);
        for (var i = 0; i < 200 && bench.Bench.Scheduler.HasWork; i++)
            bench.Bench.Scheduler.RunAll();
        bench.Store.Close(error => Reported(3, error));
        Assert.Equal([(1, false), (2, false), (3, false)], told);

        void Reported(int asked, Exception? error)
        {
            Assert.Null(error);
            told.Add((asked, bench.Store.MergeStatus.Running));
        }
    }

    private static HintBench Opened(bool slow = false) =>
        new HintBench(new LogBench(3) { SegmentBytes = 6000 })
            .Open(merge: slow ? MergeBench.Eager with { BytesPerSecond = 1, Ratio = 0.85 } : MergeBench.Eager);

    private const int HeavyFileBytes = 120_000;

    /// <summary>The busy keys have been overwritten for twenty seconds, with about six segments in each.</summary>
    private static HintBench UnderHeavyWrites(out long largestLog, int restingKeys = 0, int busyKeys = 40, MergeOptions? merge = null)
    {
        var bench = new HintBench(new LogBench(3) { SegmentBytes = 6000 })
            .Open(merge: (merge ?? new()) with { MinBytes = 6000, FileBytes = HeavyFileBytes });
        bench.Store.ReleaseBelow(new Lsn(long.MaxValue));
        largestLog = 0;
        for (var i = 0; i < 3000 + 4 * restingKeys; i++)
        {
            Put(bench, i < restingKeys ? busyKeys + i : i % busyKeys);
            Commit(bench);
            bench.Bench.Time.Advance(TimeSpan.FromMilliseconds(7));
            bench.Store.ReclaimMemory();
            largestLog = Math.Max(largestLog, bench.Store.MergeStatus.LogBytes);
        }

        return bench;
    }

    /// <summary>Something stays alive in every segment.</summary>
    private const int Filled = 36 + 60;

    private static void Fill(HintBench bench)
    {
        for (var i = 0; i < 600; i++)
            Put(bench, i % 10 == 0 ? 1000 + i : i % 40);
        Commit(bench);
    }

    private static void Put(HintBench bench, int key) =>
        bench.Store.AppendPut(bench.Bench.Term, 1, session: default, BitConverter.GetBytes(key), new byte[150]);

    private static void Commit(HintBench bench)
    {
        bench.Flush();
        bench.Store.AdvanceCommit(bench.Store.LastLsn);
    }

    private static HintBench Reopened(HintBench bench)
    {
        bench.Close();
        return bench.Restart().Open();
    }
}
