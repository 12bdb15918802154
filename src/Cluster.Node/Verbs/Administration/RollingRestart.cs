using System.CommandLine;
using Cluster.Server.Api.Administration;
using Cluster.Server.Control;
using Cluster.Server.Control.Restarts;
using Cluster.Server.Control.Status;

namespace Cluster.Node.Verbs.Administration;

/// <summary>
/// Restarts nodes one at a time, and says what it waits for. Each node gets its own permit, so safety does not depend on this process: it
/// may end at any point, or run twice at once. All requests go to one address, which is silent only while its own node restarts.
/// </summary>
/// <param name="address">The value of --at.</param>
internal sealed class RollingRestart(string address, InvocationConfiguration console)
{
    public static readonly TimeSpan UsualPatience = TimeSpan.FromMinutes(10);

    private const string ByHand = "restart it by hand (docs/operations/nodes.md#restart-a-node)";

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250), RequestPatience = RestartEndpoint.Patience * 2;

    /// <summary>A node that is silent for this long before its turn is down, and not just between two links.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(15);

    /// <summary>A shorter wait is not worth a line.</summary>
    private static readonly TimeSpan Notable = TimeSpan.FromSeconds(2);

    private readonly Uri _root = AdminClient.RootOf(address);

    /// <summary>The state of each node at its return.</summary>
    private readonly List<RestartDocument> _returned = [];

    private enum Outcome
    {
        Restarted,
        Skipped,
        Halted,
    }

    /// <summary>For each permit, and for each return.</summary>
    public TimeSpan Patience { get; init; } = UsualPatience;

    /// <summary>Readers, followers, and last the leader of the first shard, so that few leaderships move twice.</summary>
    public static string[] InOrder(ClusterStatus status) =>
    [
        .. status.Nodes.OrderBy(node => node.Role is not null ? 0 : node.Name == status.Shards.FirstOrDefault()?.Leader ? 2 : 1)
            .Select(node => node.Name),
    ];

    /// <summary>Returns the exit code.</summary>
    /// <param name="names">Null means all.</param>
    /// <exception cref="NodeRefusedException">No node was touched.</exception>
    public async Task<int> RunAsync(IReadOnlyCollection<string>? names, CancellationToken cancellation)
    {
        var status = await AdminClient.AskAsync<ClusterStatus>(_root, HttpMethod.Get, ControlPaths.Status, RequestPatience, cancellation)
            .ConfigureAwait(false);
        string[] order = InOrder(status);
        if (order is []) throw new NodeRefusedException($"the node at {_root.Authority} has not joined a cluster yet");
        if (names?.Except(order).FirstOrDefault() is { } unknown)
            throw new NodeRefusedException($"there is no node {unknown}, only {string.Join(", ", order.Order(StringComparer.Ordinal))}");
        await CheckAsync(cancellation).ConfigureAwait(false);
        List<string> left = [.. order.Where(name => names?.Contains(name) != false)];
        bool isFit = await TryProgramsAsync(left, cancellation).ConfigureAwait(false);
        foreach (string name in isFit ? left.ToArray() : [])
        {
            var outcome = await RestartAsync(name, cancellation).ConfigureAwait(false);
            if (outcome == Outcome.Halted) break;
            if (outcome == Outcome.Restarted) left.Remove(name);
        }

        if (left is []) return await VerifyAsync(cancellation).ConfigureAwait(false) ? ExitCode.Ok : ExitCode.Failed;
        console.Error.WriteLine($"cluster: not restarted: {string.Join(", ", left)}");
        return ExitCode.Failed;
    }

    /// <summary>Orders the restart of no process, which shows whether the node has the route and the caller the right.</summary>
    /// <exception cref="NodeRefusedException">One of them is missing.</exception>
    public async Task CheckAsync(CancellationToken cancellation)
    {
        // An older release answers only a GET with "not found".
        foreach (var method in (HttpMethod[])[HttpMethod.Get, HttpMethod.Post])
            await AdminClient.AskAsync<RestartDocument>(
                _root, method, $"{RestartEndpoint.Path}?process=none", RequestPatience, cancellation,
                $"runs a release that cannot restart itself: {ByHand}, or name a newer node with --at").ConfigureAwait(false);
    }

    /// <summary>False if a node would refuse its restart. One that is silent or embedded is dealt with at its turn.</summary>
    private async Task<bool> TryProgramsAsync(List<string> names, CancellationToken cancellation)
    {
        bool isFit = true;
        foreach (string name in names)
        {
            var wait = new Wait(this, $"{name}: waiting");
            var state = await AskAsync(name, NodeRestart.TrialOnly, cancellation).ConfigureAwait(false);
            while (state.IsTrying && await wait.TryGoOnAsync(state.Obstacle!, cancellation).ConfigureAwait(false))
                state = await AskAsync(name, NodeRestart.TrialOnly, cancellation).ConfigureAwait(false);
            string? refusal = state.IsTrying ? "the trial of its next program has not ended in time" : state.Refusal;
            if (refusal is null || state.NeedsOperator) continue;
            console.Error.WriteLine($"cluster: {name}: {refusal}");
            isFit = false;
        }

        return isFit;
    }

    /// <summary>False if a node has failed since its return. A new process may be that of another restart at the same time.</summary>
    private async Task<bool> VerifyAsync(CancellationToken cancellation)
    {
        bool allRun = true;
        foreach (var returned in _returned.SkipLast(1))
        {
            var wait = new Wait(this, $"{returned.Node}: checking it again");
            var state = await AskAsync(returned.Node, process: null, cancellation).ConfigureAwait(false);
            while (state.Process is null && wait.Elapsed < SilenceMax
                && await wait.TryGoOnAsync(state.Pending!, cancellation).ConfigureAwait(false))
                state = await AskAsync(returned.Node, process: null, cancellation).ConfigureAwait(false);
            if (state.Process is not null) continue;
            console.Error.WriteLine($"cluster: {returned.Node}: it was back, but is silent again, so read its log");
            allRun = false;
        }

        var releases = _returned.GroupBy(state => state.Version, state => state.Node).ToList();
        if (releases.Count > 1)
            console.Error.WriteLine("warning: the nodes have come back with different releases: "
                + string.Join("; ", releases.Select(same => $"{same.Key} on {string.Join(", ", same)}")));
        return allRun;
    }

    private async Task<Outcome> RestartAsync(string name, CancellationToken cancellation)
    {
        var turn = new Wait(this, $"{name}: waiting to restart");
        var answeredAt = TimeSpan.Zero;
        string? ordered = null, tried = null;
        while (true)
        {
            var state = await AskAsync(name, process: null, cancellation).ConfigureAwait(false);

            // The reply to an order may be lost with its node.
            if (ordered is not null && (state.Process != ordered || state.IsRestarting)) break;
            if (state.NeedsOperator) return Report(Outcome.Skipped, name, $"{state.Refusal}, so {ByHand}");
            if (state.Refusal is { } refusal) return Report(Outcome.Halted, name, refusal);
            if (state.Process is not null) answeredAt = turn.Elapsed;
            else if (turn.Elapsed - answeredAt > SilenceMax) return Report(Outcome.Skipped, name, state.Pending!);
            if (state is { Process: { } process, Obstacle: null })
            {
                string? pause = state.Pause;
                state = await AskAsync(name, process, cancellation).ConfigureAwait(false);
                if (state.Refusal is { } failedTrial) return Report(Outcome.Halted, name, failedTrial);
                ordered = state.Process is null ? process : null;
                tried = state.NextVersion;
                if (state.IsRestarting)
                {
                    if (pause is not null) console.Error.WriteLine($"warning: writes may pause while {name} restarts: {pause}");
                    ordered = process;
                    break;
                }
            }

            string cause = state.Obstacle ?? state.Pending ?? "it has just restarted";
            if (!await turn.TryGoOnAsync(cause, cancellation).ConfigureAwait(false))
                return Report(Outcome.Halted, name, $"it serves on, because its turn has not come in time: {cause}");
        }

        console.Output.WriteLine($"{name}: restarting");
        return await AwaitReturnAsync(name, ordered, tried, cancellation).ConfigureAwait(false);
    }

    /// <param name="tried">The release that has passed its trial, if the node has said so.</param>
    private async Task<Outcome> AwaitReturnAsync(string name, string ordered, string? tried, CancellationToken cancellation)
    {
        var wait = new Wait(this, $"{name}: waiting for its return");
        while (true)
        {
            var state = await AskAsync(name, process: null, cancellation).ConfigureAwait(false);
            if (state is { Process: null, NeedsOperator: true })
                return Report(Outcome.Halted, name, "it is back with a release that cannot restart itself, so go on by hand");
            if ((state.Process == ordered ? "it has not stopped yet" : state.Pending) is not { } cause)
            {
                if (tried is not null && tried != state.Version)
                    return Report(Outcome.Halted, name, $"it has tried release {tried}, but is back with {state.Version}");
                _returned.Add(state);
                console.Output.WriteLine($"{name}: in service again after {wait.Elapsed.TotalSeconds:F0} s, with release {state.Version}");
                return Outcome.Restarted;
            }

            if (!await wait.TryGoOnAsync(cause, cancellation).ConfigureAwait(false))
                return Report(Outcome.Halted, name, $"it is not in service again in time, so read its log: {cause}");
        }
    }

    private Outcome Report(Outcome outcome, string name, string cause)
    {
        console.Error.WriteLine($"cluster: {name}: {cause}");
        return outcome;
    }

    /// <summary>Without an answer, the document has no process, and the cause as what is pending.</summary>
    /// <param name="process">The one to restart, or null for a question.</param>
    private async Task<RestartDocument> AskAsync(string name, string? process, CancellationToken cancellation)
    {
        string target = $"{RestartEndpoint.Path}?node={Uri.EscapeDataString(name)}{(process is null ? "" : $"&process={process}")}";
        try
        {
            var method = process is null ? HttpMethod.Get : HttpMethod.Post;
            var state = await AdminClient.AskAsync<RestartDocument>(_root, method, target, RequestPatience, cancellation)
                .ConfigureAwait(false);
            return state.Process is null ? state with { Pending = "it does not answer" } : state;
        }
        catch (Exception e) when (e is NodeRefusedException or ApiErrorException)
        {
            return new(name) { Pending = e is NodeRefusedException refusal ? refusal.Cause : e.Message };
        }
    }

    private void Say(string line) => console.Output.WriteLine(line);

    /// <summary>Prints each cause that lasts, once.</summary>
    private sealed class Wait(RollingRestart roll, string what)
    {
        private readonly long _begin = TimeProvider.System.GetTimestamp();
        private string? _cause;
        private string? _printed;
        private TimeSpan _causeSince;

        public TimeSpan Elapsed => TimeProvider.System.GetElapsedTime(_begin);

        /// <summary>False once the time is up.</summary>
        public async Task<bool> TryGoOnAsync(string cause, CancellationToken cancellation)
        {
            if (cause != _cause) (_cause, _causeSince) = (cause, Elapsed);
            if (cause != _printed && Elapsed - _causeSince >= Notable)
            {
                roll.Say($"{what}: {cause}");
                _printed = cause;
            }

            if (Elapsed > roll.Patience) return false;
            await Task.Delay(Interval, cancellation).ConfigureAwait(false);
            return true;
        }
    }
}
