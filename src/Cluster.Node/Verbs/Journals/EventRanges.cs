using Akka.Persistence.Replicated.Events;

namespace Cluster.Node.Verbs.Journals;

/// <summary>Consecutive sequence numbers.</summary>
internal readonly record struct EventRange(long First, long Last)
{
    public long Count => Last - First + 1;

    public string Describe(string id) => $"{(First == Last ? $"event {First}" : $"events {First} to {Last}")} of {id}";
}

/// <summary>Some events of one id, by their numbers, in steps that each fit into a command.</summary>
internal sealed class EventRanges
{
    private const int EventsPerStep = 128;

    private int _lastStepBytes;

    /// <summary>In ascending order.</summary>
    public List<EventRange> Steps { get; } = [];

    public bool IsEmpty => Steps.Count == 0;

    /// <summary>Joins ascending ranges that follow each other, for a listing.</summary>
    public static List<EventRange> Join(IEnumerable<EventRange> ranges)
    {
        List<EventRange> joined = [];
        foreach (var range in ranges)
        {
            if (joined is [.., var last] && last.Last + 1 == range.First) joined[^1] = last with { Last = range.Last };
            else joined.Add(range);
        }

        return joined;
    }

    /// <summary>The numbers must ascend.</summary>
    public void Add(long number, int bytes = 0)
    {
        if (Steps is [.., { Count: < EventsPerStep } last] && last.Last + 1 == number && _lastStepBytes + bytes <= Appender.CommandBytes)
        {
            Steps[^1] = last with { Last = number };
            _lastStepBytes += bytes;
            return;
        }

        Steps.Add(new(number, number));
        _lastStepBytes = bytes;
    }
}
