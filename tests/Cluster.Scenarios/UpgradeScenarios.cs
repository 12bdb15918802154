using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>
/// A rolling upgrade and downgrade under load. CLUSTER_OTHER_PROGRAM names the other build. Without it, this is a rolling restart.
/// </summary>
[Collection(SharedClusterUsers.Name)]
public class UpgradeScenarios(SharedCluster shared, ITestOutputHelper output)
{
    /// <summary>The message about a peer with an incompatible protocol.</summary>
    private const string Refusal = "run the same version on both";

    private const string OlderLevels = "1-1";

    private static readonly string? Other = Environment.GetEnvironmentVariable("CLUSTER_OTHER_PROGRAM") is { Length: > 0 } program
        ? program
        : null;

    [Fact]
    public async Task Node_by_node_into_another_build_and_back_loses_no_acknowledged_write()
    {
        if (Other is null)
        {
            await shared.RunAsync(output, RollAsync);
            return;
        }

        using var cluster = new ThreeNodes();
        foreach (var node in cluster.All) node.Program = Other;
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await RollAsync(cluster);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    /// <summary>
    /// Three nodes pose as the previous build and are restarted as the current one. The feature level is then raised, and a previous build
    /// tries to return.
    /// </summary>
    [Fact]
    public async Task An_older_build_is_admitted_until_the_feature_level_is_raised()
    {
        using var cluster = new ThreeNodes();
        foreach (var node in cluster.All) node.Levels = OlderLevels;
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await using var load = new RetryingLoad(cluster.All.Select(node => node.RespPort), "levels");
            foreach (var node in cluster.All)
            {
                await load.MoreAsync(50);
                using (var client = cluster.All[0].Connect())
                {
                    if (node != cluster.All[0]) Assert.False((await client.CallAsync("CLUSTER", "LEVEL", "RAISE")).IsOk);
                }

                await StopAsync(node);
                node.Levels = null;
                await node.StartAsync();
                await cluster.IsWholeUnderLoadAsync();
            }

            Assert.Equal(1, (await cluster.All[0].TopologyAsync()).Level);
            await RaiseAsync(cluster);
            var last = cluster.All[^1];
            await StopAsync(last);
            last.Levels = OlderLevels;
            last.Start();
            Assert.Equal(2, await last.Process!.ExitCodeAsync());
            string line = Assert.Single(last.Process.Errors, line => line.StartsWith("cluster: ", StringComparison.Ordinal));
            output.WriteLine(line);
            Assert.Contains(
                "supports feature levels 1 to 1, but the cluster is at level 6, which cannot be lowered: start this node with a build",
                line);
            await load.MoreAsync(50);
            await load.StopAsync();
            output.WriteLine($"{load.Acknowledged} acknowledged, {load.Refusals} refused and repeated, {load.Unknown} unknown, "
                + $"{load.Closed} connections closed, longest pause {load.LongestPause.TotalMilliseconds:F0} ms");
            using var reader = cluster.All[0].Connect();
            await load.VerifyAsync(reader);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    private static async Task StopAsync(Member node)
    {
        node.Process!.Send(Signal.Terminate);
        Assert.Equal(0, await node.Process.ExitCodeAsync());
    }

    private async Task RollAsync(ThreeNodes cluster)
    {
        await using var load = cluster.Load("upgrade");
        await load.MoreAsync(Scale.Writes);
        bool mixed = await RollAsync(cluster, load, null, "to this build");
        if (Other is not null)
        {
            mixed &= await RollAsync(cluster, load, Other, "back");
            if (cluster.All.Any(node => node.Program is not null)) await RollAsync(cluster, load, null, "to this build again");
            if (mixed) await ShutOutAsync(cluster, Other);
        }

        var writes = await load.StopAsync();
        await cluster.IsWholeAsync();
        output.WriteLine($"{writes.Count} writes, {load.Acknowledged} acknowledged, "
            + $"{writes.Count(write => write.Outcome == WriteOutcome.Refused)} refused, "
            + $"{writes.Count(write => write.Outcome == WriteOutcome.Unknown)} of unknown outcome; "
            + $"longest pause {load.LongestPause.TotalMilliseconds:F0} ms");
        using var client = cluster.All[0].Connect();
        await WriteLoad.VerifyAsync(client, writes);
    }

    /// <summary>The other build cannot return once the feature level is raised.</summary>
    private async Task ShutOutAsync(ThreeNodes cluster, string program)
    {
        await RaiseAsync(cluster);
        var last = cluster.All[^1];
        await StopAsync(last);
        last.Program = program;
        last.Start();
        Assert.NotEqual(0, await last.Process!.ExitCodeAsync());
        output.WriteLine(
            $"after the raise: {CannotRun(last) ?? throw new InvalidOperationException($"{last.Name} does not say why it ended")}");
        last.Program = null;
        await last.StartAsync();
        await cluster.IsWholeUnderLoadAsync();
    }

    private async Task RaiseAsync(ThreeNodes cluster)
    {
        var clock = Stopwatch.StartNew();
        using (var client = cluster.All[0].Connect())
        {
            // The feature levels of a node that has just restarted may not be known yet.
            await Poll.UntilAsync(
                "the level is raised",
                async () => await client.CallAsync("CLUSTER", "LEVEL", "RAISE") is { IsOk: false } refusal ? refusal.ToString() : null);
        }

        output.WriteLine($"raised within {clock.ElapsedMilliseconds} ms");
        foreach (var node in cluster.All)
            await Poll.UntilAsync(
                $"{node.Name} is at the new level", async () => (await node.TopologyAsync()).Level == 6 ? null : "not yet");
    }

    /// <summary>
    /// Compatible builds serve throughout. Incompatible builds report the mismatch, and shards wait until a majority runs the same build.
    /// </summary>
    /// <returns>False if the builds are incompatible.</returns>
    private async Task<bool> RollAsync(ThreeNodes cluster, WriteLoad load, string? program, string where)
    {
        bool refused = false;
        // The short form restarts only one node.
        foreach (var node in Scale.Long || Other is not null ? cluster.All : [await cluster.LeaderOfMostAsync()])
        {
            node.Process!.Send(Signal.Terminate);
            Assert.Equal(0, await node.Process.ExitCodeAsync());
            string? before = node.Program;
            node.Program = program;
            node.Start();
            await Poll.UntilAsync(
                $"{node.Name} is ready or refused",
                () => refused || node.Process!.Output.Any(IsReady) || !node.Process.Runs || (refused = cluster.All.Any(Refuses)));
            if (!node.Process!.Runs)
            {
                // This build reports that it cannot read the other's data. The node continues with the other build.
                Assert.NotEqual(0, await node.Process.ExitCodeAsync());
                output.WriteLine($"{where}: {node.Name} did not start: "
                    + $"{CannotRun(node) ?? throw new InvalidOperationException($"{node.Name} does not say why it ended")}");
                node.Program = before;
                await node.StartAsync();
                await cluster.IsWholeUnderLoadAsync();
                return false;
            }

            if (refused) continue;
            await cluster.IsWholeUnderLoadAsync();
            await load.MoreAsync(Scale.Writes / 5);
        }

        if (refused && !await IsLedAsync(cluster))
        {
            foreach (var node in cluster.All)
            {
                if (CannotRun(node) is { } cause) output.WriteLine($"{where}: {node.Name} cannot: {cause}");
                node.Program = null;
            }

            await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));
            await cluster.StartAsync();
            await cluster.IsWholeUnderLoadAsync();
            return false;
        }

        await cluster.IsWholeUnderLoadAsync();
        await load.MoreAsync(Scale.Writes / 5);
        output.WriteLine(
            $"{where}: {(refused ? "the builds refused each other, and went on once the last was replaced" : "mixed, without a refusal")}");
        return !refused;
    }

    /// <summary>False if a build reports that it cannot read the other's data. Older builds report this without exiting.</summary>
    private static async Task<bool> IsLedAsync(ThreeNodes cluster)
    {
        string[] names = [.. cluster.All.Select(node => node.Name)];
        bool cannot = false;
        await Poll.UntilAsync("every shard is led, or a node says why it cannot run", async () =>
            (cannot = cluster.All.Any(node => CannotRun(node) is not null))
                ? null
                : (await cluster.All[0].TopologyAsync()).NotLedBy(names));
        return !cannot;
    }

    /// <summary>A build with feature levels reports the levels. An older build reports an unknown format.</summary>
    private static string? CannotRun(Member node) => node.Process!.Output.Concat(node.Process.Errors).FirstOrDefault(line =>
        line.Contains("feature level", StringComparison.Ordinal) && line.StartsWith("cluster: ", StringComparison.Ordinal)
            || line.Contains("is unreadable: expected ", StringComparison.Ordinal));

    private static bool IsReady(string line) => line.StartsWith("ready ", StringComparison.Ordinal);

    private static bool Refuses(Member node) =>
        node.Process!.Output.Concat(node.Process.Errors).Any(line => line.Contains(Refusal, StringComparison.Ordinal));
}
