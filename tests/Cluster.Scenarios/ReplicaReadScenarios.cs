using Cluster.Scenarios.Harness;
using StackExchange.Redis;
using Xunit;

namespace Cluster.Scenarios;

[Trait("Tier", "2")]
public class ReplicaReadScenarios
{
    /// <summary>DemandReplica sends what the default sends while the library has no connection to the leader.</summary>
    [Theory]
    [InlineData("standalone")]
    [InlineData("cluster")]
    public async Task StackExchange_Redis_reads_its_last_write_through_a_node_that_it_takes_for_a_replica(string identity)
    {
        using var cluster = ThreeNodes.Patient($"cluster.identity={identity}", "cluster.balance-leaders-after=0");
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        string nodes = string.Join(',', cluster.All.Select(node => $"127.0.0.1:{node.RespPort}"));
        await using var redis = await ConnectionMultiplexer.ConnectAsync(nodes + ",connectTimeout=30000,asyncTimeout=30000");
        await Poll.UntilAsync("the library knows a replica", async () =>
        {
            await redis.ConfigureAsync();
            return redis.GetServers().Any(server => server.IsReplica) ? null : "none";
        }, Poll.Seldom);
        var keys = redis.GetDatabase();
        for (int i = 1; i <= 300; i++)
        {
            await keys.StringSetAsync("k", i);
            Assert.Equal(i, (int)await keys.StringGetAsync("k", CommandFlags.DemandReplica));
        }
    }
}
