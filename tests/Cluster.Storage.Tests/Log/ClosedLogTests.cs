using Cluster.Storage.Log.Reading;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Log;

/// <summary>A running node may close and reopen a shard while other threads read its log.</summary>
public sealed class ClosedLogTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(59)]
    [InlineData(65)]
    public void A_closed_log_reports_closed_instead_of_released_records(int after)
    {
        var bench = new LogBench { SegmentBytes = 1500 }.Open().AppendFlushed(60).Restart(1, powerLoss: false).Open().AppendFlushed(10);
        Assert.Null(bench.Close());
        Assert.Equal(Lsn.First, bench.Log.FirstLsn);
        Assert.Equal(LogReadOutcome.NotInBuffer, bench.Log.TryRead(new Lsn(after), 1000, out _));
        var failure = Assert.Throws<StorageFailedException>(() => bench.Log.ReadFromDisk(new Lsn(after), 1000, out _));
        Assert.Equal(StorageFailure.Closed, failure.Failure);
    }

    [Fact]
    public void A_committed_reader_reports_a_closed_store()
    {
        using var harness = new StoreHarness(1);
        harness.Append(new ModelOperation("a", [1]));
        harness.Append(new ModelOperation("b", [2]));
        harness.Flush();
        harness.Commit(new Lsn(2));
        var store = harness.Store;
        using var reader = store.ReadCommitted(Lsn.None);
        harness.CloseAndReopen();
        Assert.Equal(StorageFailure.Closed, Assert.Throws<StorageFailedException>(() => reader.MoveNext()).Failure);
    }
}
