using System.Security.Cryptography;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Cluster.Scenarios.Releases;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Upgrades of a cluster below feature level 10. The last release poses as an earlier one.</summary>
[Trait("Tier", "2"), Trait("Needs", "releases")]
public class FullStopScenarios(ITestOutputHelper output)
{
    private const int Level = 7;
    private const string Advice = "runs an older release.*or stop all nodes and then start them with this build";
    private const string Library = "#!lua name=one\nredis.register_function('read', function(keys) return redis.call('get', keys[1]) end)";

    private static readonly string[] Keys = ["a", "b", "c"];

    [Theory, InlineData(true), InlineData(false)]
    public Task A_hasty_node_changes_nothing_and_the_older_cluster_goes_on(bool supportsLevel10) => RunAsync(async cluster =>
    {
        var (hasty, others) = (cluster.All[2], cluster.All[..2]);
        foreach (var node in supportsLevel10 ? others : [])
        {
            await node.StopAsync();
            node.Levels = null;
            await node.StartAsync();
        }

        await hasty.StopAsync();
        string[] before = DataOf(hasty);
        (hasty.Program, hasty.Levels) = (null, null);
        await AssertExitsAsync(hasty, Advice);
        Assert.Equal(before, DataOf(hasty));

        UseOlder(hasty);
        await hasty.StartAsync();
        await cluster.IsWholeAsync();
        foreach (var node in cluster.All)
        {
            var topology = await node.TopologyAsync();
            Assert.Equal((Level, Level), (topology.Level, topology.RequiredLevel));
        }

        await AssertDataAsync(hasty);
    });

    [Fact]
    public Task A_majority_upgrades_after_a_full_stop_and_a_late_node_follows() => RunAsync(async cluster =>
    {
        var (first, second, late) = (cluster.All[0], cluster.All[1], cluster.All[2]);
        foreach (var node in cluster.All) await node.KillAsync();
        (first.Program, first.Levels, second.Program, second.Levels) = (null, null, null, null);

        string[] before = DataOf(first);
        var alone = first.Start();
        await Poll.UntilAsync("it waits for a majority", () => first.Log.Find(0, "needs a majority of the nodes").Length > 0);
        Assert.Equal(before, DataOf(first));

        await Task.WhenAll(alone.ReadyAsync(), second.StartAsync());
        await IsAtLevel10Async(first);
        await IsAtLevel10Async(second);
        await AssertDataAsync(first);

        await AssertExitsAsync(late, "but the cluster is at level 10");
        (late.Program, late.Levels) = (null, null);
        await late.StartAsync();
        await IsAtLevel10Async(late);
        await cluster.IsWholeAsync();
        await AssertDataAsync(late);

        // Until the raise to level 11, the folder goes back to the last release, but to no earlier one.
        await first.StopAsync();
        UseOlder(first);
        await AssertExitsAsync(first, "but the cluster is at level 10");
        first.Levels = null;
        await first.StartAsync();
        await cluster.IsWholeAsync();
        await AssertDataAsync(first);
    });

    private static void UseOlder(Member node) => (node.Program, node.Levels) = (PastRelease.Program, $"1-{Level}");

    private static async Task AssertExitsAsync(Member node, string reason)
    {
        var process = node.Start();
        Assert.Equal(2, await process.ExitCodeAsync());
        Assert.Matches(reason, string.Join('\n', process.Errors));
    }

    private static Task IsAtLevel10Async(Member node) => Poll.UntilAsync(
        $"{node.Name} is at level 10", async () => (await node.TopologyAsync()).Level is var at and not 10 ? $"{at}" : null);

    /// <summary>The topology and the shards' files, with their hashes.</summary>
    private static string[] DataOf(Member node) =>
    [
        .. Directory.EnumerateDirectories(node.Folder, "shard-*")
            .SelectMany(shard => Directory.EnumerateFiles(shard, "*", SearchOption.AllDirectories))
            .Append(Path.Combine(node.Folder, "bootstrap.state")).Order()
            .Select(file => $"{file} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"),
    ];

    /// <summary>The keys lie in different shards, each of which has a copy of the function at that level.</summary>
    private static async Task AssertDataAsync(Member node)
    {
        using var client = node.Connect();
        foreach (string key in Keys)
        {
            Assert.Equal($"value of {key}", (await client.AnswerAsync("FCALL", "read", "1", key)).Text);
            Assert.True((await client.AnswerAsync("SET", $"{key}:later", node.Name)).IsOk);
        }
    }

    private async Task RunAsync(Func<ThreeNodes, Task> steps)
    {
        using var cluster = new ThreeNodes(Member.OlderDefaults, "cluster.shards=3");
        foreach (var node in cluster.All) UseOlder(node);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            using (var client = cluster.All[0].Connect())
            {
                Assert.Equal("one", (await client.AnswerAsync("FUNCTION", "LOAD", "REPLACE", Library)).Text);
                foreach (string key in Keys) Assert.True((await client.AnswerAsync("SET", key, $"value of {key}")).IsOk);
            }

            await steps(cluster);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }
}
