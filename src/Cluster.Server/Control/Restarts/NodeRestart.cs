using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Http.Serving;

namespace Cluster.Server.Control.Restarts;

/// <summary>
/// This node's part in `cluster restart`. An order names the process and tries once for the permit. So it can be repeated, and a caller
/// that gives up leaves nothing pending.
/// </summary>
internal sealed class NodeRestart(NodeHandle self, NodeHealth health, NodeAlarms alarms)
{
    /// <summary>An order for this process only tries the next program. A node of release 0.6.0 only gives its state.</summary>
    public const string TrialOnly = "trial";

    private readonly Lazy<LatestTrial> _trial = new(() => new(health.Restart!.TryAsync, TimeProvider.System));
    private readonly string _process = Guid.NewGuid().ToString("N");
    private volatile bool _isRestarting;

    /// <summary>It has its permit, and stops.</summary>
    public bool IsRestarting => _isRestarting;

    /// <param name="process">The one to restart. An order for another process only gets the state.</param>
    public async Task<RestartDocument> OrderAsync(string process)
    {
        var state = Describe();
        if ((process != _process && process != TrialOnly) || state.Refusal is not null) return state;

        // A node without shards would get the permit at once, and only repeat its start.
        if (health.Survey is null) return state with { Obstacle = "it is starting" };
        if (await _trial.Value.OutcomeAsync(mayReuse: process != TrialOnly).ConfigureAwait(false) is not { } trial)
            return state with { Obstacle = "it tries its next program", IsTrying = true };
        state = state with { Refusal = trial.Problem, NextVersion = trial.Release };
        if (process == TrialOnly || trial.Problem is not null) return state;

        string? obstacle = await health.Permit!.TryAsync().ConfigureAwait(false);
        if (obstacle is not null) return state with { Obstacle = obstacle };
        _isRestarting = true;
        health.Restart!.Begin();
        return state with { Obstacle = null, IsRestarting = true };
    }

    public RestartDocument Describe()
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
        return health.Settings?.HarmOfNextStart()?.ToString() ?? verdict.DamageOn(self.NodeId);
    }
}
