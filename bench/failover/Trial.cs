namespace Cluster.Bench.Failover;

/// <summary>The result of one run, stored as a line of the ledger.</summary>
/// <param name="Load">The machine's load average at the end of the run.</param>
/// <param name="Milliseconds">
/// The time to the next acknowledged write on every shard, or the longest client pause; null after a timeout.
/// </param>
/// <param name="After">
/// When the longest pause began, milliseconds after the change was asked for; null where no pauses are measured.
/// </param>
/// <param name="Still">
/// How much of the longest pause the clients themselves did not run, milliseconds: see <see cref="StandStill"/>.
/// </param>
/// <param name="Errors">Errors other than definite rejections, grouped by their first word.</param>
internal sealed record Trial(
    string Fault, DateTime At, double Load, double? Milliseconds, double? After, int Shards, Dictionary<string, int> Errors, int Refused,
    int Closed, double Still = 0)
{
    public static double LoadAverage() =>
        double.Parse(File.ReadAllText("/proc/loadavg").Split(' ')[0], System.Globalization.CultureInfo.InvariantCulture);
}
