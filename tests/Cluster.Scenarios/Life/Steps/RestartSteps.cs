using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>Rolling restarts, as docs/operations/nodes.md and configuration.md ask for them.</summary>
internal static class RestartSteps
{
    /// <summary>By hand.</summary>
    public static Task RestartAsync(World world, Step step) => RollAsync(world);

    /// <summary>The operator switches the link to a copy of the running build.</summary>
    public static Task RedeployAsync(World world, Step step) => RestartIntoAsync(world, world.Site.Build.SwitchToCopy());

    /// <summary>Types `cluster restart`. The link has been switched to that program.</summary>
    public static async Task RestartIntoAsync(World world, string program)
    {
        await RollByVerb.RunAsync(world, ["restart"]);
        foreach (var node in world.Fleet.Members)
        {
            using var claim = await node.ClaimAsync();
            if (ProgramLink.RunBy(node.Node!) is var running && running != program)
                world.Report.Found("restart", $"after `cluster restart`, {node.Name} runs {running}");
        }
    }

    /// <summary>A setting stays. Only a commit policy is set back, because it changes what a failure may cost.</summary>
    public static async Task SetAsync(World world, Step step)
    {
        string key = step.Arguments[0], value = string.Join(' ', step.Arguments[1..]);
        if (key != "commit-policy")
        {
            await SetAsync(world, key, value);
            return;
        }

        using var excuse = world.Outages.ExcuseAll();
        await SetAsync(world, key, value);

        // The watch on the verdict needs this long to tell a lasting failure from an election.
        await Limited.WaitAsync(1.3 * Limited.Pause, () => world.Administrator.TryWriteAsync(world.Fleet.Any()));
        await SetAsync(world, key, "quorum");
    }

    /// <summary>If --restart refuses the value, the operator insists by hand.</summary>
    private static async Task SetAsync(World world, string key, string value)
    {
        string[] verb = ["config", "set", key, value];
        if ((await RollByVerb.RunAsync(world, [.. verb, "--restart"], "stops all writes")).Code != 0)
        {
            var printed = await world.Fleet.RunAsync(verb);
            if (printed.Text.Contains("next start", StringComparison.Ordinal)) await RollAsync(world);
        }

        string stored = (await world.Fleet.RunAsync("config", "get", key)).Output.Trim('"');
        if (stored != value) world.Report.Found("settings", $"{key} was set to {value}, and is {stored}");
        string advice = string.Join(' ', (await world.Fleet.StatusAsync()).Advice ?? []);
        if (advice.Contains($"cluster.{key} at its next start", StringComparison.Ordinal))
            world.Report.Found("settings", $"after the restarts that `config set` asked for, status says: {advice}");
    }

    private static async Task RollAsync(World world)
    {
        foreach (var node in world.Fleet.Members)
        {
            await Poll.UntilAsync($"/health/replicated of {node.Name} passes", async () =>
            {
                using var reply = await world.Administrator.GetAsync(node, "/health/replicated");
                return reply.IsSuccessStatusCode ? null : await reply.Content.ReadAsStringAsync();
            }, Poll.Seldom);
            using var claim = await node.ClaimAsync();
            bool mayStop = (await world.Fleet.StatusAsync()).Nodes.Any(row => row.Name == node.Name && row.MayStop);
            using var outage = world.Outages.Impair(node);
            await node.StopAsync();
            if (mayStop) await TryWithoutAsync(world, node);
            await node.StartAsync();
        }
    }

    /// <summary>Status has said that the node may stop, so writes must go on without it, unless a fault has taken another.</summary>
    private static async Task TryWithoutAsync(World world, NodeMachine stopped)
    {
        long begin = Stopwatch.GetTimestamp();
        string? failure = await Limited.WaitAsync(Limited.Pause, async () =>
            world.Fleet.Members.Remove(stopped).Any(world.Outages.IsImpaired)
                ? null
                : await world.Administrator.TryWriteAsync(world.Fleet.Any()));
        world.Report.Count("tried.may-stop");
        if (failure is not null && world.Outages.LongestOwed("operator", begin, Stopwatch.GetTimestamp()) >= Limited.Pause)
            world.Report.Found("may-stop", $"status said that {stopped.Name} may stop, and without it writes get: {failure}");
    }
}
