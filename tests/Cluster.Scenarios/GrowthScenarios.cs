using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>
/// Nodes join and leave permanently under writes. No acknowledged write is lost. Clients that retry definite rejections see no error.
/// </summary>
[Trait("Tier", "3")]
public class GrowthScenarios(ITestOutputHelper output)
{
    [Fact]
    [Trait("Guarantee", "G26")]
    public async Task A_cluster_grows_to_five_nodes_and_shrinks_to_three_without_losing_a_write()
    {
        using var cluster = new GrowingCluster(nodes: 5);
        try
        {
            var all = cluster.All;
            await all[0].StartAsync();
            await using var registers = new RetryingLoad(all.Select(node => node.RespPort), "register");
            await using var set = new WriteLoad(all.Select(node => node.RespPort), "set");
            await registers.MoreAsync(Scale.Writes);
            await Step("three nodes", async () =>
            {
                await Task.WhenAll(all[1].StartAsync(), all[2].StartAsync());
                await cluster.IsSettledOnAsync(all[..3]);
            });
            await Step("five nodes", async () =>
            {
                await Task.WhenAll(all[3].StartAsync(), all[4].StartAsync());
                await cluster.IsSettledOnAsync(all);
            });
            await Step("the first two are empty", async () =>
            {
                using var client = all[2].Connect();
                Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-2")).Text);
                // The verb ends when the node is empty.
                var log = new NodeLog("drain");
                using var drain = NodeProcess.Start(log, "drain", "node-1", "--at", $"127.0.0.1:{all[3].RespPort}");
                Assert.True(await drain.ExitCodeAsync() == 0, log.Tail());
                await cluster.IsSettledOnAsync(all[2..]);
            });
            await Step("they have left for good", async () =>
            {
                using var client = all[2].Connect();
                foreach (var node in all[..2])
                {
                    node.Process!.Send(Signal.Terminate);
                    Assert.Equal(0, await node.Process.ExitCodeAsync());
                    Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "FORGET", node.Name)).Text);
                }

                await Poll.UntilAsync(
                    "three nodes are listed", async () => (await all[4].TopologyAsync()).Nodes.Length == 3 ? null : "more");
            });
            await registers.MoreAsync(Scale.Writes);
            await registers.StopAsync();
            var writes = await set.StopAsync();
            output.WriteLine($"{registers.Acknowledged} registers and {set.Acknowledged} of the set written, "
                + $"{registers.Refusals} refused, {registers.Unknown} unknown, "
                + $"longest pause {registers.LongestPause.TotalMilliseconds:F0} ms");
            using var reader = all[3].Connect();
            await registers.VerifyAsync(reader);
            await WriteLoad.VerifyAsync(reader, writes);
            Assert.Equal(0, registers.Unknown);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    [Fact]
    public async Task A_node_shows_a_drain_and_its_cancellation_as_soon_as_it_has_confirmed_them()
    {
        using var cluster = new GrowingCluster(nodes: 3);
        foreach (var node in cluster.All) await node.StartAsync();
        await cluster.IsSettledOnAsync(cluster.All);
        using var client = cluster.All[1].Connect();
        for (int round = 0; round < 100; round++)
        {
            Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-2")).Text);
            Assert.Contains("duty=draining", (await client.AnswerAsync("CLUSTER", "PLACEMENT", "node-2")).Text);
            Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "DRAIN", "node-2", "CANCEL")).Text);
            Assert.DoesNotContain("duty=draining", (await client.AnswerAsync("CLUSTER", "PLACEMENT", "node-2")).Text);
        }
    }

    private async Task Step(string what, Func<Task> step)
    {
        var clock = Stopwatch.StartNew();
        await step();
        output.WriteLine($"{what}: {clock.Elapsed.TotalSeconds:F1} s");
    }
}
