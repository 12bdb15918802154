using System.CommandLine;

namespace Cluster.Node.CommandLine;

/// <summary>
/// `drain NODE [--cancel]`, `replace NODE`, `forget NODE`, `rebalance`, `placement` and `level [raise]`: send the CLUSTER command of the
/// same name to the node given by `--at`. `drain` prints progress until the node is empty. Interrupting it does not stop the drain.
/// </summary>
internal static class ClusterVerbs
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(500);

    /// <summary>A drain without progress for this long may be blocked. A hint is printed once per period.</summary>
    private static readonly TimeSpan Still = TimeSpan.FromSeconds(30);

    public static IEnumerable<Command> Create()
    {
        yield return CreateDrain();
        yield return OfNode("replace",
            "Re-creates an unreachable node's replicas on other nodes, without waiting for cluster.replace-after.");
        yield return OfNode("forget", "Permanently removes an empty node from the cluster. Its data folder cannot be used again.");
        yield return Simple("rebalance", "Returns manually placed shards to automatic placement.", "CLUSTER", "REBALANCE");
        yield return Simple("placement", "Shows each node's replicas and the moves in progress.", "CLUSTER", "PLACEMENT");
        yield return CreateLevel();
    }

    private static Command CreateLevel()
    {
        var command = Simple("level", "Shows the cluster's feature level and the levels that each node supports.", "CLUSTER", "LEVEL");
        command.Add(Simple("raise", "Raises the feature level to the highest that all nodes support. This cannot be undone: "
            + "older builds are then rejected.",
            "CLUSTER", "LEVEL", "RAISE"));
        return command;
    }

    private static Command CreateDrain()
    {
        var node = Node();
        var at = SharedOptions.At();
        var cancel = new Option<bool>("--cancel") { Description = "Cancels the drain. Rebalancing then moves replicas back to the node." };
        var command = new Command("drain",
            "Moves all leaders, then all replicas, off a node without interrupting clients.") { node, at, cancel };
        command.SetAction(async (parsed, cancellation) =>
        {
            using var client = await AdminClient.OpenRespAsync(parsed.GetValue(at)!, "--at", cancellation).ConfigureAwait(false);
            string name = parsed.GetValue(node)!;
            var output = parsed.InvocationConfiguration.Output;
            string[] order = parsed.GetValue(cancel) ? ["CLUSTER", "DRAIN", name, "CANCEL"] : ["CLUSTER", "DRAIN", name];
            output.WriteLine(client.Call(order));
            return parsed.GetValue(cancel) ? ExitCode.Ok : await WatchAsync(client, name, output, cancellation).ConfigureAwait(false);
        });
        return command;
    }

    private static async Task<int> WatchAsync(RespChannel client, string name, TextWriter output, CancellationToken cancellation)
    {
        string last = "";
        long since = 0;
        using var timer = new PeriodicTimer(Look);
        try
        {
            do
            {
                string text = client.Call(["CLUSTER", "PLACEMENT", name]);
                string line = text.Split('\n', 2)[0].TrimEnd();
                if (line == last)
                {
                    if (since == 0 || TimeProvider.System.GetElapsedTime(since) < Still) continue;
                    since = 0;
                    output.WriteLine("no progress for 30 s: a large replica is being copied, or a node is down. "
                        + "`cluster placement` shows unreachable nodes and the number of shards without a leader");
                    continue;
                }

                output.WriteLine(last = line);
                since = TimeProvider.System.GetTimestamp();
                if (!line.Contains("duty=draining", StringComparison.Ordinal))
                {
                    output.WriteLine($"the drain of {name} was cancelled");
                    return ExitCode.Failed;
                }

                if (!line.Contains(" replicas=0 ", StringComparison.Ordinal)) continue;
                output.WriteLine($"{name} is empty: stop it, or remove it permanently with `cluster forget {name}`");
                return ExitCode.Ok;
            }
            while (await timer.WaitForNextTickAsync(cancellation).ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            output.WriteLine($"the drain continues: watch it with `cluster placement`, or cancel it with `cluster drain {name} --cancel`");
        }

        return ExitCode.Interrupted;
    }

    private static Command OfNode(string verb, string description)
    {
        var node = Node();
        var command = Simple(verb, description, node, "CLUSTER", verb.ToUpperInvariant());
        command.Add(node);
        return command;
    }

    private static Command Simple(string verb, string description, params string[] order) => Simple(verb, description, null, order);

    private static Command Simple(string verb, string description, Argument<string>? node, params string[] order)
    {
        var at = SharedOptions.At();
        var command = new Command(verb, description) { at };
        command.SetAction(async (parsed, cancellation) =>
        {
            using var client = await AdminClient.OpenRespAsync(parsed.GetValue(at)!, "--at", cancellation).ConfigureAwait(false);
            string reply = client.Call(node is null ? order : [.. order, parsed.GetValue(node)!]);
            parsed.InvocationConfiguration.Output.WriteLine(reply.TrimEnd());
            return ExitCode.Ok;
        });
        return command;
    }

    private static Argument<string> Node() => new("NODE") { Description = "Name or id of the node." };
}
