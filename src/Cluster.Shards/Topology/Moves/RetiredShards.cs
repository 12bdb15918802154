using Cluster.Archive.Upload;
using Cluster.Shards.Status;
using Cluster.Storage.Slots;

namespace Cluster.Shards.Topology.Moves;

/// <summary>Finds the retired shards that this node leads and that nobody needs any more. Owned by the topology actor.</summary>
internal sealed class RetiredShards(TimeSpan keep)
{
    private readonly long _keepMicros = (long)keep.TotalMicroseconds;

    /// <summary>The topology has only the end of the last move, and that by a clock which may have been wrong.</summary>
    private readonly Dictionary<int, long> _seenSince = [];

    /// <summary>Consumers get a minute more, so that a short time to keep shards does not report each move.</summary>
    /// <param name="time">Cluster time, µs.</param>
    public static bool IsOverdue(ShardLayout? layout, int shard, TimeSpan keep, long time) =>
        layout is not null && layout.Map.Is(shard, ShardLife.Retired)
        && time - layout.EndedAt >= (keep + TimeSpan.FromMinutes(1)).TotalMicroseconds;

    /// <summary>M36: no move waits for a reader, so a shard that is gone may be its only copy of some keys.</summary>
    public static bool IsLastCopy(TopologyContent content, Guid self, int gone, ShardDirectory directory) =>
        content.Map is var map && map[gone].LeftIn > map[gone].BornIn && map.Serving.Any(shard =>
            content.ReadersOf(shard).Contains(self) && map[shard].Keys.Overlaps(map[gone].Keys) && !directory[shard].HasWholeCopy);

    /// <param name="now">Monotonic µs.</param>
    /// <param name="time">Cluster time, µs.</param>
    public List<int> Unneeded(ShardLayout layout, ShardDirectory directory, long now, long time)
    {
        List<int> unneeded = [];
        foreach (int shard in _seenSince.Keys)
            if (!layout.Map.Runs(shard)) _seenSince.Remove(shard);
        foreach (int shard in layout.Map.Running)
        {
            if (!layout.Map.Is(shard, ShardLife.Retired)) continue;
            _seenSince.TryAdd(shard, now);
            if (Math.Max(now - _seenSince[shard], time - layout.EndedAt) >= _keepMicros && IsRead(directory[shard])) unneeded.Add(shard);
        }

        return unneeded;
    }

    private static bool IsRead(ShardCell cell) => cell is { State: ShardState.Leading, SealedAt: > 0, Slots: { Leads: true } report }
        && report.Slots.All(status => IsDone(status.Slot, cell.SealedAt));

    /// <summary>The children do not know of a loss after the seal. Without this shard, its consumer would silently skip changes.</summary>
    private static bool IsDone(ReplicationSlot slot, long seal) => slot.Kind == ReplicationSlotKind.Replica || slot.Restart.Value > seal
        || (!slot.IsValid && (slot.InvalidatedBy.Value < seal || slot.Name == ArchiveSource.SlotName));
}
