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
        yield return OfNode("replace", "Makes the replicas of a node that is away anew on others, without waiting for cluster.replace-after.");
        yield return OfNode("forget", "Lets an empty node leave for good; its data folder cannot be used again.");
        yield return Simple("rebalance", "Lets the planner place the shards that were placed by hand.", "CLUSTER", "REBALANCE");
        yield return Simple("placement", "Prints what each node has, and what is on its way.", "CLUSTER", "PLACEMENT");
        yield return CreateLevel();
    }

    private static Command CreateLevel()
    {
        var command = Simple("level", "Prints at which feature levels each node can run, and the cluster's.", "CLUSTER", "LEVEL");
        command.Add(Simple("raise", "Raises the cluster to the highest level that all nodes can run at, for good: older builds are refused from then on.", "CLUSTER", "LEVEL", "RAISE"));
        return command;
    }

    private static Command CreateDrain()
    {
        var node = Node();
        var at = At();
        var cancel = new Option<bool>("--cancel") { Description = "The node serves again; what has left it comes back as the balance wants it." };
        var command = new Command("drain", "Empties a node: leaders first, then replicas; clients notice nothing.") { node, at, cancel };
        command.SetAction(async (parsed, cancellation) =>
        {
            await using var client = await NodeClient.ConnectAsync(parsed.GetValue(at)!, cancellation).ConfigureAwait(false);
            string name = parsed.GetValue(node)!;
            var output = parsed.InvocationConfiguration.Output;
            string[] order = parsed.GetValue(cancel) ? ["CLUSTER", "DRAIN", name, "CANCEL"] : ["CLUSTER", "DRAIN", name];
            output.WriteLine(await client.CallAsync(order, cancellation).ConfigureAwait(false));
            return parsed.GetValue(cancel) ? ExitCode.Ok : await WatchAsync(client, name, output, cancellation).ConfigureAwait(false);
        });
        return command;
    }

    private static async Task<int> WatchAsync(NodeClient client, string name, TextWriter output, CancellationToken cancellation)
    {
        string last = "";
        long since = 0;
        using var timer = new PeriodicTimer(Look);
        try
        {
            do
            {
                string text = await client.CallAsync(["CLUSTER", "PLACEMENT", name], cancellation).ConfigureAwait(false);
                string line = text.Split('\n', 2)[0].TrimEnd();
                if (line == last)
                {
                    if (since == 0 || TimeProvider.System.GetElapsedTime(since) < Still) continue;
                    since = 0;
                    output.WriteLine("nothing has left it for half a minute: a large copy is under way, or it waits for a node; `cluster placement` shows who is silent and how many shards have no leader");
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
                output.WriteLine($"{name} is empty: stop it, or let it leave for good with `cluster forget {name}`");
                return ExitCode.Ok;
            }
            while (await timer.WaitForNextTickAsync(cancellation).ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            output.WriteLine($"the drain goes on: `cluster placement` shows it, `cluster drain {name} --cancel` ends it");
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
        var at = At();
        var command = new Command(verb, description) { at };
        command.SetAction(async (parsed, cancellation) =>
        {
            await using var client = await NodeClient.ConnectAsync(parsed.GetValue(at)!, cancellation).ConfigureAwait(false);
            string reply = await client.CallAsync(node is null ? order : [.. order, parsed.GetValue(node)!], cancellation).ConfigureAwait(false);
            parsed.InvocationConfiguration.Output.WriteLine(reply.TrimEnd());
            return ExitCode.Ok;
        });
        return command;
    }

    private static Argument<string> Node() => new("NODE") { Description = "Name or id of the node." };

    private static Option<string> At() => new("--at")
    {
        Description = $"Any node that runs, by its address for clients; tls:// before it if they speak TLS. Their password is taken from {ClientConnection.PasswordVariable}.",
        HelpName = "HOST:PORT",
        DefaultValueFactory = _ => "127.0.0.1:7379",
    };
}
