using System.Diagnostics;
using Cluster.Scenarios.Life.Clients;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>When the writes of all lanes to one store were acknowledged. They tell a lane's wait in a queue from a stall.</summary>
internal sealed class Commits(LedgerEntry[] entries)
{
    private readonly long[] _times = [.. entries.Where(entry => entry.Outcome == Outcome.Acknowledged).Select(entry => entry.End).Order()];

    /// <summary>The times without a commit between two timestamps.</summary>
    public IEnumerable<(long From, long To)> GapsBetween(long from, long to)
    {
        long[] times = [from, .. _times.Where(time => time > from && time < to), to];
        return times.Zip(times[1..]);
    }

    /// <summary>Says what the store has done during a lane's pause.</summary>
    public string Explain(long from, long to)
    {
        var gaps = GapsBetween(from, to).Select(gap => Stopwatch.GetElapsedTime(gap.From, gap.To)).ToList();
        string kind = 2 * gaps.Max() >= Stopwatch.GetElapsedTime(from, to) ? "stall" : "queue";
        return $"a {kind}, in which all lanes had {gaps.Count - 1} commits and none for {gaps.Max().TotalSeconds:F0} s";
    }
}
