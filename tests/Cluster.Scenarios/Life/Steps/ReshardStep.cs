using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>Asks for a dry run, makes the move, and holds the dry run to what it has said.</summary>
internal static partial class ReshardStep
{
    /// <summary>More than the applications write during a move.</summary>
    private const double GrowthBytes = 4 << 20;

    private const string Cancelled = "was cancelled";

    public static async Task RunAsync(World world, Step step)
    {
        string[] goal = step.Arguments is ["--split"]
            ? ["--split", $"{(await world.Fleet.TopologyAsync()).Shards.First(shard => shard.FirstSlot is not null).Shard}"]
            : step.Arguments;
        string dryRun = await DryRunAsync(world, goal);
        if (!dryRun.Contains("it fits", StringComparison.Ordinal))
        {
            world.Report.Say($"no move: {dryRun.Split('\n')[^1]}");
            return;
        }

        string end = await MoveAsync(world, goal);
        if (end.Contains("would be in different shards", StringComparison.Ordinal))
        {
            // The manual says that a move cancels itself if it sees a command that it would break.
            dryRun = await DryRunAsync(world, goal); // the next move's shards have other numbers
            end = await MoveAsync(world, [.. goal, "--force"]);
        }

        if (end.Contains(Cancelled, StringComparison.Ordinal))
        {
            world.Report.Found("move-fits", $"the dry run said that it fits, and: {end}");
            return;
        }

        world.Report.Count("tried.moves");
        foreach (var node in world.Fleet.Members) await CompareSizeAsync(world, node, dryRun);
    }

    /// <summary>Repeats it until the cluster has judged the goal.</summary>
    private static async Task<string> DryRunAsync(World world, string[] goal)
    {
        string text = "";
        await Poll.UntilAsync("the dry run has a result", async () =>
        {
            var printed = await world.Fleet.TryAsync(["reshard", .. goal, "--dry-run"]);
            text = printed.Text;
            return printed.Code == 0 || text.Contains("does not fit", StringComparison.Ordinal) ? null : text;
        }, Poll.ByProcess);
        return text;
    }

    /// <summary>Returns the last line of the verb, once the move has ended in either way.</summary>
    private static async Task<string> MoveAsync(World world, string[] goal)
    {
        string end = "";
        await Poll.UntilAsync("the move ends", async () =>
        {
            var printed = await world.Fleet.TryAsync(["reshard", .. goal]);
            end = printed.Text.Split('\n')[^1];
            return printed.Code == 0 || end.Contains(Cancelled, StringComparison.Ordinal) ? null : printed.Text;
        }, Poll.ByProcess);
        world.Report.Say(end);
        return end;
    }

    /// <summary>The new shards take at least their live bytes on the disk.</summary>
    private static async Task CompareSizeAsync(World world, NodeMachine node, string dryRun)
    {
        if (Need().Matches(dryRun).FirstOrDefault(match => match.Groups["node"].Value == node.Name) is not { } need) return;
        int unit = "KMGT".IndexOf(need.Groups["unit"].Value, StringComparison.Ordinal) + 1;
        double said = double.Parse(need.Groups["number"].Value, CultureInfo.InvariantCulture) * Math.Pow(1024, unit);
        Dictionary<string, double> metrics = [];
        await Poll.UntilAsync($"{node.Name} has metrics", async () =>
        {
            metrics = await world.Administrator.MetricsAsync(node);
            return null;
        }, Poll.Seldom);
        double taken = Created().Matches(dryRun)
            .Sum(shard => metrics.GetValueOrDefault($"cluster_shard_live_bytes{{shard=\"{shard.Groups[1]}\"}}"));
        if (taken > said + GrowthBytes)
            world.Report.Found("move-fits", $"the dry run said '{need.Value}', and the new shards there have {taken / (1 << 20):F0} MiB");
    }

    [GeneratedRegex(@"(?<node>\S+) needs up to (?<number>[\d.,]+) (?<unit>[KMGT])iB of disk")]
    private static partial Regex Need();

    [GeneratedRegex(@"creates shard (\d+)")]
    private static partial Regex Created();
}
