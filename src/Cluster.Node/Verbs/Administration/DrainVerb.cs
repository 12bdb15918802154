using System.CommandLine;
using Cluster.Server.Api.Administration;
using Cluster.Server.Control.Health;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Node.Verbs.Administration;

/// <summary>`drain NODE`: says what it costs, and prints progress until the node is empty. An interruption does not stop it.</summary>
internal static class DrainVerb
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(500);

    /// <summary>A drain without progress for this long may be blocked. A hint is printed once per period.</summary>
    private static readonly TimeSpan Still = TimeSpan.FromSeconds(30);

    public static Command Create(Argument<string> node)
    {
        var at = SharedOptions.At();
        var cancel = new Option<bool>("--cancel") { Description = "Cancels the drain. Rebalancing then moves replicas back to the node." };
        var dryRun = new Option<bool>("--dry-run") { Description = "Shows what the drain would cost, and changes nothing." };
        var keep = new Option<bool>("--keep-copies") { Description = "The default: refuses if a shard would be left with fewer copies." };
        var lose = new Option<bool>("--lose-copies") { Description = "Drains the node also if a shard is left with fewer copies." };
        var command = new Command("drain",
            "Moves all leaders, then all replicas, off a node without interrupting clients.") { node, at, cancel, dryRun, keep, lose };
        command.SetAction(async (parsed, cancellation) =>
        {
            var (address, name) = (parsed.GetValue(at)!, parsed.GetValue(node)!);
            var (output, errors) = (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
            var (cancels, isDry, keeps) = (parsed.GetValue(cancel), parsed.GetValue(dryRun), parsed.GetValue(keep));
            if (cancels && (isDry || keeps)) throw new NodeRefusedException("--cancel goes with neither --dry-run nor --keep-copies");
            bool loses = parsed.GetValue(lose);
            if (loses && (cancels || keeps)) throw new NodeRefusedException("--lose-copies goes with neither --cancel nor --keep-copies");
            if (isDry)
            {
                Write(await CostAsync(address, name, cancellation).ConfigureAwait(false), output);
                return ExitCode.Ok;
            }

            using var client = await AdminClient.OpenRespAsync(address, "--at", cancellation).ConfigureAwait(false);
            string[] warnings = cancels ? [] : await WarningsAsync(address, name, cancellation).ConfigureAwait(false);
            string[] manner = cancels ? ["CANCEL"] : loses ? ["FORCE"] : [];
            output.WriteLine(client.Call(["CLUSTER", "DRAIN", name, .. manner]));
            foreach (string warning in warnings) errors.WriteLine($"warning: {warning}");
            return cancels ? ExitCode.Ok : await WatchAsync(client, name, output, cancellation).ConfigureAwait(false);
        });
        return command;
    }

    private static void Write(DrainCost cost, TextWriter output)
    {
        TextTable.Write(output,
        [
            ["leaders to move", $"{cost.Leaders}"], ["replicas to remove", $"{cost.Replicas}"],
            ["data to copy", MoveCost.SizeText(cost.Bytes)], ["copies afterwards", $"{cost.Copies}"],
            ["failures to spare afterwards", $"{cost.Spare}"],
        ]);
        foreach (string warning in cost.Warnings) output.WriteLine($"warning: {warning}");
    }

    /// <summary>A drain needs only the client port.</summary>
    private static async Task<string[]> WarningsAsync(string address, string name, CancellationToken cancellation)
    {
        try
        {
            return (await CostAsync(address, name, cancellation).ConfigureAwait(false)).Warnings;
        }
        catch (NodeRefusedException e)
        {
            return [$"The cost of the drain could not be checked: {e.Message}"];
        }
    }

    private static async Task<DrainCost> CostAsync(string address, string name, CancellationToken cancellation)
    {
        string target = $"{DrainEndpoint.Path}?node={Uri.EscapeDataString(name)}";
        try
        {
            return await AdminClient.AskAsync<DrainCost>(AdminClient.UrlOf(address), HttpMethod.Get, target, Patience, cancellation)
                .ConfigureAwait(false);
        }
        catch (ApiErrorException e)
        {
            throw new NodeRefusedException(e.Message);
        }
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
}
