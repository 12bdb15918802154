using System.Diagnostics;
using System.Net.Sockets;

namespace Cluster.Scenarios.Harness;

/// <summary>Polls for a condition that no event announces. A failure reports what was still missing.</summary>
internal static class Poll
{
    /// <summary>CLUSTER_SCENARIOS_PATIENCE sets this timeout, in seconds, for busy machines.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(
        int.TryParse(Environment.GetEnvironmentVariable("CLUSTER_SCENARIOS_PATIENCE"), out int seconds) ? seconds : 90);

    /// <summary>The polling interval for expensive queries.</summary>
    public static readonly TimeSpan Seldom = TimeSpan.FromMilliseconds(200);

    /// <summary>The polling interval for queries that start a process.</summary>
    public static readonly TimeSpan ByProcess = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    public static Task<TimeSpan> UntilAsync(string what, Func<bool> condition) =>
        UntilAsync(what, () => Task.FromResult<string?>(condition() ? null : "not so"));

    /// <param name="what">The condition, for the message.</param>
    /// <param name="missing">Returns what is missing, or null once the condition holds. An unreachable node counts as missing.</param>
    /// <returns>How long it took.</returns>
    public static async Task<TimeSpan> UntilAsync(string what, Func<Task<string?>> missing, TimeSpan? interval = null)
    {
        var clock = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(interval ?? Interval);
        while (true)
        {
            string? last;
            try
            {
                last = await missing();
            }
            catch (Exception failure)
                when (failure is HttpRequestException or IOException or SocketException or TaskCanceledException or TimeoutException)
            {
                last = failure.Message;
            }

            if (last is null) return clock.Elapsed;
            if (clock.Elapsed > Patience) throw new TimeoutException($"not within {Patience.TotalSeconds} s: {what}; {last}");
            await timer.WaitForNextTickAsync();
        }
    }
}
