namespace Cluster.Scenarios.Workloads;

/// <summary>Named counts of what a run did and checked. Not thread-safe.</summary>
internal sealed class Tally
{
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);

    public long this[string name] => _counts.GetValueOrDefault(name);

    public void Add(string name, long count = 1) => _counts[name] = this[name] + count;

    public void Add(Tally other)
    {
        foreach (var (name, count) in other._counts) Add(name, count);
    }

    public override string ToString() => string.Join(' ', _counts.Select(pair => $"{pair.Key}={pair.Value}"));
}
