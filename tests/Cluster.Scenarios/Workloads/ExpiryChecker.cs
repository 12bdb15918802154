using System.Diagnostics;

namespace Cluster.Scenarios.Workloads;

/// <summary>
/// Checks that no key expires early or long after its deadline. The time to live starts between sending the write and the first evidence of
/// it. A read happens between request and reply. A slow machine therefore only makes the check more lenient.
/// </summary>
internal static class ExpiryChecker
{
    /// <summary>Two leaders may each be off by cluster.max-clock-skew.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(1);

    /// <summary>Returns the violation, or null.</summary>
    public static string? Check(WrittenKey key, TimeSpan timeToLive)
    {
        string what = $"{key.Name} had {timeToLive.TotalSeconds} s to live";
        if (key.FirstMiss is { } miss && Stopwatch.GetElapsedTime(key.Write.Begin, miss.End) is var most && most < timeToLive - Tolerance)
            return $"{what} and was gone after {most.TotalSeconds:F1} s";
        long applied = key.AppliedBy;
        foreach (var read in key.Reads)
            if (read.Found && Stopwatch.GetElapsedTime(applied, read.Begin) is var least && least > timeToLive + Tolerance)
                return $"{what} and was still there after {least.TotalSeconds:F1} s";
        return key.Contradiction();
    }
}
