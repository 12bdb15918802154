using Cluster.Server.Control.Health;

namespace Cluster.Server.Control.Restarts;

/// <summary>The verdict by what the nodes have answered just now. A silent node counts as out of service.</summary>
/// <param name="AllWait">Every other voter that has answered waits to stop.</param>
internal sealed record StopView(ClusterHealth Health, bool AllWait);

/// <summary>What a node asks the others before it stops.</summary>
internal interface IStopSurvey
{
    Guid Self { get; }

    /// <summary>From its return on, every answer of this node shows its replicas as stopping, or no longer does.</summary>
    void Announce(bool isStopping);

    Task<StopView> AskAsync();
}

/// <summary>
/// A node's permit to stop (docs/design/membership.md#the-permit-to-stop). Thread-safe.
/// Invariant (M55): permitted stops never take a shard's majority. Each node announces before it asks, so the last of several to announce
/// sees all others as out of service. Nothing is stored, so a crash at any step leaves one failed node and no lock.
/// </summary>
internal sealed class StopPermit(IStopSurvey survey, TimeProvider time)
{
    /// <summary>A supervisor brings a stopped node back sooner.</summary>
    public static readonly TimeSpan ShutdownAfter = TimeSpan.FromSeconds(20);

    private readonly SemaphoreSlim _oneAttempt = new(1);
    private volatile bool _waitsToStop;
    private bool _isGranted;

    /// <summary>This node was told to stop, and has got no permit. It stays so if the node stops without one.</summary>
    public bool WaitsToStop => _waitsToStop;

    /// <summary>Returns what stands in the way, or null for the permit. After that, the node has to stop.</summary>
    public async Task<string?> TryAsync() => (await AttemptAsync().ConfigureAwait(false)).Obstacle;

    /// <summary>For a stop that can only be delayed. Returns null for the permit, or else why the node stops without one.</summary>
    /// <param name="waiting">Gets each new obstacle.</param>
    public async Task<string?> WaitAsync(TimeSpan patience, Action<string> waiting, CancellationToken cancellation)
    {
        long begin = time.GetTimestamp();
        long? allWaitSince = null;
        string? reported = null;
        _waitsToStop = true;
        while (await AttemptAsync().ConfigureAwait(false) is ({ } obstacle, var allWait))
        {
            allWaitSince = allWait ? allWaitSince ?? time.GetTimestamp() : null;
            if (allWaitSince is { } since && time.GetElapsedTime(since) >= ShutdownAfter) return "all running voters are to stop";
            if (time.GetElapsedTime(begin) >= patience) return $"the wait has ended, and still {obstacle}";
            if (obstacle != reported) waiting(obstacle);
            reported = obstacle;

            // Nodes that have announced together must not do so again.
            await Task.Delay(TimeSpan.FromMilliseconds(Random.Shared.Next(100, 1000)), time, cancellation).ConfigureAwait(false);
        }

        _waitsToStop = false;
        return null;
    }

    private async Task<(string? Obstacle, bool AllWait)> AttemptAsync()
    {
        await _oneAttempt.WaitAsync().ConfigureAwait(false);
        try
        {
            if (_isGranted) return default;

            // An announcement without hope would only hold up the others.
            var outcome = await JudgeAsync().ConfigureAwait(false);
            if (outcome.Obstacle is not null) return outcome;
            survey.Announce(isStopping: true);
            outcome = await JudgeAsync().ConfigureAwait(false);
            _isGranted = outcome.Obstacle is null;
            return outcome;
        }
        finally
        {
            if (!_isGranted) survey.Announce(isStopping: false);
            _oneAttempt.Release();
        }
    }

    private async Task<(string? Obstacle, bool AllWait)> JudgeAsync()
    {
        var view = await survey.AskAsync().ConfigureAwait(false);
        return (view.Health.WhyWaitToStop(survey.Self), view.AllWait);
    }
}
