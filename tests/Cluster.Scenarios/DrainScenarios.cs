using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios;

[Trait("Tier", "3")]
public class DrainScenarios
{
    [Fact]
    public async Task A_node_shows_a_drain_and_its_cancellation_as_soon_as_it_has_confirmed_them()
    {
        using var cluster = new GrowingCluster(nodes: 3);
        foreach (var node in cluster.All) await node.StartAsync();
        await cluster.IsSettledOnAsync(cluster.All);
        using var client = cluster.All[1].Connect();
        for (int round = 0; round < 100; round++)
        {
            Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-2", "FORCE")).Text);
            Assert.Contains("duty=draining", (await client.AnswerAsync("CLUSTER", "PLACEMENT", "node-2")).Text);
            Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-2", "CANCEL")).Text);
            Assert.DoesNotContain("duty=draining", (await client.AnswerAsync("CLUSTER", "PLACEMENT", "node-2")).Text);
        }
    }
}
