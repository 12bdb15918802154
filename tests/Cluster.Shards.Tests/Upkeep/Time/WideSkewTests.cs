using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Upkeep.Time;

public sealed class WideSkewTests()
    : PartTestKit(new ShardSettings { TimeRecordInterval = TimeSpan.FromSeconds(10) }, skewMax: TimeSpan.FromSeconds(15))
{
    [Fact]
    public void An_idle_shard_appends_time_records_because_a_rest_would_come_too_late()
    {
        Node.Services.Directory[0].ArchivesRests = true;
        CommitRecord(term: 1);

        Parts.TimeRecords.Tick(new Term(1), Now);
        Parts.TimeRecords.Tick(new Term(1), Now + 10_000_000);

        Assert.Equal(2, Store.LastLsn.Value);
    }
}
