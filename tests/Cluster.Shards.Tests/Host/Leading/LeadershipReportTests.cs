using Cluster.Shards.Tests.Support;
using Cluster.Shards.Topology.Reports;
using Xunit;

namespace Cluster.Shards.Tests.Host.Leading;

public sealed class LeadershipReportTests : PartTestKit
{
    [Fact]
    public void Each_new_leadership_is_ready_for_the_nodes_report_without_a_tick()
    {
        var (directory, led) = (Node.Services.Directory, new LedShards(Self));
        var reported = new List<LedShard>();
        directory.LeadershipBegan += () => reported.Add(Assert.Single(led.Refresh(directory)));
        Lead();
        Follow(Second);
        Lead();
        Assert.Equal([(1, true, 3), (3, true, 3)], reported.Select(shard => ((int)shard.Term, shard.Leads, shard.Voters.Length)));
    }
}
