using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Health;

/// <summary>`cluster restart`, `config set --restart`, and the wait for the permit after a signal.</summary>
public sealed class RestartScenarios(ITestOutputHelper output)
{
    private const string StopWait = "CLUSTER_STOP_WAIT";

    [Fact, Trait("Tier", "2"), Trait(AlarmScenarios.Alarms, "writes-refused maxmemory")]
    public async Task A_setting_holds_by_one_command_and_one_that_stops_writes_is_refused_or_can_be_undone()
    {
        using var cluster = new ThreeNodes();
        var nodes = await cluster.StartHealthyAsync();
        Assert.Contains("there is no node node-9", await nodes[0].RunAsync("restart node-9", exitCode: 2));
        Assert.Contains("expected a duration", await nodes[0].RunAsync("restart --timeout soon", exitCode: 2));
        string refusal = await SetPolicyAsync(nodes[0], "regions 2", exitCode: 2, "--restart");
        Assert.Contains("nothing was changed, because it stops all writes: commit-policy regions 2 needs voters in 2 regions", refusal);
        Assert.Equal("quorum", await nodes[0].RunAsync("config get commit-policy"));

        Assert.Contains("Warning: it stops all writes", await SetPolicyAsync(nodes[0], "regions 2", exitCode: 0));
        string status = await nodes[1].RunAsync("status");
        Assert.Contains("advice: a restart would stop all writes", status);
        Assert.DoesNotContain("Run `cluster restart", status);
        Assert.Contains("a restart would stop all writes", await nodes[0].RunAsync("restart", exitCode: 1));

        // Only the clients of the restarted node have the policy, and every node says so.
        await nodes[2].StopAsync();
        await nodes[2].StartAsync();
        Assert.StartsWith("NOREPLICAS", await WriteAsync(nodes[2]));
        var (text, remedy) = await nodes[0].AlarmAsync("writes-refused", "commit-policy quorum --restart");
        Assert.Contains("regions 2 needs voters in 2 regions", text);
        await nodes[0].FollowAsync(remedy);
        Assert.Equal("OK", await WriteAsync(nodes[2]));

        // Under this policy no node can be spared, and the restart that ends it still takes place.
        output.WriteLine(await SetPolicyAsync(nodes[0], "all", exitCode: 0, "--restart"));
        Assert.Contains("may stop, one at a time: none", await nodes[0].RunAsync("status"));
        Assert.Contains("writes may pause", await SetPolicyAsync(nodes[0], "quorum", exitCode: 0, "--restart"));
        Assert.DoesNotContain("advice", await nodes[0].RunAsync("status"));

        await nodes[0].SendAsync("SET", "large", new string('x', 4096));
        await Poll.UntilAsync("a bound below the data gets a warning", async () =>
            await nodes[0].RunAsync("config set maxmemory 1KiB") is var said && said.Contains("Warning: it stops") ? null : said);
        Assert.StartsWith("OOM", await WriteAsync(nodes[0]));
        await nodes[0].FollowAsync((await nodes[0].AlarmAsync("maxmemory", "maxmemory 0")).Remedy);
        Assert.Equal("OK", await WriteAsync(nodes[0]));
    }

    [Fact, Trait("Tier", "2"), Trait("Platform", "Linux")]
    public async Task A_restart_runs_the_program_that_the_link_names_now_and_waits_while_a_voter_is_missing()
    {
        using var programs = new Folder();
        var link = new ProgramLink(programs.Path, NodeProcess.DefaultProgram);
        using var cluster = new ThreeNodes();
        foreach (var node in cluster.All) node.Program = link.Program;
        cluster.All[1].Variables["CLUSTER_PLATFORM"] = "portable";
        var nodes = await cluster.StartHealthyAsync();
        link.Remove();
        Assert.Contains("cannot be run", await nodes[0].RunAsync("restart node-3", exitCode: 1));

        string next = link.SwitchToCopy();
        var load = cluster.Load("restart");
        output.WriteLine(await nodes[0].RunAsync("restart"));
        var writes = await load.StopAsync();
        Assert.Contains("no alarms", await nodes[0].RunAsync("status"));
        Assert.All(nodes, node => Assert.Equal(2, node.Process!.Output.Count(line => line.StartsWith("ready ", StringComparison.Ordinal))));
        Assert.All([nodes[0], nodes[2]], node => Assert.Equal(next, ProgramLink.RunBy(node.Process!)));
        using (var client = nodes[0].Connect()) await WriteLoad.VerifyAsync(client, writes);

        await nodes[2].KillAsync();
        string waited = await nodes[0].RunAsync("restart node-2 --timeout 3", exitCode: 1);
        Assert.Contains("node-2: it serves on", waited);
        Assert.Contains("not in service: node-3", waited);
        Assert.Equal("OK", await nodes[1].SendAsync("SET", "a", "1"));
    }

    [Fact, Trait("Tier", "2"), Trait("Platform", "Linux")]
    public async Task Three_signals_at_once_become_a_rolling_restart_under_a_supervisor_and_else_a_shutdown_within_a_minute()
    {
        using var cluster = new ThreeNodes();
        foreach (var node in cluster.All) node.Variables[StopWait] = "10m";
        var nodes = await cluster.StartHealthyAsync();
        int absent = 0;
        await Task.WhenAll(nodes.Select(async node =>
        {
            await node.StopAsync();
            Assert.Equal(1, Interlocked.Increment(ref absent));
            Assert.Equal("OK", await cluster.Except(node)[0].SendAsync("SET", "without", node.Name));
            Assert.All(cluster.Except(node), other => Assert.True(other.Runs));
            Interlocked.Decrement(ref absent);
            await node.StartAsync();
        }));
        Assert.All(nodes, node => Assert.Empty(node.Log.Find(0, "without a permit")));
        Assert.Contains(nodes, node => node.Log.Find(0, "waiting up to 600 s to stop") is not []);
        await nodes[0].IsHealthyAsync();

        var clock = Stopwatch.StartNew();
        await Task.WhenAll(nodes.Select(node => node.StopAsync()));
        output.WriteLine($"all have stopped after {clock.Elapsed.TotalSeconds:F0} s");
        Assert.InRange(clock.Elapsed.TotalSeconds, 20, 60);
    }

    [Fact, Trait("Tier", "3"), Trait("Platform", "Linux")]
    public async Task A_node_that_gets_no_permit_serves_until_its_wait_ends_and_one_that_is_alone_does_not_wait()
    {
        using var cluster = new ThreeNodes();
        (cluster.All[0].Variables[StopWait], cluster.All[1].Variables[StopWait]) = ("4", "10m");
        var nodes = await cluster.StartHealthyAsync();
        await nodes[2].KillAsync();
        var stopping = nodes[0].StopAsync();
        await Poll.UntilAsync("it waits", () => nodes[0].Log.Find(0, "waiting up to 4 s to stop") is not []);
        Assert.Equal("OK", await nodes[0].SendAsync("SET", "a", "1"));
        await stopping;
        Assert.NotEmpty(nodes[0].Log.Find(0, "stopping without a permit"));
        await nodes[1].StopAsync();

        nodes[0].Variables[StopWait] = "a while";
        Assert.Equal(2, await nodes[0].Start().ExitCodeAsync());
        Assert.Contains("CLUSTER_STOP_WAIT: expected a duration", nodes[0].Process!.Errors.Single());
    }

    [Theory, Trait("Tier", "3")]
    [InlineData("eu eu us", "eu")]
    [InlineData("eu us ap", "")]
    public async Task Writes_go_on_without_a_region_unless_status_says_that_it_is_needed(string regions, string needed)
    {
        using var cluster = new ThreeNodes();
        var places = cluster.All.Zip(regions.Split(' ')).ToLookup(place => place.Second, place => place.First);
        foreach (var place in places)
            foreach (var node in place) node.OwnDefinitions.Add($"cluster.region={place.Key}");
        var nodes = await cluster.StartHealthyAsync();
        string line = needed == "" ? "survives the loss of any one region" : $"advice: the loss of the region {needed} stops writes";
        Assert.Contains(line, await nodes[0].RunAsync("status"));
        foreach (var place in places.Take(2))
        {
            await nodes[0].IsHealthyAsync();
            foreach (var node in place) await node.KillAsync();
            if (place.Key == needed) Assert.NotEqual("OK", await WriteAsync(cluster.Living.First()));
            else Assert.Equal("OK", await cluster.Living.First().SendAsync("SET", "a", "1"));
            await cluster.MakeWholeAsync();
        }
    }

    [Fact, Trait("Tier", "3")]
    public async Task A_cluster_whose_nodes_all_wait_for_the_meta_shard_is_unavailable()
    {
        using var cluster = new ThreeNodes();
        var nodes = await cluster.StartHealthyAsync();
        foreach (var node in nodes) await node.KillAsync();
        foreach (var node in nodes[1..]) Directory.Delete(Directory.GetDirectories(node.Folder, "*meta*").Single(), recursive: true);
        await cluster.StartAsync();
        Assert.StartsWith("LOADING", await WriteAsync(nodes[0]));
        Assert.Contains("unavailable: No node takes commands", await nodes[0].RunAsync("status", exitCode: 1));
    }

    /// <summary>One attempt.</summary>
    private static async Task<string> WriteAsync(Member node)
    {
        using var client = node.Connect();
        return (await client.CallAsync("SET", "written", "1")).Text;
    }

    private static async Task<string> SetPolicyAsync(Member node, string policy, int exitCode, params string[] options)
    {
        string[] line = ["config", "set", "commit-policy", policy, .. options, "--at", $"127.0.0.1:{node.RespPort}"];
        using var verb = NodeProcess.Start(node.Log, line);
        int code = await verb.ExitCodeAsync();
        string text = string.Join('\n', verb.Output.Concat(verb.Errors));
        Assert.True(code == exitCode, $"exit code {code}: {text}");
        return text;
    }
}
