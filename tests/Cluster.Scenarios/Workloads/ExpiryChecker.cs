using System.Diagnostics;

namespace Cluster.Scenarios.Workloads;

/// <summary>
/// No key goes before its time or stays long after it. Its time to live begins somewhere between the sending of the write and the first
/// proof of it, and a read happens somewhere between question and answer. A slow machine therefore only makes the judgement milder.
/// </summary>
internal static class ExpiryChecker
{
    /// <summary>Two leaders may each be off by cluster.max-clock-skew.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(1);

    /// <summary>Null: all is well.</summary>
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
