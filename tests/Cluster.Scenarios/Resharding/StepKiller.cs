using System.Collections.Concurrent;
using System.Threading.Channels;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Resharding;

/// <summary>Runs a move, and kills the first leader that reports each of its steps. It restarts the node at once.</summary>
internal static class StepKiller
{
    private static readonly string[] Steps = ["moving", "filling", "paused", "sealed", "ready", "open"];

    /// <summary>Returns the times of the kills.</summary>
    public static async Task<DateTime[]> RunAsync(NodeGroup cluster, string goal)
    {
        var times = new ConcurrentDictionary<string, DateTime>();
        var killed = Channel.CreateUnbounded<NodeProcess>();
        var hooks = cluster.Living.Select(node => (Node: node, Hook: (Action<string>)(line => KillAt(node.Process!, line)))).ToArray();
        foreach (var (node, hook) in hooks) node.Log.Added += hook;
        var restarting = RestartAsync();
        int move = await Moves.BeginAsync(cluster, goal);
        await Moves.FinishAsync(cluster, move);
        foreach (var (node, hook) in hooks) node.Log.Added -= hook;
        killed.Writer.Complete();
        await restarting;
        await Moves.FinishAsync(cluster, move);
        Assert.Equal(Steps.Order(), times.Keys.Order());
        return [.. times.Values.Order()];

        void KillAt(NodeProcess process, string line)
        {
            string? step = Array.Find(Steps, step => line.Contains($": {step} at LSN ", StringComparison.Ordinal));
            if (step is null || !times.TryAdd(step, DateTime.UtcNow) || process.WasEnded) return;
            process.Send(Signal.Kill);
            killed.Writer.TryWrite(process);
        }

        async Task RestartAsync()
        {
            List<Task> starts = [];
            await foreach (var process in killed.Reader.ReadAllAsync())
            {
                await process.ExitCodeAsync();
                starts.Add(cluster.All.Single(node => node.Process == process).StartAsync());
            }

            // A node may be killed again before it is ready.
            await Task.WhenAll(starts).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Assert.All(hooks, one => Assert.True(one.Node.Runs, one.Node.Log.Tail()));
        }
    }
}
