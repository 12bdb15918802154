using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Backend;
using Cluster.Server.Control.Restarts;
using Cluster.Server.Http.Serving;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Verbs;

/// <param name="Lines">The output of `cluster restart`.</param>
/// <param name="IsRestarting">The node that has answered restarts now, as the last one. That ends its sessions.</param>
internal sealed record RollDocument(VerbOutcome Outcome, string[] Lines, bool IsRestarting) : IRunOutcome
{
    public string? FindProblem() => Outcome.ExitCode == 0 || IsRestarting ? null : Outcome.DescribeFailure();
}

/// <summary>`cluster restart` for callers on HTTP, one at a time.</summary>
internal sealed class RollEndpoint(NodeHandle self, NodeRestart restart)
{
    public const string Path = "/api/restart/roll";

    private bool _isRunning;

    public async Task<RollDocument> RunAsync(ConsoleRequest request, StartVerb? start)
    {
        string[] members = [.. self.Topology.Current.Nodes.Select(node => node.Name)];
        string[] names = [.. request.Context.Request.Query["node"].OfType<string>().Distinct()];
        if (names is [] || names.Except(members).Any()) throw ConsoleRequest.Invalid("node: expected names of nodes of this cluster");
        if (Interlocked.Exchange(ref _isRunning, true))
            throw new RequestRefusedException(StatusCodes.Status409Conflict, "this node runs a restart already: wait for its end");
        try
        {
            return await RollAsync(request, start, names).ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref _isRunning, false);
        }
    }

    /// <summary>This node comes last, because the verb ends with it. But it tries its next program before any node stops.</summary>
    private async Task<RollDocument> RollAsync(ConsoleRequest request, StartVerb? start, string[] names)
    {
        List<string> lines = [];
        var outcome = new VerbOutcome(ExitCode: 0, []);
        string[] others = [.. names.Except([self.NodeName])];
        if (others is not [] && others.Length < names.Length && await TryOwnProgramAsync(request).ConfigureAwait(false) is { } refusal)
            return new(new(ExitCode: 1, [$"{self.NodeName}: {refusal}", "no node was restarted"]), [], IsRestarting: false);
        if (others is not []) outcome = await new VerbRun(request, start).RunAsync(OrderFor(others), lines.Add).ConfigureAwait(false);
        if (outcome.ExitCode != 0 || others.Length == names.Length) return new(outcome, [.. lines], IsRestarting: false);

        var own = new VerbRun(request, start) { WhyEnd = _ => restart.IsRestarting ? $"{self.NodeName} restarts now" : null };
        var last = await own.RunAsync(OrderFor([self.NodeName]), lines.Add).ConfigureAwait(false);
        return new(last with { Notes = [.. outcome.Notes, .. last.Notes] }, [.. lines], restart.IsRestarting);

        static VerbOrder OrderFor(string[] nodes) => new(["restart", "--", .. nodes], "--at");
    }

    /// <summary>Why this node would refuse its restart, or null.</summary>
    private async Task<string?> TryOwnProgramAsync(ConsoleRequest request)
    {
        while (true)
        {
            var state = await restart.OrderAsync(NodeRestart.TrialOnly).ConfigureAwait(false);
            if (!state.IsTrying) return state.Refusal;
            request.Aborted.ThrowIfCancellationRequested();
        }
    }
}
