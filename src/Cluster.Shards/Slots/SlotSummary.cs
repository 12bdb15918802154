namespace Cluster.Shards.Slots;

/// <summary>What a node reports of its slot manager, once that has read its journal.</summary>
/// <param name="History">A digest of its events.</param>
/// <param name="Own">The limits in its journal, or else in its configuration.</param>
internal sealed record SlotSummary(long History, SlotDefaults Own);
