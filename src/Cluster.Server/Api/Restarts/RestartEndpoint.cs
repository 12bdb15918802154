using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Health;
using Cluster.Server.Api.Status;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Users;
using Microsoft.AspNetCore.Http;
using static Cluster.Server.Api.ConsoleRoutes.ConsoleRequest;

namespace Cluster.Server.Api.Restarts;

/// <summary>
/// /api/restart. Any node passes a request on to the one that it names, so a caller needs only one address. An order names the process and
/// tries once for the permit. So it can be repeated, and a caller that gives up leaves nothing pending.
/// </summary>
internal sealed class RestartEndpoint(NodeHandle self, NodeHealth health, NodeAlarms alarms, PeerClient peers)
{
    public const string Path = "/api/restart";

    /// <summary>An attempt asks all nodes twice.</summary>
    public static readonly TimeSpan Patience = 3 * PeerClient.BusyPatience;

    private readonly string _process = Guid.NewGuid().ToString("N");
    private volatile bool _isRestarting;

    public HttpRoute[] Routes() =>
    [
        new(HttpRoute.Get, Path, Replying(request => AnswerAsync(request, process: null)), Right.View),
        new(HttpRoute.Post, Path, Replying(request => AnswerAsync(request, request.Text("process"))), Right.Admin),
    ];

    /// <param name="process">The one to restart, or null for a question.</param>
    private async Task<RestartDocument> AnswerAsync(ConsoleRequest request, string? process)
    {
        if (request.Context.Query("node") is { } name && name != self.NodeName)
            return await PassOnAsync(name, process).ConfigureAwait(false);
        var state = Describe();
        if (process != _process || state.Refusal is not null) return state;

        // A node without shards would get the permit at once, and only repeat its start.
        if (health.Survey is null) return state with { Obstacle = "it is starting" };
        string? obstacle = await health.Permit!.TryAsync().ConfigureAwait(false);
        if (obstacle is not null) return state with { Obstacle = obstacle };
        _isRestarting = true;
        health.Restart!.Begin();
        return state with { Obstacle = null, IsRestarting = true };
    }

    private RestartDocument Describe()
    {
        var verdict = health.Verdict;
        return new(self.NodeName, _process, Release.Version)
        {
            Refusal = health.Restart is { } restart
                ? restart.Problem() ?? ProblemOfNextStart(verdict)
                : "it is embedded in an application",
            NeedsOperator = health.Restart is null,
            Obstacle = verdict.WhyWaitToStop(self.NodeId),
            Pause = verdict.WhyNotStop(self.NodeId),
            IsRestarting = _isRestarting,
            Pending = health.NotInServiceBecause,
        };
    }

    private string? ProblemOfNextStart(ClusterHealth verdict)
    {
        string unreadFile = ApiJson.NameOf(AlarmKind.File);
        if (Array.Find(alarms.Find().Alarms, alarm => alarm.Kind == unreadFile) is { } file) return file.Text;
        if (health.Settings?.ProblemOfNextStart() is { } problem) return $"its next start would fail: {problem}";
        return health.Settings?.HarmOfNextStart() ?? verdict.DamageOn(self.NodeId);
    }

    private async Task<RestartDocument> PassOnAsync(string name, string? process)
    {
        var node = self.Topology.Current.Nodes.FirstOrDefault(one => one.Name == name) ?? throw (self.Backend is null
            ? new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, self.Loading)
            : Invalid($"there is no node {name}: `cluster nodes` lists them"));
        var method = process is null ? HttpMethod.Get : HttpMethod.Post;
        string target = process is null ? Path : $"{Path}?process={Uri.EscapeDataString(process)}";
        return await peers.AskAsync<RestartDocument>(node, method, target, Patience).ConfigureAwait(false) ?? new RestartDocument(name);
    }
}
