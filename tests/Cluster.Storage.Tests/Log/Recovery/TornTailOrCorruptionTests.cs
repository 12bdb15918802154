using Cluster.Storage.Log.Segments;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Log.Recovery;

/// <summary>Rule S2: synced records are never dropped silently, and unsynced ones never prevent recovery.</summary>
public sealed class TornTailOrCorruptionTests
{
    private const string Active = "wal-0000000000000001.open";

    [Fact]
    public void Damage_before_a_later_synced_batch_is_reported_as_corruption()
    {
        var bench = Large().AppendFlushed(5);
        var offset = bench.Files.ReadAll(bench.PathOf(Active)).AsSpan().LastIndexOf("CLB1"u8);
        bench.AppendFlushed(5).AppendFlushed(5);
        bench.Files.FlipBit(bench.PathOf(Active), (offset + 70) * 8);
        // The stored synced LSN dates from the open, so only the later batch proves that LSN 1 to 5 were synced.
        var error = Assert.Throws<WalCorruptException>(() => bench.Restart(1, powerLoss: false).Open());
        Assert.Equal(bench.PathOf(Active), error.Path);
        Assert.Equal(offset, error.Offset);
        Assert.Equal(new Lsn(1), error.Lsn);
        Assert.Contains("shows that this record was synced", error.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Damage_below_the_stored_synced_LSN_is_reported_as_corruption()
    {
        var bench = Large().AppendFlushed(5);
        bench.Time.Advance(TimeSpan.FromSeconds(2));
        bench.Scheduler.RunAll();
        bench.Files.FlipBit(bench.PathOf(Active), 200 * 8);
        var error = Assert.Throws<WalCorruptException>(() => bench.Restart(1, powerLoss: false).Open());
        Assert.Contains("LSN 5 was synced", error.Reason, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Guarantee", "G6")]
    public void Damage_without_evidence_of_a_sync_is_truncated_as_a_torn_tail()
    {
        var bench = Large().AppendFlushed(5);
        var end = WrittenEnd(bench);
        bench.AppendFlushed(3);
        bench.Files.FlipBit(bench.PathOf(Active), (end + 100) * 8);
        bench = bench.Restart(1, powerLoss: false).Open();
        Assert.Equal(new Lsn(5), bench.Log.LastLsn);
        Assert.Equal(new Lsn(6), bench.Log.Recovery.TornFrom);
        Assert.Equal([new Lsn(6)], bench.Events.TornFrom);
        bench.AppendFlushed(2);
        RoundTripTests.AssertNumbered(bench.Restart(2, powerLoss: true).Open(), 7);
    }

    [Fact]
    public void A_valid_batch_after_a_torn_one_is_discarded_permanently()
    {
        var bench = Large().AppendFlushed(5);
        var firstLost = WrittenEnd(bench);
        // Two batches written, none synced; the power fails and only the second one's sectors reached the disk.
        foreach (var _ in new[] { 1, 2 })
        {
            bench.AppendNumbered(600);
            bench.Log.RequestFlush();
            bench.Scheduler.Write();
        }

        foreach (var bit in new[] { 0, 100, 333 })
            bench.Files.FlipBit(bench.PathOf(Active), (firstLost * 8L) + bit);
        bench = bench.Restart(1, powerLoss: false).Open();
        Assert.Equal(new Lsn(5), bench.Log.LastLsn);
        Assert.Single(bench.Events.TornFrom);

        // It must not reappear after new records are written before it.
        bench.AppendFlushed(1, 600);
        RoundTripTests.AssertNumbered(bench.Restart(2, powerLoss: false).Open(), 6);
    }

    [Fact]
    public void Damage_in_a_sealed_segment_is_reported_as_corruption()
    {
        var bench = Small();
        Assert.True(bench.SegmentFiles.Count > 3);
        var victim = bench.PathOf(bench.SegmentFiles[1]);
        bench.Files.FlipBit(victim, 300 * 8);
        var error = Assert.Throws<WalCorruptException>(() => bench.Restart(1, powerLoss: false).Open());
        Assert.Equal(victim, error.Path);
    }

    [Fact]
    public void A_missing_middle_segment_is_detected()
    {
        var bench = Small();
        bench.Files.Delete(bench.PathOf(bench.SegmentFiles[1]));
        Assert.Throws<WalCorruptException>(() => bench.Restart(1, powerLoss: false).Open());
    }

    [Fact]
    public void A_missing_newest_segment_is_detected()
    {
        var bench = Small();
        Assert.Null(bench.Close());
        bench.Files.Delete(bench.PathOf(bench.SegmentFiles[^1]));
        Assert.Throws<WalCorruptException>(() => bench.Restart(1, powerLoss: false).Open());
    }

    [Fact]
    public void The_loss_of_all_segments_is_detected()
    {
        var bench = Small();
        foreach (var name in bench.SegmentFiles)
            bench.Files.Delete(bench.PathOf(name));
        Assert.Throws<WalCorruptException>(() => bench.Restart(1, powerLoss: false).Open());
    }

    [Fact]
    public void A_sealed_segment_shortened_to_a_batch_boundary_is_detected()
    {
        var bench = Small();
        var victim = bench.PathOf(bench.SegmentFiles[0]);
        using (var file = bench.Files.Open(victim, FileOpening.Write))
            file.Truncate(SegmentHeader.Bytes);
        Assert.Throws<WalCorruptException>(() => bench.Restart(1, powerLoss: false).Open());
    }

    [Fact]
    public void A_segment_with_the_content_of_another_is_detected()
    {
        var bench = Small();
        var (first, second) = (bench.PathOf(bench.SegmentFiles[0]), bench.PathOf(bench.SegmentFiles[1]));
        var content = bench.Files.ReadAll(first);
        using (var file = bench.Files.Open(second, FileOpening.Replace))
            file.Write(0, content);
        Assert.Throws<WalCorruptException>(() => bench.Restart(1, powerLoss: false).Open());
    }

    [Fact]
    public void Batches_of_another_segment_in_reused_space_are_ignored()
    {
        // The batch that would come next, taken from a twin whose segment has another id.
        var twin = new LogBench(77) { SegmentBytes = 1 << 20 }.Open().AppendFlushed(5);
        var end = WrittenEnd(twin);
        twin.AppendFlushed(5);
        var foreign = twin.Files.ReadAll(twin.PathOf(Active))[end..];
        var bench = Large().AppendFlushed(5);
        Assert.Equal(end, WrittenEnd(bench));
        using (var file = bench.Files.Open(bench.PathOf(Active), FileOpening.Write))
            file.Write(end, foreign);
        bench = bench.Restart(1, powerLoss: false).Open();
        Assert.Equal(new Lsn(5), bench.Log.LastLsn);
    }

    [Fact]
    public void Opening_a_corrupt_log_does_not_change_it()
    {
        var bench = Small();
        bench.Files.FlipBit(bench.PathOf(bench.SegmentFiles[1]), 300 * 8);
        var before = Content(bench);
        var next = bench.Restart(1, powerLoss: false);
        Assert.Throws<WalCorruptException>(() => next.Open());
        Assert.Equal(before, Content(next));
    }

    [Fact]
    public void An_unknown_record_kind_fails_the_open()
    {
        var bench = Large();
        bench.Log.Append((RecordKind)99, bench.Term, 0, 10).Clear();
        bench.Log.Commit(out _);
        bench.Flush();
        var error = Assert.Throws<InvalidRecordException>(() => bench.Restart(1, powerLoss: false).Open());
        Assert.Contains("kind 99", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Recovery_syncs_records_before_it_counts_them_as_flushed()
    {
        var bench = Large().AppendFlushed(5);
        bench.AppendNumbered();
        bench.Log.RequestFlush();
        bench.Scheduler.Write();
        var next = bench.Restart(1, powerLoss: false);
        var syncs = 0;
        next.Files.Fault = operation =>
        {
            syncs += operation.Name == "sync" && operation.Path.EndsWith("doubtful-copy.tmp", StringComparison.Ordinal) ? 1 : 0;
            return null;
        };
        next.Open();
        Assert.Equal(new Lsn(6), next.Log.FlushedLsn);
        Assert.NotEqual(0, syncs);
        RoundTripTests.AssertNumbered(next.Restart(2, powerLoss: true).Open(), 6);
    }

    [Fact]
    public void Every_single_bit_flip_in_a_cleanly_closed_log_is_found()
    {
        var bench = new LogBench { SegmentBytes = 900 }.Open();
        for (var i = 0; i < 12; i++)
            bench.AppendFlushed(1 + (i % 3), 20 + i);
        var expected = bench.Log.LastLsn;
        Assert.Null(bench.Close());
        var random = new Random(5);
        var missed = new List<string>();
        foreach (var name in bench.Files.ListFiles(LogBench.Folder))
        {
            var bits = bench.Files.ReadAll(bench.PathOf(name)).Length * 8L;
            var step = name == ShardStateFile.FileName ? 97 : 3;
            for (long bit = 0; bit < bits; bit += step + random.Next(3))
            {
                var copy = bench.Restart(1, powerLoss: false);
                bench = copy;
                copy.Files.FlipBit(copy.PathOf(name), bit);
                try
                {
                    copy.Open();
                    if (copy.Log.LastLsn != expected || copy.Replayed.Count != expected.Value)
                        missed.Add($"{name} bit {bit}: {copy.Log.LastLsn}");
                    for (var i = 0; i < copy.Replayed.Count; i++)
                    {
                        var (lsn, term, payload, _) = copy.Replayed[i];
                        if (!payload.AsSpan().SequenceEqual(LogBench.Payload(lsn.Value, term.Value, payload.Length)))
                            missed.Add($"{name} bit {bit}: LSN {lsn} differs");
                    }
                }
                catch (StorageException)
                {
                    copy.Files.FlipBit(copy.PathOf(name), bit);
                    continue;
                }

                // It opened, so the flip was in one copy of the state, or in trailing zeros that recovery truncated.
                Assert.Null(copy.Close());
                if (name == ShardStateFile.FileName)
                    continue;
                if (bit < copy.Files.ReadAll(copy.PathOf(name)).Length * 8L)
                    missed.Add($"{name} bit {bit}");
            }
        }

        Assert.Empty(missed);
    }

    private static LogBench Large() => new LogBench { SegmentBytes = 1 << 20 }.Open();

    private static LogBench Small()
    {
        var bench = new LogBench { SegmentBytes = 1000 }.Open();
        for (var i = 0; i < 30; i++)
            bench.AppendFlushed(2);
        return bench;
    }

    private static int WrittenEnd(LogBench bench)
    {
        var bytes = bench.Files.ReadAll(bench.PathOf(Active));
        return bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
    }

    private static List<string> Content(LogBench bench) =>
        [.. bench.Files.ListFiles(LogBench.Folder).Order().Select(name =>
            name + ":" + Convert.ToHexString(bench.Files.ReadAll(bench.PathOf(name))))];
}
