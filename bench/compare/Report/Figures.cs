using Cluster.Bench.Compare.Load;

namespace Cluster.Bench.Compare.Report;

/// <summary>The rounds of one table, by server and work. A figure that was not measured is null.</summary>
internal sealed class Figures(string[] servers, Work[] works)
{
    private readonly List<(string Server, string Work, Sample Sample)> _samples = [];

    public string[] Servers => servers;

    /// <summary>Those that were named at first, and then any others that were measured.</summary>
    public Work[] Works { get; private set; } = works;

    /// <summary>What one operation costs on all processes of a server, by the name of the count.</summary>
    public Dictionary<(string Server, string Work), Dictionary<string, double>> Counts { get; } = [];

    public void Add(string server, Work work, Sample sample)
    {
        if (!Works.Contains(work)) Works = [.. Works, work];
        _samples.Add((server, work.Name, sample));
    }

    public Sample[] Of(string server, Work work) =>
        [.. _samples.Where(entry => entry.Server == server && entry.Work == work.Name).Select(entry => entry.Sample)];

    public double? PerSecond(string server, Work work) => Median(Of(server, work).Select(sample => sample.PerSecond));

    /// <summary>The median of the rounds' ratios. Each compares two measurements that were seconds apart.</summary>
    public double? Ratio(string server, string other, Work work) =>
        Median(Of(server, work).Zip(Of(other, work), (one, two) => one.PerSecond / two.PerSecond));

    public static double? Median(IEnumerable<double> values) =>
        values.Order().ToArray() is { Length: > 0 } sorted ? (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2 : null;
}
