using System.CommandLine;

namespace Cluster.Node.Verbs.Administration;

/// <summary>
/// `replace NODE`, `forget NODE`, `role`, `rebalance`, `placement` and `level [raise]`: send the CLUSTER command of the same name to the
/// node given by `--at`.
/// </summary>
internal static class ClusterVerbs
{
    private const string AfterForgetting = "Wipe that node's data folder. It keeps remains of the data, and whichever of these the node "
        + "had there: the cluster's secret, the authority's key and the archive's credentials. They stay valid until `cluster rotate`.";

    public static IEnumerable<Command> Create()
    {
        yield return DrainVerb.Create(Node());
        yield return OfNode("replace",
            "Re-creates an unreachable node's replicas on other nodes, without waiting for cluster.replace-after.");
        yield return OfNode(
            "forget", "Permanently removes an empty node from the cluster. Its data folder cannot be used again.", AfterForgetting);
        yield return CreateRole();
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

    private static Command CreateRole()
    {
        var node = Node();
        var role = new Argument<string>("ROLE") { Description = "voter or reader." }.AcceptOnlyFromAmong("voter", "reader");
        var databases = new Option<string>("--databases")
        {
            Description = "A reader follows only the shards of these databases, such as 0,3.", HelpName = "LIST",
        };
        var command = Simple("role", "Makes a reader a voter, or a voter a reader. `cluster placement` shows the progress.", parsed =>
        {
            string[] listed = parsed.GetValue(databases)?.Split(',', StringSplitOptions.TrimEntries) ?? [];
            if (listed is not [] && parsed.GetValue(role) == "voter") throw new NodeRefusedException("--databases is only for a reader");
            return ["CLUSTER", "ROLE", parsed.GetValue(node)!, parsed.GetValue(role)!, .. listed];
        });
        command.Add(node);
        command.Add(role);
        command.Add(databases);
        return command;
    }

    private static Command OfNode(string verb, string description, string? remark = null)
    {
        var node = Node();
        var command = Simple(verb, description, parsed => ["CLUSTER", verb.ToUpperInvariant(), parsed.GetValue(node)!], remark);
        command.Add(node);
        return command;
    }

    private static Command Simple(string verb, string description, params string[] order) => Simple(verb, description, _ => order);

    /// <param name="remark">Follows a success, on stderr.</param>
    private static Command Simple(string verb, string description, Func<ParseResult, string[]> orderOf, string? remark = null)
    {
        var at = SharedOptions.At();
        var command = new Command(verb, description) { at };
        command.SetAction(async (parsed, cancellation) =>
        {
            string[] order = orderOf(parsed);
            using var client = await AdminClient.OpenRespAsync(parsed.GetValue(at)!, "--at", cancellation).ConfigureAwait(false);
            parsed.InvocationConfiguration.Output.WriteLine(client.Call(order).TrimEnd());
            if (remark is not null) parsed.InvocationConfiguration.Error.WriteLine(remark);
            return ExitCode.Ok;
        });
        return command;
    }

    private static Argument<string> Node() => new("NODE") { Description = "Name or id of the node." };
}
