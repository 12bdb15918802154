using System.Diagnostics;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>An application dies, or falls silent as when its machine is lost. The others must go on.</summary>
internal static class ApplicationFaults
{
    private const string Export = "export", Consumer = "consumer";

    public static async Task KillAsync(World world, Step step)
    {
        string name = step.Arguments[0];
        using var excuse = world.Outages.Excuse(name);
        await (await AtWorkAsync(world, name)).KillAsync();
        if (name == Consumer) world.Mirrors.ConsumerDeaths.Enqueue(Stopwatch.GetTimestamp());
        await Hold.ForAsync(step.Hold);
        if (name == Export) world.Mirrors.StartExport();
        else if (name == Consumer) world.Mirrors.StartConsumer();
        else world.Shops[name].Restart();
    }

    public static async Task FreezeAsync(World world, Step step)
    {
        string name = step.Arguments[0];
        using var excuse = world.Outages.Excuse(name);
        var process = await AtWorkAsync(world, name);
        process.Send(Signal.Stop);
        await Hold.ForAsync(step.Hold);
        process.Send(Signal.Continue);
    }

    /// <summary>An idle application leaves nothing behind, so this waits a little until several calls are under way.</summary>
    private static async Task<NodeProcess> AtWorkAsync(World world, string name)
    {
        if (name is not (Export or Consumer)) await world.Shops[name].BusyAsync();
        var process = (name == Export ? world.Mirrors.Export : name == Consumer ? world.Mirrors.Consumer : world.Shops[name].Process)!;
        return process.Runs ? process : throw new InvalidOperationException($"{name} has ended: {process.Errors.LastOrDefault()}");
    }
}
