using System.CommandLine;

namespace Cluster.Node.CommandLine;

/// <summary>
/// `replace NODE`, `forget NODE`, `rebalance`, `placement` and `level [raise]`: send the CLUSTER command of the same name to the node
/// given by `--at`.
/// </summary>
internal static class ClusterVerbs
{
    public static IEnumerable<Command> Create()
    {
        yield return DrainVerb.Create(Node());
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
