using Cluster.Node.Verbs;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.Launching;

/// <summary>
/// Delays a stop on a signal until the node has its permit. Only the supervisor knows how long it waits before it kills, so it sets the
/// time. That is a variable, because a program of an older release would refuse an unknown setting.
/// </summary>
internal sealed class StopWait(TimeSpan patience)
{
    public const string Variable = "CLUSTER_STOP_WAIT";

    /// <exception cref="SettingsException">The variable is no duration.</exception>
    public static StopWait OfEnvironment() => new(Environment.GetEnvironmentVariable(Variable)?.Trim() is [_, ..] text
        ? DurationOption.Parse(text) ?? throw new SettingsException($"{Variable}: expected a duration such as 10m, got '{text}'")
        : TimeSpan.Zero);

    /// <summary>Completes when the node is to stop. It serves until then.</summary>
    /// <param name="ended">The node stops for another reason.</param>
    public async Task UntilAsync(StopSignals signals, NodeHost host, ILogger log, CancellationToken ended)
    {
        await signals.WhenAskedAsync().WaitAsync(ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (patience == TimeSpan.Zero || ended.IsCancellationRequested) return;
        using var impatient = CancellationTokenSource.CreateLinkedTokenSource(signals.Next, ended);
        var waiting = host.Health.Permit!.WaitAsync(
            patience,
            obstacle => log.LogInformation("waiting up to {Seconds} s to stop: {Obstacle}", patience.TotalSeconds, obstacle),
            impatient.Token);
        await ((Task)waiting).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!waiting.IsCanceled && await waiting.ConfigureAwait(false) is { } cause)
            log.LogWarning("stopping without a permit, so writes may fail: {Cause}", cause);
    }
}
