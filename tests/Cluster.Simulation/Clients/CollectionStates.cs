namespace Cluster.Simulation.Clients;

/// <summary>Numbers the contents that one collection may have, because the model's states are numbers. 0 is the empty one.</summary>
internal sealed class CollectionStates(bool isSorted)
{
    private readonly List<long[]> _contents = [[]];
    private readonly Dictionary<long[], long> _numbers = new(new ByContent()) { [[]] = 0 };

    public long[] this[long state] => _contents[(int)state];

    public long NumberOf(long[] content)
    {
        if (_numbers.TryAdd(content, _contents.Count))
            _contents.Add(content);
        return _numbers[content];
    }

    public long With(long state, long value)
    {
        long[] content = [.. this[state], value];
        if (isSorted)
            Array.Sort(content);
        return NumberOf(content);
    }

    private sealed class ByContent : IEqualityComparer<long[]>
    {
        public bool Equals(long[]? x, long[]? y) => x.SequenceEqual(y);

        public int GetHashCode(long[] content) => content.Aggregate(0, HashCode.Combine);
    }
}
