using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Health;

/// <summary>Status, console, probes and metrics agree on who may stop, and writes go on without such a node.</summary>
public sealed class VerdictScenarios(ITestOutputHelper output)
{
    [Fact, Trait("Tier", "2")]
    public async Task The_verdict_follows_a_stop_a_drain_and_a_removal()
    {
        using var cluster = new ThreeNodes("cluster.shards=3");
        var nodes = await cluster.StartHealthyAsync();
        await AgreeAsync("whole", cluster, "healthy 1 node-1 node-2 node-3");
        await CommitsWithoutAsync(cluster, nodes[1]);
        await AgreeAsync("dead", cluster, "degraded 0 node-2");
        await nodes[1].StartAsync();
        await AgreeAsync("back", cluster, "healthy 1 node-1 node-2 node-3");

        Assert.Contains("will have 2 of 3 copies", await nodes[0].RunAsync("drain node-3 --dry-run"));
        Assert.Contains("is not drained", await nodes[0].RunAsync("drain node-3", exitCode: 2));
        Assert.DoesNotContain("draining", await nodes[0].SendAsync("CLUSTER", "PLACEMENT"));
        Assert.Contains("warning: No other node can take 3 replicas", await nodes[0].RunAsync("drain node-3 --lose-copies"));
        await AgreeAsync("drained", cluster, "degraded 0 node-3");
        await nodes[1].ProbeAsync("replicated", 503);
        await CommitsWithoutAsync(cluster, nodes[2]);
        await nodes[0].RunAsync("forget node-3");
        await AgreeAsync("removed", cluster, "degraded 0");
        Assert.Contains("in service 2/2", await nodes[0].RunAsync("status", exitCode: 1));
        await nodes[1].KillAsync();
        await AgreeAsync("alone", cluster, "unavailable -1");
    }

    [Fact, Trait("Tier", "3")]
    public async Task A_replica_on_a_full_or_hanging_disk_is_no_spare()
    {
        using var cluster = new FaultyCluster(3);
        var nodes = await cluster.StartHealthyAsync();
        cluster.Disk.Fill(leave: 512 << 10);
        await AgreeAsync("full", cluster, "degraded 0 node-3");
        await CommitsWithoutAsync(cluster, nodes[2]);
        await cluster.EndFaultsAsync();
        await AgreeAsync("back", cluster, "healthy 1 node-1 node-2 node-3");
        await nodes[2].ProbeAsync("serving");

        await nodes[0].SendAsync("CLUSTER", "TRANSFER", "0", "node-1");
        cluster.Disk.Freeze();
        await nodes[0].SendAsync("SET", "a", "1");
        await AgreeAsync("behind", cluster, "degraded 0 node-3");
        await nodes[2].ProbeAsync("serving", 503);
        cluster.Disk.Thaw();
        await AgreeAsync("back", cluster, "healthy 1 node-1 node-2 node-3");

        cluster.Network.Cut(CutKind.Silent, [1], [2]);
        await nodes[0].ProbeAsync("stoppable", 503);
    }

    [Fact, Trait("Tier", "3")]
    public async Task A_drain_keeps_the_copies_with_a_fourth_node()
    {
        using var cluster = new GrowingCluster(4);
        var nodes = await cluster.StartHealthyAsync();
        Assert.DoesNotContain("warning", await nodes[0].RunAsync("drain node-4"));
        await AgreeAsync("drained with a spare", cluster, "healthy 1 node-1 node-2 node-3 node-4");
    }

    [Fact, Trait("Tier", "3")]
    public async Task Restarted_nodes_serve_no_data_while_the_meta_shard_cannot_confirm_their_users()
    {
        using var cluster = new ThreeNodes();
        var nodes = await cluster.StartHealthyAsync();

        foreach (var node in nodes[1..]) await node.KillAsync();
        foreach (var node in nodes[1..]) Directory.Delete(Directory.GetDirectories(node.Folder, "*meta*").Single(), recursive: true);
        await nodes[0].KillAsync();
        await Task.WhenAll(nodes.Select(node => node.StartAsync()));
        Assert.Contains("meta", (await nodes[0].AlarmAsync("no-leader", "")).Text);
        using var client = nodes[0].Connect();
        Assert.StartsWith("LOADING this node waits for the meta shard", (await client.CallAsync("GET", "a")).Text);
    }

    /// <summary>These keys are in three shards. The meta shard commits the two orders.</summary>
    private static async Task CommitsWithoutAsync(NodeGroup cluster, Member stopped)
    {
        await stopped.StopAsync();
        foreach (string command in "SET a 1,SET b 1,SET c 1,CLUSTER REPLICAS 4,CLUSTER REPLICAS 3".Split(','))
            Assert.Equal("OK", await cluster.Living.First().SendAsync(command.Split(' ')));
    }

    /// <param name="expected">The health, the failures to spare, and the nodes that may stop.</param>
    private async Task AgreeAsync(string state, NodeGroup cluster, string expected)
    {
        await Poll.UntilAsync($"{state}: {expected}", async () =>
        {
            foreach (var node in cluster.Living)
            {
                var (status, console) = (await node.JsonAsync("/api/status"), await node.JsonAsync("/api/overview"));
                foreach (var (document, verdict) in new[] { (status, status.GetProperty("verdict")), (console, console) })
                {
                    var spare = document.GetProperty("nodes").EnumerateArray().Where(row => row.GetProperty("mayStop").GetBoolean());
                    var words = spare.Select(row => row.GetProperty("name")).Prepend(verdict.GetProperty("spare"));
                    if ($"{verdict.GetProperty("health")} {string.Join(' ', words)}" != expected) return $"{node.Name} has {document}";
                }

                bool mayStop = expected.Contains(node.Name, StringComparison.Ordinal);
                var (probe, metrics) = (await node.HttpAsync("/health/stoppable"), (await node.HttpAsync("/metrics")).Text.Split('\n'));
                if (probe.Status == 200 != mayStop) return $"{node.Name} is {probe.Text}";
                if (!mayStop && (await node.HttpAsync("/health/replicated")).Status == 200) return $"{node.Name} is replicated";
                string[] lines = [$"cluster_spare_nodes {expected.Split(' ')[1]}", $"cluster_stoppable {(mayStop ? 1 : 0)}"];
                if (lines.Except(metrics).FirstOrDefault() is { } line) return $"{node.Name} lacks {line}";
            }

            return null;
        }, Poll.Seldom);
        output.WriteLine($"{state}: {expected}");
    }
}
