using Cluster.Actors.Shards;
using Cluster.Storage;
using Cluster.Storage.Slots;

namespace Cluster.Actors.Slots;

/// <summary>
/// Detects slot events on the shards led here since the last sweep. A newly led shard only sets the baseline. Not thread-safe.
/// </summary>
internal sealed class SlotSweep(Guid self)
{
    private readonly record struct Seen(Lsn Created, SlotState State, ReplicationSlotKind Kind, long Restart);

    private readonly Dictionary<int, (long Term, Dictionary<string, Seen> Slots)> _shards = [];

    public List<SlotEvent> Look(ShardDirectory directory, long time)
    {
        var events = new List<SlotEvent>();
        for (int shard = 0; shard < directory.Shards; shard++)
        {
            var cell = directory[shard];
            if (cell.Leadership.Leader != self || !cell.Slots.Leads)
            {
                _shards.Remove(shard);
                continue;
            }

            bool isKnown = _shards.TryGetValue(shard, out var known) && known.Term == cell.Leadership.Term;
            var before = isKnown ? known.Slots : [];
            var slots = new Dictionary<string, Seen>(StringComparer.Ordinal);
            foreach (var standing in cell.Slots.Slots)
            {
                var slot = standing.Slot;
                slots[slot.Name] = new Seen(slot.Created, standing.State, slot.Kind, slot.Restart.Value);
                if (isKnown && What(before, standing) is { } kind)
                    events.Add(new SlotEvent(time, shard, slot.Name, kind, slot.Restart.Value, standing.RetainedBytes,
                        SlotLabels.Of(slot.Invalidation)));
            }

            foreach (var (name, gone) in before)
                if (!slots.ContainsKey(name) && gone.Kind != ReplicationSlotKind.Replica)
                    events.Add(new SlotEvent(time, shard, name, SlotEventKind.Dropped, gone.Restart, 0, ""));
            _shards[shard] = (cell.Leadership.Term, slots);
        }

        return events;
    }

    private static SlotEventKind? What(Dictionary<string, Seen> before, SlotStatus standing)
    {
        var slot = standing.Slot;
        bool isReplica = slot.Kind == ReplicationSlotKind.Replica;
        if (!before.TryGetValue(slot.Name, out var seen) || (seen.Created != slot.Created && !isReplica))
            return isReplica ? null : SlotEventKind.Created;
        if (seen.State == standing.State) return null;
        return standing.State switch
        {
            SlotState.AtRisk => SlotEventKind.AtRisk,
            SlotState.Lost => SlotEventKind.Lost,
            _ => SlotEventKind.Reserved,
        };
    }
}
