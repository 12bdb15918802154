using System.Diagnostics;

namespace Cluster.Scenarios.Life.Machines;

/// <summary>
/// What the steps have broken, and when. This is the truth against which pauses are judged, so it asks the cluster nothing.
/// A majority of every shard serves while at most one node is impaired.
/// </summary>
internal sealed class Outages
{
    private const string Everybody = "*";

    private readonly List<Period> _periods = [];

    /// <summary>The node may not serve until the result is disposed.</summary>
    public IDisposable Impair(params IEnumerable<NodeMachine> nodes) => Begin([.. nodes.Select(node => new Period(node, null))]);

    /// <summary>That application itself is the victim.</summary>
    public IDisposable Excuse(string application) => Begin([new Period(null, application)]);

    public IDisposable ExcuseAll() => Excuse(Everybody);

    public bool IsImpaired(NodeMachine node)
    {
        lock (_periods) return _periods.Exists(period => period.Node == node && period.End == long.MaxValue);
    }

    /// <summary>Whether that node and a majority have served all the time since that timestamp.</summary>
    public bool HasServed(NodeMachine node, long since)
    {
        lock (_periods)
        {
            var recent = _periods.FindAll(period => period.End > since);
            return recent.TrueForAll(period => period.Node != node && !IsExcused(Everybody, Math.Max(since, period.Begin)));
        }
    }

    /// <summary>The longest stretch between two timestamps in which the cluster owed that application an answer.</summary>
    public TimeSpan LongestOwed(string application, long from, long to)
    {
        lock (_periods)
        {
            var changes = _periods.SelectMany(period => (long[])[period.Begin, period.End]).Where(time => time > from && time < to);
            long[] times = [from, .. changes.Order(), to];
            long longest = 0, owedSince = from;
            foreach (var (begin, end) in times.Zip(times[1..]))
            {
                if (IsExcused(application, begin)) owedSince = end;
                longest = Math.Max(longest, end - owedSince);
            }

            return Stopwatch.GetElapsedTime(0, longest);
        }
    }

    private bool IsExcused(string application, long time)
    {
        var current = _periods.FindAll(period => period.Begin <= time && time < period.End);
        return current.Exists(period => period.Application == Everybody || period.Application == application)
            || current.Select(period => period.Node).OfType<NodeMachine>().Distinct().Count() > 1;
    }

    private Undo Begin(Period[] periods)
    {
        lock (_periods) _periods.AddRange(periods);
        return new Undo(() =>
        {
            lock (_periods)
                foreach (var period in periods) period.End = Stopwatch.GetTimestamp();
        });
    }

    private sealed class Period(NodeMachine? node, string? application)
    {
        public NodeMachine? Node => node;

        public string? Application => application;

        public long Begin { get; } = Stopwatch.GetTimestamp();

        public long End { get; set; } = long.MaxValue;
    }
}
