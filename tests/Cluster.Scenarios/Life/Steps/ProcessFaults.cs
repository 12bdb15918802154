using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>Nodes are killed, paused and restarted without care.</summary>
internal static class ProcessFaults
{
    private const int Crashes = 4;

    public static async Task KillAsync(World world, Step step)
    {
        var members = world.Fleet.Members;
        NodeMachine[] victims = step.Arguments[0] switch
        {
            "all" => [.. members],
            "majority" => [.. members.OrderBy(_ => world.Random.Next()).Take((members.Count / 2) + 1)],
            var target => [await world.ChooseAsync(target)],
        };
        await OnAsync(world, victims, async nodes =>
        {
            await Task.WhenAll(nodes.Select(node => node.KillAsync()));
            await world.HoldSilentAsync(nodes, step.Hold);
            await Task.WhenAll(nodes.Select(node => node.StartAsync()));
        });
    }

    /// <summary>Kills a node again and again while it starts.</summary>
    public static Task CrashLoopAsync(World world, Step step) => OnTargetAsync(world, step, async node =>
    {
        for (int crash = 0; crash < Crashes; crash++)
        {
            await node.KillAsync();
            node.Launch();
            await Hold.ForAsync(TimeSpan.FromMilliseconds(world.Random.Next(50, 1_500)));
        }

        await node.KillAsync();
        await world.HoldSilentAsync([node], step.Hold);
        await node.StartAsync();
    });

    public static Task PauseAsync(World world, Step step) => OnTargetAsync(world, step, async node =>
    {
        var process = node.Node!;
        process.Send(Signal.Stop);
        await Poll.UntilAsync(
            $"{node.Name} stands still", () => File.ReadAllText($"/proc/{process.Id}/stat").Contains(") T ", StringComparison.Ordinal));
        await world.HoldSilentAsync([node], step.Hold);
        process.Send(Signal.Continue);
    });

    /// <summary>Stops each node soon after the one before it has started, ready or not.</summary>
    public static Task RestartHastilyAsync(World world, Step step) => OnAsync(world, [.. world.Fleet.Members], async nodes =>
    {
        List<Task> starts = [];
        foreach (var node in nodes)
        {
            await node.StopAsync();
            starts.Add(node.StartAsync());
            await Hold.ForAsync(step.Hold);
        }

        await Task.WhenAll(starts);
    });

    /// <summary>Writes that wait for the dead node are repeated at the next leader. The hold lets earlier writes time out first.</summary>
    public static Task TransferWithoutAsync(World world, Step step) =>
        OnTargetAsync(world, step, async node =>
        {
            await node.KillAsync();
            var transfers = Task.Run(async () =>
            {
                await Hold.ForAsync(step.Hold);
                foreach (var other in world.Fleet.Members.Remove(node).Take(2)) await MemberSteps.TryTransferAsync(world, other);
            });
            await Task.WhenAll(transfers, world.HoldSilentAsync([node], step.Hold * 1.25));
            await node.StartAsync();
        });

    /// <summary>Runs a fault on the node that the step's first argument describes.</summary>
    public static async Task OnTargetAsync(World world, Step step, Func<NodeMachine, Task> fault) =>
        await OnAsync(world, await world.ChooseAsync(step.Arguments[0]), fault);

    /// <summary>Runs a fault on a node, unless that has left the cluster meanwhile.</summary>
    public static Task OnAsync(World world, NodeMachine node, Func<NodeMachine, Task> fault) =>
        OnAsync(world, [node], nodes => fault(nodes[0]));

    private static async Task OnAsync(World world, NodeMachine[] nodes, Func<NodeMachine[], Task> fault)
    {
        List<IDisposable> claims = [];
        using var release = new Undo(() => claims.ForEach(claim => claim.Dispose()));
        foreach (var node in nodes.OrderBy(node => node.Place)) claims.Add(await node.ClaimAsync());
        NodeMachine[] members = [.. nodes.Intersect(world.Fleet.Members)];
        if (members is []) return;
        world.Report.Say($"the fault takes {string.Join(", ", members.Select(node => node.Name))}");
        using var outage = world.Outages.Impair(members);
        await fault(members);
    }
}
