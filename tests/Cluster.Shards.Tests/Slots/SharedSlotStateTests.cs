using Cluster.Shards.Slots;
using Xunit;

namespace Cluster.Shards.Tests.Slots;

public sealed class SharedSlotStateTests
{
    private static readonly SlotDefaults Low = new(new SetSlotLimits(5, 10, 1), SlotLimitsOrigin.Configuration);
    private static readonly SlotDefaults High = Low with { Limits = new SetSlotLimits(0, 20, 1) };

    [Fact]
    public void Configured_limits_are_the_most_generous_and_fall_only_when_all_nodes_report()
    {
        Assert.Null(SlotDefaults.Agree(null, [Low, Low, null]));
        Assert.Equal(High, SlotDefaults.Agree(null, [Low, High, null]));
        Assert.Equal(High, SlotDefaults.Agree(High, [Low, Low, null]));
        Assert.Null(SlotDefaults.Agree(High, [Low, Low, Low]));
    }

    [Fact]
    public void Limits_from_a_journal_carry_over_outlast_their_node_and_yield_to_a_command()
    {
        var (stored, set) = (Low with { Origin = SlotLimitsOrigin.Journal }, Low with { Origin = SlotLimitsOrigin.Command });
        Assert.Equal(stored, SlotDefaults.Agree(null, [stored]));
        Assert.Equal(stored, SlotDefaults.Agree(stored, [High, High]));
        Assert.Equal(set, SlotDefaults.Agree(set, [High with { Origin = SlotLimitsOrigin.Journal }, High]));
    }

    [Fact]
    public void Histories_keep_the_same_newest_events_in_whatever_order_they_arrive()
    {
        SlotEvent[] events = [.. Enumerable.Range(0, 1300).Select(i => new SlotEvent(i / 3, i % 3, "s", SlotEventKind.Created, 1, 0, ""))];
        var (ordered, shuffled) = (new SlotHistory(), new SlotHistory());
        Assert.Equal(events[^SlotHistory.EventsMax..], ordered.Add(events).ToArray());
        new Random(1).Shuffle(events);
        foreach (var some in events.Chunk(70)) shuffled.Add(some);
        Assert.Equal(ordered.Events.ToArray(), shuffled.Events.ToArray());
        Assert.Empty(shuffled.Add(events));
        Assert.Equal(ordered.Digest, shuffled.Digest);
    }
}
