using Cluster.Bench.Compare.Load;

namespace Cluster.Bench.Compare.Report;

/// <summary>One cost of one operation in two builds, as the means of their rounds.</summary>
/// <param name="Noise">How far the difference may be chance, in the cost's unit.</param>
internal sealed record CostChange(string Work, string Cost, double Before, double Now, double Noise)
{
    public const string ProcessorTime = "processor µs";

    /// <summary>Two starts of one build differ by this much, which their rounds do not show.</summary>
    private const double ShareMin = 0.05;

    /// <summary>Heartbeats and timers add this much to an operation that itself sends and syncs nothing.</summary>
    private const double EventsMin = 0.02, BytesMin = 8;

    /// <summary>Student's t for 99 % on one side, from two rounds on. With dozens of figures, 95 % would raise false alarms.</summary>
    private static readonly double[] Quantiles = [31.82, 6.96, 4.54, 3.75, 3.36, 3.14, 3.00, 2.90, 2.82];

    public bool IsWorse => Now - Before > Noise;

    /// <summary>Rounds are compared in pairs, because the two of a pair were seconds apart. Nothing without two pairs.</summary>
    public static IEnumerable<CostChange> Of(Work work, Sample[] before, Sample[] now)
    {
        int rounds = Math.Min(before.Length, now.Length);
        if (rounds < 2) yield break;
        yield return Compare(ProcessorTime, sample => sample.MicrosecondsEach);
        foreach (string count in now[0].Counts.Keys) yield return Compare(count, sample => sample.Counts[count]);

        CostChange Compare(string cost, Func<Sample, double> read)
        {
            double[] differences = [.. before.Zip(now, (old, current) => read(current) - read(old))];
            double mean = differences.Average(), baseline = before[..rounds].Average(read);
            double error = Math.Sqrt(differences.Sum(difference => Math.Pow(difference - mean, 2)) / (rounds - 1) / rounds);
            double floor = Math.Max(ShareMin * baseline, cost.StartsWith("bytes", StringComparison.Ordinal) ? BytesMin : EventsMin);
            double noise = Math.Max(floor, error * Quantiles[Math.Min(rounds - 2, Quantiles.Length - 1)]);
            return new CostChange(work.Name, cost, baseline, baseline + mean, noise);
        }
    }

    public static string Text(double number) => number < 9.995 ? $"{number:F2}" : $"{number:N0}";

    public override string ToString() => $"{Work}: {Cost} rose from {Text(Before)} to {Text(Now)}, with a noise of {Text(Noise)}.";
}
