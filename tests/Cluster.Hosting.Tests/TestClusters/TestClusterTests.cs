using Cluster.TestKit;
using Xunit;

namespace Cluster.Hosting.Tests.TestClusters;

[Trait("Tier", "2")]
public sealed class TestClusterTests
{
    [Fact]
    public async Task A_setting_that_a_node_refuses_fails_the_start_with_its_reason()
    {
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => TestCluster.StartAsync(nodes: 1, "cluster.shardz = 2"));
        Assert.Contains("did you mean cluster.shards", failure.Message);
    }

    [Fact]
    public async Task A_stopped_node_returns_to_its_cluster_at_its_next_start()
    {
        await using var cluster = await TestCluster.StartAsync(nodes: 2, "cluster.election-timeout = 3s");
        var leader = await cluster.LeaderAsync();
        await leader.StopAsync();
        Assert.False(leader.IsRunning);
        await Assert.ThrowsAsync<InvalidOperationException>(leader.KillAsync);
        leader.Start();
        await cluster.WaitUntilHealthyAsync();
        Assert.Equal(2, leader.Log.Count(line => line.Contains("in cluster", StringComparison.Ordinal)));
    }
}
