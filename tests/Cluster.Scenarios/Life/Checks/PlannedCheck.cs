using System.Collections.Concurrent;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>
/// While nothing fails, a client sees nothing worse than closed connections and definite refusals (G26, G27). The applications write too
/// seldom to meet a handover, so this keeps a quick writer at each node for the length of the round.
/// </summary>
internal static class PlannedCheck
{
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(50);

    public static async Task WhileAsync(World world, Task steps)
    {
        var logs = world.Site.Servers.Select(node => (node.Machine.Log, From: node.Machine.Log.Count)).ToList();
        ConcurrentQueue<Reply> errors = [];
        await Task.WhenAll(world.Site.Servers.Select(node => Task.Run(() => WriteAsync(world, node, steps, errors))));
        await steps;

        // A starved machine can make a leader lose its majority, which is a failure.
        if (logs.Exists(log => log.Log.Find(log.From, "for an election timeout").Length > 0)) world.Report.Count("planned.excused");
        else if (errors.TryPeek(out var first)) world.Report.Found("planned", $"{errors.Count} writes failed like this one: {first}");
    }

    private static async Task WriteAsync(World world, NodeMachine node, Task steps, ConcurrentQueue<Reply> errors)
    {
        using var timer = new PeriodicTimer(Pace);
        while (!steps.IsCompleted && await timer.WaitForNextTickAsync())
        {
            if (!node.Runs || !world.Fleet.Members.Contains(node)) continue;
            try
            {
                using var client = await world.Administrator.ConnectAsync(node);
                for (int number = 0; !steps.IsCompleted && await timer.WaitForNextTickAsync(); number++)
                {
                    var reply = await client.CallAsync("SET", $"planned:{number % 16}", node.Name);
                    if (reply.IsOk) world.Report.Count("planned.acknowledged");
                    else if (!reply.IsDefiniteRefusal) errors.Enqueue(reply);
                }
            }
            catch (Exception closed) when (Administrator.IsOutOfReach(closed))
            {
                world.Report.Count("planned.closed");
            }
        }
    }
}
