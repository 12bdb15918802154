using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>Tries what status says: a healthy cluster takes writes, and an alarm ends with its cause or its remedy.</summary>
internal static class VerdictCheck
{
    /// <summary>An alarm that outlasts its cause for this long is taken to need its remedy.</summary>
    private static readonly TimeSpan Lingering = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    /// <summary>Runs for the whole life, also during faults.</summary>
    public static Task WatchAsync(World world, CancellationToken stop) =>
        Task.WhenAll(world.Site.Servers.Select(node => Task.Run(() => WatchAsync(world, node, stop), CancellationToken.None)));

    /// <summary>Waits until all members call the cluster healthy, and nothing moves. All faults have ended.</summary>
    /// <exception cref="TimeoutException">That does not happen, so the life cannot go on.</exception>
    public static async Task SettleAsync(World world)
    {
        if (await Limited.WaitAsync(Lingering, () => UnsettledAsync(world)) is null) return;
        foreach (var alarm in (await world.Fleet.StatusAsync()).Verdict.Alarms.DistinctBy(alarm => alarm.Remedy))
        {
            // Every member runs and is connected, so the commands for a node that is gone for good do not apply.
            if (alarm.Kind == "node-down") world.Report.Found("remedy", $"an alarm outlasts its cause: {alarm.Text}");
            else if (Remedies.Of(alarm) is not []) await Remedies.RunAsync(world, alarm);
        }

        await Poll.UntilAsync("the alarms end after their causes and remedies", () => UnsettledAsync(world), Poll.Seldom);
    }

    private static async Task<string?> UnsettledAsync(World world)
    {
        foreach (var node in world.Fleet.Members)
        {
            if (!node.Runs)
                throw new InvalidOperationException($"{node.Name} has ended: {string.Join(' ', node.Node!.Errors.TakeLast(3))}");
            var status = await world.Administrator.StatusAsync(node);
            if (!status.IsHealthy)
                return $"{node.Name} says: {status.Verdict.Summary} {string.Join(' ', status.Verdict.Alarms.AsEnumerable())}";
            if (status.Nodes.FirstOrDefault(row => row.Status != "up") is { } absent)
                return $"{absent.Name} is {absent.Status} for {node.Name}";
            if (status.Nodes.Length != world.Fleet.Members.Count) return $"{node.Name} lists {status.Nodes.Length} nodes";
        }

        return (await world.Fleet.TopologyAsync()).Placement is { Moving: > 0 } placement ? $"{placement.Moving} shards move" : null;
    }

    private static async Task WatchAsync(World world, NodeMachine node, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(Interval);
        Stopwatch? untrue = null;
        while (await timer.WaitForNextTickAsync(CancellationToken.None) && !stop.IsCancellationRequested)
        {
            string? contradiction = node.Runs ? await ContradictionAsync(world, node) : null;
            untrue = contradiction is null ? null : untrue ?? Stopwatch.StartNew();
            if (!(untrue?.Elapsed > Limited.Pause)) continue;
            world.Report.Found("healthy", $"for {untrue.Elapsed.TotalSeconds:F0} s, {contradiction}");
            untrue = null;
        }
    }

    private static async Task<string?> ContradictionAsync(World world, NodeMachine node)
    {
        try
        {
            var status = await world.Administrator.StatusAsync(node);
            if (!status.IsHealthy) return null;
            world.Report.Count("tried.healthy");
            return await world.Administrator.TryWriteAsync(node) is { } failure
                ? $"{node.Name} says 'healthy: {status.Verdict.Summary}', and a write gets: {failure}"
                : null;
        }
        catch (Exception failure) when (Administrator.IsOutOfReach(failure))
        {
            return null; // a node that does not answer claims nothing
        }
    }
}
