using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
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
        using var cluster = new GrowingCluster(5);
        try
        {
            var nodes = await cluster.StartHealthyAsync();
            await Poll.UntilAsync("all five vote in the meta shard", async () =>
                (await nodes[0].JsonAsync("/api/status")).GetProperty("verdict").GetProperty("meta") is var meta
                && meta.GetProperty("inService").GetInt32() == 5 ? null : $"{meta}", Poll.Seldom);
            Assert.Equal("OK", await nodes[0].SendAsync("SET", "before", "1"));

            // Only the two followers of the data shard are left. They are its majority, and a minority of the meta shard.
            var shard = (await nodes[0].TopologyAsync()).Shards.Single(row => row.Shard == 0);
            Member[] followers = [.. nodes.Where(node => node.Name != shard.Leader && shard.Voters.Contains(node.Name))];
            await Task.WhenAll(nodes.Except(followers).Select(node => node.KillAsync()));
            Assert.Equal("OK", await followers[0].SendAsync("SET", "alone", "2"));
            Assert.Equal(("1", "2"), (await followers[1].SendAsync("GET", "before"), await followers[1].SendAsync("GET", "alone")));
            using var client = followers[0].Connect();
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
