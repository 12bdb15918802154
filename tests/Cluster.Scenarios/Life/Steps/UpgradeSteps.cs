using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Releases;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>The steps of docs/operations/upgrading.md. Other rounds lie between them, so each build works on the other's files.</summary>
internal static class UpgradeSteps
{
    public static Task UpgradeAsync(World world, Step step)
    {
        world.Report.IsOnLastRelease = false;
        return SwitchAsync(world, NodeProcess.DefaultProgram);
    }

    /// <summary>Findings count from here on too, because this build may have caused them.</summary>
    public static async Task GoBackAsync(World world, Step step)
    {
        if (await IsRaisedAsync(world)) world.Report.Say("there is no way back after the raise");
        else await SwitchAsync(world, PastRelease.Program);
    }

    public static async Task RaiseAsync(World world, Step step)
    {
        if (world.Fleet.RunsLastRelease) return;
        await world.Fleet.RunAsync("level", "raise");
        await Poll.UntilAsync("the level is raised", async () => await IsRaisedAsync(world) ? null : "not yet", Poll.Seldom);
        world.Shops.UseThisBuild();
    }

    /// <summary>Until then, the operator keeps the way back open, and uses nothing that the last release lacks.</summary>
    public static async Task<bool> IsRaisedAsync(World world) => (await world.Fleet.TopologyAsync()).Level > PastRelease.Level;

    private static Task SwitchAsync(World world, string program)
    {
        world.Site.Build.SwitchTo(program);
        world.Fleet.RunsLastRelease = program != NodeProcess.DefaultProgram;
        return RestartSteps.RestartIntoAsync(world, program);
    }
}
