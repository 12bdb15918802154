using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;
using Cluster.Scenarios.Life.Plans;
using Cluster.Scenarios.Life.Steps;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>
/// No call fails while its node lives and a majority serves (G18, G29). The applications seldom have a call in flight at a failover, and
/// do not know their nodes. So this keeps a busy connection at each node for the length of the round.
/// </summary>
internal sealed class PipelineCheck(World world, Round round)
{
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(25);

    /// <summary>Just below the shortest write timeout that a life sets.</summary>
    private static readonly TimeSpan TimesOutAfter = TimeSpan.FromSeconds(2.8);

    private readonly long _beganAt = Stopwatch.GetTimestamp();

    /// <summary>The last release fails such calls, and so does this build until the raise. A cutover may refuse them (G27).</summary>
    public static async Task WhileAsync(World world, Round round, Func<Task> play)
    {
        bool applies = round.Steps.All(step => step.Kind.Name != "reshard") && await UpgradeSteps.IsRaisedAsync(world);
        var check = new PipelineCheck(world, round);
        NodeMachine[] nodes = applies ? [.. world.Fleet.Members] : [];
        var steps = play();
        await Task.WhenAll([steps, .. nodes.Select(node => Task.Run(() => check.SendAsync(node, steps)))]);
    }

    /// <summary>Ends with the first failure, because the node or the majority may then need any time to return.</summary>
    private async Task SendAsync(NodeMachine node, Task steps)
    {
        using var timer = new PeriodicTimer(Pace);
        try
        {
            using var client = await world.Administrator.ConnectAsync(node);
            await client.CallAsync("CLUSTER", "POLICY", "quorum");
            string name = $"pipeline:{node.Name}:{_beganAt}";
            for (int number = 0; !steps.IsCompleted && await timer.WaitForNextTickAsync(); number++)
            {
                long sentAt = Stopwatch.GetTimestamp();
                if (await MixedPipeline.RunAsync(client, name, number) is var (command, reply))
                {
                    Judge(node, command, reply, Stopwatch.GetElapsedTime(sentAt));
                    return;
                }

                world.Report.Count("pipelines.acknowledged");
            }
        }
        catch (Exception closed) when (closed is UnauthorizedAccessException || Administrator.IsOutOfReach(closed))
        {
            world.Report.Count("pipelines.closed");
        }
    }

    private void Judge(NodeMachine node, string command, Reply reply, TimeSpan took)
    {
        bool isError = reply.Kind == ReplyKind.Error;
        bool isOfFailover = isError && reply.Text.Split(' ')[0] is "TRYAGAIN" or "CLUSTERDOWN" or "UNKNOWN";

        // Only after a kill is a majority certain to return in time. A slow disk or link may hold a leader for longer.
        bool mayTimeOut = took >= TimesOutAfter && round.Steps.Any(step => step.Kind.Name != "kill");
        if ((isError && !isOfFailover) || mayTimeOut || !world.Outages.HasServed(node, _beganAt)) world.Report.Count("pipelines.excused");
        else if (isError) world.Report.Found("errors", $"{command} failed at {node.Name}, which lived and had a majority: {reply}");
        else world.Report.Found("histories", $"{command} in a pipeline at {node.Name} got a reply out of its order: {reply}");
    }
}
