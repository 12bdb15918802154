namespace Cluster.Shards.Clocks;

/// <summary>The wall clocks of a set of nodes at one moment, and the time of day that a majority of the set shows.</summary>
/// <remarks>Times are offsets from this node's steady clock, µs.</remarks>
internal sealed class ClockVote(long skewMax)
{
    private readonly List<(Interval Wall, long Estimate)> _walls = [];
    private int _majority;

    public void Begin(int nodes)
    {
        _walls.Clear();
        _majority = nodes / 2 + 1;
    }

    public void Add(Interval wall, long estimate) => _walls.Add((wall, estimate));

    /// <summary>Enough clocks were heard for a majority, whether or not they agree.</summary>
    public bool HasQuorum => _walls.Count >= _majority;

    /// <summary>A majority of the clocks may be within the permitted skew of this time.</summary>
    public bool Supports(long time) => CountNear(time) >= _majority;

    /// <summary>A majority of the clocks is further than the permitted skew from this time, whatever the delays were.</summary>
    public bool Refutes(long time) => _walls.Count - CountNear(time) >= _majority;

    private int CountNear(long time)
    {
        int count = 0;
        foreach (var (wall, _) in _walls)
            if (wall.Distance(time) <= skewMax) count++;
        return count;
    }

    /// <summary>
    /// The local wall clock if a majority supports it, else the most precisely measured clock with such support, else null.
    /// </summary>
    public long? Winner(long own)
    {
        if (Supports(own)) return own;
        long? winner = null;
        long width = long.MaxValue;
        foreach (var (wall, estimate) in _walls)
            if (wall.Width < width && Supports(estimate)) (winner, width) = (estimate, wall.Width);
        return winner;
    }
}
