using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Resharding;

/// <summary>Orders moves with CLUSTER RESHARD, and waits for their end.</summary>
internal static class Moves
{
    /// <summary>Returns the move's number.</summary>
    /// <param name="goal">The command's arguments, separated by spaces.</param>
    public static async Task<int> BeginAsync(NodeGroup cluster, string goal)
    {
        string before = await StatusAsync(cluster.Living.First());
        int move = int.Parse(Regex.Match(before, @"^move=(\d+)").Groups[1].Value) + 1;
        await Poll.UntilAsync($"the move to {goal} has begun", async () =>
        {
            using var client = cluster.Living.First().Connect();
            var reply = await client.CallAsync(["CLUSTER", "RESHARD", .. goal.Split(' '), "MOVE", $"{move}"]);
            return reply.IsOk ? null : reply.ToString();
        }, Poll.Seldom);
        return move;
    }

    /// <summary>Returns the status once all running nodes know the outcome.</summary>
    public static async Task<string> EndAsync(NodeGroup cluster, int move)
    {
        string status = "";
        foreach (var node in cluster.Living.ToArray())
        {
            // A long copy is no failure while it makes progress.
            while (!Regex.IsMatch(status = await StatusAsync(node), $"^move={move} state=(finished|cancelled)"))
            {
                await Poll.UntilAsync(
                    $"move {move} goes on",
                    async () => await StatusAsync(node) is var now && Head(now) == Head(status) ? now : null,
                    Poll.Seldom);
            }
        }

        return status;
    }

    public static async Task FinishAsync(NodeGroup cluster, int move) =>
        Assert.Contains("state=finished", await EndAsync(cluster, move), StringComparison.Ordinal);

    public static async Task RunAsync(NodeGroup cluster, string goal) => await FinishAsync(cluster, await BeginAsync(cluster, goal));

    public static async Task<int> CountServingAsync(Member node) => Regex.Count(await StatusAsync(node), "life=serving");

    private static string Head(string status) => status.Split('\n')[0];

    /// <summary>The node may be restarting.</summary>
    private static async Task<string> StatusAsync(Member node)
    {
        Reply status = default;
        await Poll.UntilAsync($"{node.Name} tells the status", async () =>
        {
            using var client = node.Connect();
            status = await client.CallAsync("CLUSTER", "RESHARD", "STATUS");
            return status.Kind == ReplyKind.Error ? status.Text : null;
        }, Poll.Seldom);
        return status.Text;
    }
}
