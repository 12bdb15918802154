using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life;

/// <summary>Waits for something that the product owes within a time. Unlike with <see cref="Poll"/>, a miss does not end the run.</summary>
internal static class Limited
{
    /// <summary>The longest time for which a client may wait while a majority serves, and for which a report may be outdated.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(15);

    /// <returns>Null, or what was still missing at the end.</returns>
    public static async Task<string?> WaitAsync(TimeSpan limit, Func<Task<string?>> missing)
    {
        var clock = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(Poll.Seldom);
        while (true)
        {
            bool isLast = clock.Elapsed > limit;
            string? last = await AskAsync(missing);
            if (last is null || isLast) return last;
            await timer.WaitForNextTickAsync();
        }
    }

    private static async Task<string?> AskAsync(Func<Task<string?>> missing)
    {
        try
        {
            return await missing();
        }
        catch (Exception failure) when (Administrator.IsOutOfReach(failure))
        {
            return failure.Message;
        }
    }
}
