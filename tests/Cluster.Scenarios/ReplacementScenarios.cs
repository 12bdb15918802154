using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

[Trait("Tier", "3")]
public class ReplacementScenarios(ITestOutputHelper output)
{
    [Fact]
    [Trait("Guarantee", "G26")]
    public async Task A_node_that_is_permanently_lost_is_replaced_under_load_and_returns_empty_as_a_new_one()
    {
        using var cluster = new GrowingCluster(nodes: 4, "cluster.shards=4", "cluster.replace-after=3s");
        try
        {
            var all = cluster.All;
            await all[0].StartAsync();
            await Task.WhenAll(all[1..].Select(node => node.StartAsync()));
            await cluster.IsSettledOnAsync(all);
            await using var load = new RetryingLoad(all.Select(node => node.RespPort), "replaced");
            await load.MoreAsync(Scale.Writes);
            await all[3].KillAsync();
            Directory.Delete(all[3].Folder, recursive: true);
            output.WriteLine($"replaced {(await cluster.IsSettledOnAsync(all[..3])).TotalSeconds:F1} s after its death");
            await load.MoreAsync(Scale.Writes);
            await all[3].StartAsync();
            output.WriteLine($"the new one has its share after {(await cluster.IsSettledOnAsync(all)).TotalSeconds:F1} s");
            await load.MoreAsync(Scale.Writes);
            await load.StopAsync();
            using var client = all[3].Connect();
            await load.VerifyAsync(client);
            var topology = await all[0].TopologyAsync();
            Assert.Equal(5, topology.Nodes.Length);
            string old = Assert.Single(topology.Nodes, node => node.Name.StartsWith("node-4~", StringComparison.Ordinal)).Name;
            Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "FORGET", old)).Text);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    [Fact]
    [Trait("Guarantee", "G8")]
    public async Task Data_shards_fail_over_and_serve_without_a_quorum_of_the_meta_shard()
    {
        // With the set of defaults, the two nodes that restart would wait for the meta shard to confirm their users.
        using var cluster = new ThreeNodes(Member.OlderDefaults);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            foreach (var node in cluster.All[1..])
            {
                node.Process!.Send(Signal.Terminate);
                await node.Process.ExitCodeAsync();
                Directory.Delete(Path.Combine(node.Folder, "shard-meta"), recursive: true);
            }

            // Two of three replicas have lost their durable state, so no leader can be elected.
            await Task.WhenAll(cluster.All[1..].Select(node => node.StartAsync()));
            await cluster.IsWholeAsync();
            await using var load = new RetryingLoad(cluster.All.Select(node => node.RespPort), "alone");
            await load.MoreAsync(Scale.Writes);
            var leader = await cluster.LeaderOfMostAsync();
            await leader.KillAsync();
            output.WriteLine($"every shard has another leader after {(await cluster.IsLedByTheLivingAsync()).TotalSeconds:F1} s");
            await load.MoreAsync(Scale.Writes);
            await load.StopAsync();
            using var client = cluster.Living.First().Connect();
            await load.VerifyAsync(client);
            var order = await client.CallAsync("CLUSTER", "DRAIN", cluster.Living.First().Name);
            Assert.Matches("^(TRYAGAIN |UNKNOWN .*\\()the meta shard has no leader: a majority of ", order.Text);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }
}
