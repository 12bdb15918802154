using System.CommandLine;
using Cluster.Server.Control;
using Cluster.Server.Control.Status;

namespace Cluster.Node.Verbs.Administration;

/// <summary>`status` and `nodes`: query one running node, which gathers the status of the others.</summary>
internal static class StatusVerb
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    public static Command Create() =>
        Create("status", "Shows the nodes, shards and alarms of a running cluster; exit code 1 if there is an alarm.", onlyNodes: false);

    public static Command CreateNodes() => Create("nodes", "Lists the nodes of a running cluster.", onlyNodes: true);

    private static Command Create(string name, string description, bool onlyNodes)
    {
        var (http, json) = (SharedOptions.Http(), SharedOptions.Json());
        var command = new Command(name, description) { http, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            var node = AdminClient.RootOf(parsed.GetValue(http)!);
            var status = await AdminClient.AskAsync<ClusterStatus>(node, HttpMethod.Get, ControlPaths.Status, Patience, cancellation)
                .ConfigureAwait(false);
            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(json))
                output.WriteLine(ApiJson.Indented(onlyNodes ? new { status.Nodes } : status));
            else if (onlyNodes) StatusText.WriteNodes(status, output);
            else StatusText.Write(status, output);
            return onlyNodes || status.Alarms.Length == 0 ? ExitCode.Ok : ExitCode.Failed;
        });
        return command;
    }
}
