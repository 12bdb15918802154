using Cluster.Storage.Tests.Keys.Hints;
using Cluster.Storage.Tests.Support;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Keys.Values;

/// <summary>Values that are read in parts, from memory and from the file.</summary>
public sealed class ValueRangeTests
{
    private const int Large = 3 << 20;

    [Fact]
    public void A_range_read_returns_the_requested_part_with_at_most_two_file_reads()
    {
        using var bench = Filled(out var value);
        var lookup = bench.Store.Find("large"u8);
        Assert.Equal(Large, lookup.ValueLength(5));
        long read = 0;
        bench.Bench.Files.Fault = operation =>
        {
            read += operation.Name == "read" && operation.Path.EndsWith(".seg", StringComparison.Ordinal) ? 1 : 0;
            return null;
        };
        var random = new Random(5);
        var part = new byte[5000];
        for (var i = 0; i < 200; i++)
        {
            var offset = random.Next(Large + 100);
            var length = random.Next(part.Length + 1);
            Assert.Equal(
                ValueReadOutcome.Copied,
                bench.Store.ReadRangeFromDisk(lookup.Location, "large"u8, offset, part.AsSpan(0, length), out var copied));
            Assert.Equal(Math.Clamp(Large - offset, 0, length), copied);
            Assert.True(value.AsSpan(Math.Min(offset, Large), copied).SequenceEqual(part.AsSpan(0, copied)));
        }

        Assert.InRange(read, 1, 2 * 200);
        Assert.Equal(ValueReadOutcome.NotInMemory, bench.Store.ReadRangeFromMemory(lookup.Location, "large"u8, 0, part, out _));
        Assert.Equal(ValueReadOutcome.AnotherKey, bench.Store.ReadRangeFromDisk(lookup.Location, "other"u8, 0, part, out _));
        Assert.Equal(ValueReadOutcome.Expired, bench.Store.ReadRangeFromDisk(lookup.Location, "large"u8, 0, part, out _, now: 1000));
    }

    [Fact]
    public void A_pinned_value_stays_readable_after_it_is_overwritten_and_released()
    {
        using var bench = Filled(out var value);
        var location = bench.Store.Find("large"u8).Location;
        using var pin = bench.Store.Pin(location);

        bench.Store.AppendPut(bench.Bench.Term, 1, session: default, "large"u8, "new"u8);
        bench.Flush();
        bench.Store.AdvanceCommit(bench.Store.LastLsn);
        var before = bench.SealedSegments.Length;
        Exception? failure = new InvalidOperationException("not called");
        bench.Store.Log.ReleaseBelow(bench.Store.CommitLsn, error => failure = error);
        bench.Bench.Scheduler.RunAll();
        Assert.Null(failure);
        Assert.True(bench.SealedSegments.Length < before);
        var read = new byte[Large];
        Assert.Equal(ValueReadOutcome.Copied, bench.Store.ReadRangeFromDisk(location, "large"u8, 0, read, out _, pin: pin));
        Assert.True(value.AsSpan().SequenceEqual(read));
    }

    [Fact]
    public void Reading_a_value_in_parts_does_not_allocate_its_size()
    {
        using var bench = Filled(out _);
        var location = bench.Store.Find("large"u8).Location;
        using var pin = bench.Store.Pin(location);
        var part = new byte[64 << 10];
        var allocated = Allocations.During(() =>
        {
            for (var offset = 0; offset < Large; offset += part.Length)
                Assert.True(bench.Store.ReadRangeFromDisk(location, "large"u8, offset, part, out _, pin: pin) == ValueReadOutcome.Copied);
        });
        Assert.True(allocated < 100_000, $"{allocated} bytes for a value of {Large}");
    }

    [Fact]
    public void A_pin_on_a_truncated_value_never_returns_newer_bytes()
    {
        using var bench = Filled(out _);
        bench.Store.AppendPut(bench.Bench.Term, 1, session: default, "pending"u8, new byte[Large]);
        bench.Flush();
        var location = bench.Store.Find("pending"u8).Location;
        using var pin = bench.Store.Pin(location);
        var part = new byte[1000];
        Assert.Equal(ValueReadOutcome.Copied, bench.Store.ReadRangeFromDisk(location, "pending"u8, 0, part, out _, pin: pin));

        bench.Store.TruncateAfter(bench.Store.CommitLsn, static _ => { });
        bench.Flush();
        var other = new byte[Large];
        Array.Fill(other, (byte)7);
        bench.Store.AppendPut(bench.Bench.Term, 1, session: default, "pending"u8, other);
        bench.Flush();

        // An unlinked file stays readable. A shortened one does not.
        var outcome = bench.Store.ReadRangeFromDisk(location, "pending"u8, 1000, part, out _, pin: pin);
        Assert.True(outcome is ValueReadOutcome.Copied or ValueReadOutcome.Gone, $"{outcome}");
        Assert.DoesNotContain((byte)7, part);
    }

    /// <summary>A large value in the oldest segment, out of the log's buffer.</summary>
    private static HintBench Filled(out byte[] value)
    {
        var bench = new HintBench(new LogBench(1) { SegmentBytes = 6000 }).Open();
        value = new byte[Large];
        new Random(3).NextBytes(value);
        Assert.True(bench.Store.AppendPut(bench.Bench.Term, 1, session: default, "large"u8, value, expiresAt: 1000).Appended);
        bench.Flush();
        for (var i = 0; i < 60; i++)
        {
            bench.Store.AppendPut(bench.Bench.Term, 1, session: default, BitConverter.GetBytes(i), new byte[1000]);
            bench.Flush();
        }

        bench.Store.AdvanceCommit(bench.Store.LastLsn);
        bench.Close();
        return bench.Restart().Open();
    }
}
