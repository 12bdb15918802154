using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Upkeep.Time;

public sealed class TimeRecordStepTests() : PartTestKit(new ShardSettings { TimeRecordInterval = TimeSpan.FromMilliseconds(1) })
{
    [Fact]
    public void A_time_record_follows_only_a_whole_interval_without_records()
    {
        CommitRecord(term: 1);
        Assert.Equal(1, LastLsnAfterTick(Now));
        CommitRecord(term: 1);
        Assert.Equal(2, LastLsnAfterTick(Now + 1_000));
        Assert.Equal(2, LastLsnAfterTick(Now + 1_999));
        Assert.Equal(3, LastLsnAfterTick(Now + 2_000));
    }

    private long LastLsnAfterTick(long now)
    {
        Parts.TimeRecords.Tick(new Term(1), now);
        return Store.LastLsn.Value;
    }
}
