using Cluster.Storage.Tests.Keys.Merge;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Time;

public sealed class LastTimestampTests
{
    [Fact]
    public void Truncating_back_to_a_released_record_keeps_its_timestamp()
    {
        using var harness = MergeModelTests.New(3);
        harness.Idle(10_000);
        for (var i = 0; i < 40; i++)
            harness.Append(new ModelOperation("key:1", new byte[200]));
        harness.Flush();
        harness.Commit(harness.Model.Last);
        var commit = harness.Model.Commit;
        var time = harness.Store.Log.LastTimestamp;
        harness.Store.Log.EndSegment();
        harness.Append(new ModelOperation("key:2", new byte[200]));
        harness.Flush();
        harness.Store.Log.EndSegment();
        harness.Append(new ModelOperation("key:3", new byte[200]));
        harness.Flush();
        harness.Store.ReleaseBelow(harness.Model.Last.Next);
        for (var i = 0; i < 40; i++)
        {
            harness.Idle(200);
            harness.Store.ReclaimMemory();
        }

        Assert.Equal(commit.Next, harness.Store.FirstLsn);
        harness.Truncate(commit);
        Assert.Equal(time, harness.Store.Log.LastTimestamp);
    }
}
