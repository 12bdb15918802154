using System.Globalization;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>Wall clocks are wrong by a number of seconds, and are then corrected.</summary>
internal static class ClockFaults
{
    public static async Task LeapAsync(World world, Step step)
    {
        var node = await world.ChooseAsync(step.Arguments[0]);
        world.Report.Say($"the clock of {node.Name} leaps");
        using (world.Outages.Impair(node))
        {
            node.Clock.Set(OffsetOf(step));
            await Hold.ForAsync((WallClock.Settling / 2) + step.Hold);
            await CorrectAsync(world, [node]);
        }

        // The effects of a wrong clock only show once that node leads.
        await MemberSteps.TryTransferAsync(world, node);
    }

    /// <summary>A node may refuse to start at a time at which no certificate is valid. It must start once its clock is right.</summary>
    public static Task BootAsync(World world, Step step) =>
        ProcessFaults.OnTargetAsync(world, step, async node =>
        {
            await node.KillAsync();
            node.Clock.Set(OffsetOf(step));
            node.Launch();
            await Hold.ForAsync(WallClock.Settling + step.Hold);
            await CorrectAsync(world, [node]);
            if (!node.Runs) await node.StartAsync();
            await MemberSteps.TryTransferAsync(world, node);
        });

    /// <summary>Never combined with other faults: if all nodes are down, a jump of all clocks looks like a long power failure.</summary>
    public static async Task AllLeapAsync(World world, Step step)
    {
        var members = world.Fleet.Members;
        using var outage = world.Outages.Impair(members);
        foreach (var node in members) node.Clock.Set(OffsetOf(step));
        await Hold.ForAsync(WallClock.Settling + step.Hold);
        await CorrectAsync(world, members);
    }

    private static int OffsetOf(Step step) => int.Parse(step.Arguments[^2], CultureInfo.InvariantCulture);

    private static async Task CorrectAsync(World world, IEnumerable<NodeMachine> nodes)
    {
        foreach (var node in nodes) node.Clock.Set(0);
        await Hold.ForAsync(WallClock.Settling);
        world.Restorable.From = DateTime.UtcNow;
    }
}
