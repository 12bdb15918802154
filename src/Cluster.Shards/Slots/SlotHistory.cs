using System.Collections.Immutable;
using Cluster.Commands.SortedSets;
using Cluster.Platform.Checksums;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Slots;

/// <summary>The newest slot events as a sorted set. Nodes that have added the same events have the same history, in any order.</summary>
internal sealed class SlotHistory
{
    public const int EventsMax = 1000;

    private static readonly Comparer<SlotEvent> ByTime = Comparer<SlotEvent>.Create(static (a, b) =>
    {
        int order = (a.At, a.Shard, a.Kind == SlotEventKind.Dropped).CompareTo((b.At, b.Shard, b.Kind == SlotEventKind.Dropped));
        if (order == 0) order = string.CompareOrdinal(a.Slot, b.Slot);
        if (order == 0) order = (a.Kind, a.Restart, a.Bytes).CompareTo((b.Kind, b.Restart, b.Bytes));
        return order != 0 ? order : string.CompareOrdinal(a.Cause, b.Cause);
    });

    private readonly SortedSet<SlotEvent> _events = new(ByTime);

    /// <summary>Equal for equal histories, on all nodes.</summary>
    public long Digest { get; private set; }

    /// <summary>Newest last.</summary>
    public ImmutableArray<SlotEvent> Events => [.. _events];

    /// <summary>Returns the events that were neither known nor too old.</summary>
    public ImmutableArray<SlotEvent> Add(IEnumerable<SlotEvent> events)
    {
        var added = events.Where(_events.Add).ToList();
        foreach (var happened in added) Digest ^= HashOf(happened);
        while (_events.Count > EventsMax && _events.Min is { } oldest)
        {
            _events.Remove(oldest);
            Digest ^= HashOf(oldest);
        }

        return [.. added.Where(_events.Contains)];
    }

    private static long HashOf(SlotEvent happened)
    {
        using var writer = new WireWriter();
        happened.WriteTo(writer);
        return unchecked((long)XxHash64.Compute(writer.ToArray(), 0));
    }
}
