using System.Diagnostics;

namespace Cluster.Scenarios.Workloads;

/// <summary>A write as its client saw it. Times are <see cref="Stopwatch"/> timestamps, which no fault touches.</summary>
internal sealed class TimedWrite
{
    public long Begin { get; init; } = Stopwatch.GetTimestamp();

    /// <summary>When it was acknowledged, or <see cref="Operation.Never"/>.</summary>
    public long End { get; set; } = Operation.Never;

    public bool IsRefused { get; set; }

    public bool IsAcknowledged => End != Operation.Never;
}

internal readonly record struct KeyRead(long Begin, long End, bool Found);

/// <summary>A key that is set once, to its own name. Its reads follow the write, one after the other.</summary>
internal sealed record WrittenKey(string Name, TimedWrite Write)
{
    public List<KeyRead> Reads { get; } = [];

    /// <summary>When the write had certainly happened, or <see cref="Operation.Never"/>.</summary>
    public long AppliedBy => Reads.Where(read => read.Found).Select(read => read.End).Append(Write.End).Min();

    /// <summary>The first read that missed the key after it had been there.</summary>
    public KeyRead? FirstMiss
    {
        get
        {
            long applied = AppliedBy;
            return Reads.FindIndex(read => !read.Found && read.Begin >= applied) is >= 0 and var index ? Reads[index] : null;
        }
    }

    /// <summary>Returns a violation that neither expiry nor any policy explains, or null.</summary>
    public string? Contradiction()
    {
        if (Write.IsRefused && Reads.Any(read => read.Found)) return $"{Name} was refused for certain, and is there";
        return FirstMiss is { } miss && Reads.Any(read => read.Found && read.Begin >= miss.End) ? $"{Name} was gone and came back" : null;
    }
}
