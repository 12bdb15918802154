using System.Diagnostics.Metrics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Cluster.Client.Subscriptions;

/// <summary>
/// The health check and the metrics of one subscription on this instance. A failure only degrades the health, because the instance still
/// serves its requests. Thread-safe.
/// </summary>
internal sealed class Status : IHealthCheck, IDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100), PauseMax = TimeSpan.FromSeconds(5);

    /// <summary>A feed sends a batch every 5 s, so a longer silence means that a handler or a commit hangs.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromMinutes(1);

    private readonly string _name;
    private readonly ILogger _log;
    private readonly TimeProvider _clock;
    private readonly Meter _meter = new("Cluster.Client");
    private readonly Counter<long> _changes;
    private readonly KeyValuePair<string, object?> _tag;
    private readonly Lock _lock = new();
    private HealthCheckResult _health = HealthCheckResult.Degraded("It has not begun yet.");
    private int _failures;
    private bool _runsHere;
    private long _aliveAt;

    /// <summary>The results lack no change before this moment. Null while they lack none that is known.</summary>
    private DateTimeOffset? _behindSince;

    public Status(string name, ILogger log, TimeProvider clock)
    {
        _name = name;
        _log = log;
        _clock = clock;
        _tag = new("subscription.name", name);
        _changes = _meter.CreateCounter<long>("cluster.subscription.changes", "{change}", "Changes that a subscription has committed.");
        _meter.CreateObservableGauge(
            "cluster.subscription.lag", Lag, "s", "The age of the oldest change that a subscription has not committed.");
    }

    /// <summary>The ACL rules that a refusal names. They grow with the commands that the handler uses.</summary>
    public Func<string> Rules { get; init; } = static () => "";

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        lock (_lock)
        {
            bool hangs = _runsHere && _failures == 0 && _clock.GetElapsedTime(_aliveAt) > SilenceMax;
            return Task.FromResult(hangs ? HealthCheckResult.Degraded("Its handler or target has not answered for a minute.") : _health);
        }
    }

    public void Begin()
    {
        _log.Runs(_name);
        lock (_lock)
        {
            _runsHere = true;
            _aliveAt = _clock.GetTimestamp();
            _behindSince = _clock.GetUtcNow();
        }
    }

    public void End()
    {
        lock (_lock) _runsHere = false;
    }

    public void StandBy() => Recover("Another instance runs it.");

    public void AwaitStart() => Degrade("Another instance has its lease, but has not begun yet.", cause: null);

    /// <summary>The feed has sent a batch, and has more.</summary>
    public void Live()
    {
        lock (_lock) _aliveAt = _clock.GetTimestamp();
    }

    /// <param name="time">That of the next change. Null for the copy.</param>
    public void Handle(DateTimeOffset? time)
    {
        lock (_lock) _behindSince = time ?? _behindSince ?? _clock.GetUtcNow();
    }

    /// <summary>After a commit, or when the feed has nothing more.</summary>
    /// <param name="absence">Says that the source does not exist yet.</param>
    public void Advance(int changes, bool isCopying, bool isCurrent, string? absence = null)
    {
        if (changes > 0) _changes.Add(changes, _tag);
        Recover(isCopying ? "It copies its source on this instance." : $"It runs on this instance. {absence}".TrimEnd());
        lock (_lock) _behindSince = isCurrent ? null : _behindSince ?? _clock.GetUtcNow();
    }

    /// <summary>Returns the pause before the next attempt.</summary>
    public TimeSpan Fail(Exception failure)
    {
        var cause = Rights.Explain(failure, Rules());
        _log.Failed(_name, cause);
        return Degrade(cause.Message, cause);
    }

    /// <inheritdoc cref="Fail"/>
    public TimeSpan StartOver(string reason)
    {
        _log.StartsOver(_name, reason);
        return Degrade($"It starts over: {reason}", cause: null);
    }

    public void Dispose() => _meter.Dispose();

    private void Recover(string description)
    {
        lock (_lock)
        {
            _failures = 0;
            _aliveAt = _clock.GetTimestamp();
            _health = HealthCheckResult.Healthy(description);
        }
    }

    private TimeSpan Degrade(string description, Exception? cause)
    {
        lock (_lock)
        {
            _health = HealthCheckResult.Degraded(description, cause);
            _behindSince ??= _clock.GetUtcNow();
            return TimeSpan.FromSeconds(Math.Min(FirstPause.TotalSeconds * Math.Pow(2, _failures++), PauseMax.TotalSeconds));
        }
    }

    /// <summary>Only the instance that runs the subscription reports it.</summary>
    private Measurement<double>[] Lag()
    {
        lock (_lock) return _runsHere ? [new(Math.Max(0, (_clock.GetUtcNow() - _behindSince)?.TotalSeconds ?? 0), _tag)] : [];
    }
}
