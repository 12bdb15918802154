using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Backend;
using Cluster.Server.Control.Restarts;

namespace Cluster.Server.Api.Verbs;

/// <param name="Lines">The output of `cluster restart`.</param>
/// <param name="IsRestarting">The node that has answered restarts now, as the last one. That ends its sessions.</param>
internal sealed record RollDocument(VerbOutcome Outcome, string[] Lines, bool IsRestarting);

/// <summary>`cluster restart` for callers on HTTP.</summary>
internal sealed class RollEndpoint(NodeHandle self, NodeRestart restart, StartVerb? start)
{
    public const string Path = "/api/restart/roll";

    /// <summary>This node comes last, because the verb's process ends with it.</summary>
    public async Task<RollDocument> RunAsync(ConsoleRequest request)
    {
        string[] members = [.. self.Topology.Current.Nodes.Select(node => node.Name)];
        string[] names = [.. request.Context.Request.Query["node"].OfType<string>().Distinct()];
        if (names is [] || names.Except(members).Any()) throw ConsoleRequest.Invalid("node: expected names of nodes of this cluster");
        List<string> lines = [];
        var outcome = new VerbOutcome(ExitCode: 0, []);
        string[] others = [.. names.Except([self.NodeName])];
        if (others is not []) outcome = await new VerbRun(request, start).RunAsync(OrderFor(others), lines.Add).ConfigureAwait(false);
        if (outcome.ExitCode != 0 || others.Length == names.Length) return new(outcome, [.. lines], IsRestarting: false);

        var own = new VerbRun(request, start) { WhyEnd = _ => restart.IsRestarting ? $"{self.NodeName} restarts now" : null };
        var last = await own.RunAsync(OrderFor([self.NodeName]), lines.Add).ConfigureAwait(false);
        return new(last with { Notes = [.. outcome.Notes, .. last.Notes] }, [.. lines], restart.IsRestarting);

        static VerbOrder OrderFor(string[] nodes) => new(["restart", "--", .. nodes], "--at");
    }
}
