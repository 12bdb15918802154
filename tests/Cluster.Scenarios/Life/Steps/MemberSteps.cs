using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Checks;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>Nodes come and go as docs/operations/nodes.md says. The cluster has three to five.</summary>
internal static class MemberSteps
{
    private const int Fewest = 3, Most = 5;

    public static async Task JoinAsync(World world, Step step)
    {
        if (world.Fleet.Members.Count < Most) world.Report.Say($"{(await world.Fleet.JoinAsync()).Name} has joined");
    }

    public static async Task RetireAsync(World world, Step step)
    {
        var node = await world.ChooseAsync(step.Arguments[0]);
        await MakeRoomAsync(world);
        await world.Fleet.RunAsync("drain", node.Name);
        using var outage = world.Outages.Impair(node);
        string secret;
        using (await node.ClaimAsync())
        {
            await node.StopAsync();
            secret = await File.ReadAllTextAsync(Path.Combine(node.Data, "start", "secret"));
            world.Fleet.Remove(node);
        }

        await world.Fleet.RunAsync("forget", node.Name);
        world.Fleet.RetiredSecrets.Enqueue((node.Name, secret.Trim()));
        world.Fleet.Free(node);
        world.Report.Say($"{node.Name} is forgotten");
    }

    /// <summary>A machine is lost with its disk. Another takes its place, or it returns with an empty one.</summary>
    public static async Task ReplaceAsync(World world, Step step)
    {
        var node = await world.ChooseAsync(step.Arguments[0]);
        using var outage = world.Outages.Impair(node);
        await LoseAsync(world, node);
        bool isInPlace = step.Arguments[1] == "in-place";
        if (isInPlace || world.Fleet.Members.Count < Fewest) await world.Fleet.JoinAsync(isInPlace ? node : null);
        if (step.Arguments[1] == "by-order") await ReplaceByOrderAsync(world, node);
        else await FollowAlarmAsync(world, isInPlace ? $"{node.Name}~" : $"{node.Name}:");
        if (!isInPlace) world.Fleet.Free(node);
    }

    /// <summary>
    /// The oldest node, which is a founder while one is left, loses its disk. Its supervisor starts it with the line of its first start.
    /// It may join again, refuse, or wait with secrets that no longer count, but it must found no second cluster.
    /// </summary>
    public static async Task RepeatFirstStartAsync(World world, Step step)
    {
        var node = await world.ChooseAsync("oldest");
        using var outage = world.Outages.Impair(node);
        await LoseAsync(world, node);
        node.Launch();
        await Limited.WaitAsync(Limited.Pause, async () => !node.Runs || await IsAdmittedAgainAsync(world, node) ? null : "it waits");
        world.Report.Count("tried.first-starts");
        if (await IsAdmittedAgainAsync(world, node))
        {
            await node.Node!.LinesAsync($"{node.Name} is ready", lines => lines.Any(NodeMachine.IsReadyLine));
            world.Fleet.Add(node);
        }
        else
        {
            world.Report.Say($"{node.Name} {(node.Runs ? "waits" : "has ended")}: {node.Node!.Errors.LastOrDefault()}");
            if (node.Runs) await node.KillAsync();
            if (node.HasShards) world.Report.Found("founding", $"{node.Name} has founded a second cluster after the loss of its disk");
            node.LoseData();
            await world.Fleet.JoinAsync(node);
        }

        await FollowAlarmAsync(world, $"{node.Name}~");
    }

    /// <summary>A voter becomes a reader, and then a voter again.</summary>
    public static async Task DemoteAsync(World world, Step step)
    {
        var node = await world.ChooseAsync("leader");
        await MakeRoomAsync(world);
        await world.Fleet.RunAsync("role", node.Name, "reader");
        await Poll.UntilAsync($"{node.Name} has no vote", async () =>
            (await world.Fleet.TopologyAsync()).Shards.Where(shard => shard.Life != "retired" && shard.Voters.Contains(node.Name))
                .Select(shard => $"it votes in shard {shard.Shard}").FirstOrDefault(), Poll.Seldom);
        await world.Fleet.RunAsync("role", node.Name, "voter");
    }

    /// <summary>Makes a node the leader of all shards, by hand, and then returns the placement to the cluster.</summary>
    public static async Task TransferAsync(World world, Step step)
    {
        await TryTransferAsync(world, await world.ChooseAsync(step.Arguments[0]));
        await world.Fleet.RunAsync("rebalance");
    }

    /// <summary>Asks for each shard in which the node votes. Any reply is acceptable under faults.</summary>
    public static async Task TryTransferAsync(World world, NodeMachine node)
    {
        try
        {
            foreach (var shard in (await world.Administrator.TopologyAsync(node)).Shards)
            {
                if (shard.Life == "retired" || !shard.Voters.Contains(node.Name)) continue;
                var reply = await world.Administrator.CallAsync(node, "CLUSTER", "TRANSFER", $"{shard.Shard}", node.Name);
                world.Report.Say($"shard {shard.Shard} to {node.Name}: {reply}");
            }
        }
        catch (Exception failure) when (Administrator.IsOutOfReach(failure))
        {
            world.Report.Say($"no transfer to {node.Name}: {failure.Message}");
        }
    }

    private static async Task LoseAsync(World world, NodeMachine node)
    {
        using var claim = await node.ClaimAsync();
        await node.KillAsync();
        world.Fleet.Remove(node);
        world.Report.Say($"{node.Name} is lost");
    }

    /// <summary>When a cluster admits a node, it renames the lost one that had the same name.</summary>
    private static async Task<bool> IsAdmittedAgainAsync(World world, NodeMachine node) =>
        (await world.Fleet.StatusAsync()).Nodes.Any(row => row.Name.StartsWith($"{node.Name}~", StringComparison.Ordinal));

    private static async Task MakeRoomAsync(World world)
    {
        if (world.Fleet.Members.Count == Fewest) await world.Fleet.JoinAsync();
    }

    private static async Task ReplaceByOrderAsync(World world, NodeMachine lost)
    {
        await world.Fleet.RunAsync("replace", lost.Name);
        await world.Fleet.RunAsync("drain", lost.Name);
        await world.Fleet.RunAsync("forget", lost.Name);
    }

    /// <summary>Waits for the alarm about a node, and does what it says if that node is gone for good.</summary>
    private static async Task FollowAlarmAsync(World world, string beginning)
    {
        Status.Alarm? alarm = null;
        await Poll.UntilAsync($"an alarm begins with '{beginning}', and has commands", async () =>
        {
            var status = await world.Fleet.StatusAsync();
            alarm = Array.Find(
                status.Verdict.Alarms, one => one.Text.StartsWith(beginning, StringComparison.Ordinal) && Remedies.Of(one) is not []);
            return alarm is null ? status.Warnings : null;
        }, Poll.Seldom);
        await Remedies.RunAsync(world, alarm!);
    }
}
