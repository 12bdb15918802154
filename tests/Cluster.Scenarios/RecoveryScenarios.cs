using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>A majority of the nodes is lost permanently, and an operator recovers from the rest.</summary>
[Trait("Tier", "3")]
public class RecoveryScenarios(ITestOutputHelper output)
{
    private const int Keys = 300;

    [Fact]
    public async Task Unsafe_recovery_keeps_the_data_of_the_survivor_and_rejects_returning_nodes()
    {
        using var cluster = new ThreeNodes();
        var (last, second, third) = (cluster.All[0], cluster.All[1], cluster.All[2]);
        try
        {
            await cluster.StartAsync();
            using (var client = last.Connect())
            {
                Assert.Equal("OK", (await client.AnswerAsync("CLUSTER", "POLICY", "all")).Text);
                for (int i = 0; i < Keys; i++) Assert.True((await client.AnswerAsync("SET", $"before{i}", $"{i}")).IsOk);
            }

            await third.KillAsync();
            await last.KillAsync();
            Assert.Contains(
                "still reachable: node-2", await CommandAsync(2, last, "--give-up", "node-2,node-3", "--accept-loss"),
                StringComparison.Ordinal);
            await second.KillAsync();
            Assert.Contains(
                "--give-up node-3", await CommandAsync(2, last, "--give-up", "node-2", "--accept-loss"), StringComparison.Ordinal);
            Assert.Contains("MAY BE LOST", await CommandAsync(1, last, "--give-up", "node-2,node-3"), StringComparison.Ordinal);
            Assert.Contains(
                "recovery generation 1", await CommandAsync(0, last, "--give-up", "node-2,node-3", "--accept-loss"),
                StringComparison.Ordinal);

            await last.StartAsync();
            using (var client = last.Connect())
            {
                for (int i = 0; i < Keys; i++)
                {
                    Assert.Equal($"{i}", (await client.AnswerAsync("GET", $"before{i}")).Text);
                    Assert.True((await client.AnswerAsync("SET", $"after{i}", $"{i}")).IsOk);
                }
            }

            // Start both together, since they would form a majority of the old cluster.
            second.Start();
            third.Start();
            foreach (var node in (Member[])[second, third])
            {
                Assert.Equal(2, await node.Process!.ExitCodeAsync());
                Assert.Contains("given up by an unsafe recovery",
                    Assert.Single(node.Process.Errors, line => line.StartsWith("cluster: ", StringComparison.Ordinal)),
                    StringComparison.Ordinal);
                Assert.Empty(node.Process.Output);
            }

            // This also holds when no node is running to notify them.
            await last.KillAsync();
            Assert.Equal(2, await second.Start().ExitCodeAsync());
            await last.StartAsync();

            Directory.Move(second.Folder, second.Folder + ".old");
            await second.StartAsync();
            using (var client = second.Connect()) Assert.Equal("7", (await client.AnswerAsync("GET", "after7")).Text);
            var topology = await last.TopologyAsync();
            Assert.Equal(["node-1", "node-2"], topology.Nodes.Select(node => node.Name).Order());
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    [Fact]
    public async Task Two_survivors_recover_together_and_keep_the_shards_of_both()
    {
        using var cluster = new ThreeNodes("cluster.shards=3", "cluster.replicas=1");
        var gone = cluster.All[2];
        Member[] left = [cluster.All[0], cluster.All[1]];
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            var before = await cluster.LedTopologyAsync();
            using (var client = left[0].Connect())
                for (int i = 0; i < Keys; i++) Assert.True((await client.AnswerAsync("SET", $"key{i}", $"{i}")).IsOk);
            await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));

            foreach (var node in left) await CommandAsync(0, node, "--report", node.Folder + ".report");
            string[] order =
                ["--give-up", gone.Name, "--with", left[0].Folder + ".report", "--with", left[1].Folder + ".report", "--accept-loss"];
            Assert.Contains(
                "own report is missing", await CommandAsync(2, left[0], "--give-up", gone.Name, "--with", left[1].Folder + ".report"),
                StringComparison.Ordinal);
            foreach (var node in left) await CommandAsync(0, node, order);
            await Task.WhenAll(left.Select(node => node.StartAsync()));

            using (var client = left[1].Connect())
            {
                for (int i = 0; i < Keys; i++)
                {
                    bool isLost = before.Shards[Harness.Keys.ShardOf($"key{i}", before.Shards.Length)].Leader == gone.Name;
                    Assert.Equal(isLost ? "" : $"{i}", (await client.AnswerAsync("GET", $"key{i}")).Text ?? "");
                    Assert.True((await client.AnswerAsync("SET", $"key{i}", "again")).IsOk);
                }
            }

            Assert.Equal(2, await gone.Start().ExitCodeAsync());
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    [Fact]
    public async Task A_survivor_that_starts_too_early_can_still_run_its_recovery()
    {
        using var cluster = new ThreeNodes("cluster.shards=3", "cluster.replicas=1");
        var (first, late, gone) = (cluster.All[0], cluster.All[1], cluster.All[2]);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            var before = await cluster.LedTopologyAsync();
            string key = Enumerable.Range(0, Keys)
                .Select(i => $"key{i}")
                .First(name => before.Shards[Harness.Keys.ShardOf(name, before.Shards.Length)].Leader == late.Name);
            using (var client = late.Connect()) Assert.True((await client.AnswerAsync("SET", key, "only there")).IsOk);
            await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));

            foreach (var node in (Member[])[first, late]) await CommandAsync(0, node, "--report", node.Folder + ".report");
            string[] order =
                ["--give-up", gone.Name, "--with", first.Folder + ".report", "--with", late.Folder + ".report", "--accept-loss"];
            await CommandAsync(0, first, order);
            var running = first.Start();
            Assert.Equal(2, await late.Start().ExitCodeAsync());
            Assert.Contains(late.Process!.Errors, line => line.Contains("If this node is a survivor, first run", StringComparison.Ordinal));

            // The node takes no part in a recovery other than the one in progress.
            Assert.Contains(
                "given up by an unsafe recovery", await CommandAsync(2, late, "--give-up", $"{first.Name},{gone.Name}", "--accept-loss"),
                StringComparison.Ordinal);
            await CommandAsync(0, late, order);
            await Task.WhenAll(running.ReadyAsync(), late.StartAsync());
            using (var client = first.Connect()) Assert.Equal("only there", (await client.AnswerAsync("GET", key)).Text);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    private async Task<string> CommandAsync(int exitCode, Member node, params string[] arguments)
    {
        using var process = NodeProcess.Start(node.Log, ["unsafe-recover", "--data", node.Folder, .. arguments]);
        int code = await process.ExitCodeAsync();
        string text = string.Join('\n', process.Output.Concat(process.Errors));
        output.WriteLine(text);
        Assert.Equal(exitCode, code);
        return text;
    }
}
