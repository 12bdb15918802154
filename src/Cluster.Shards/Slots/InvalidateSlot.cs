namespace Cluster.Shards.Slots;

/// <summary>The slot manager's order. The shard obeys only if it still leads that term, and that slot is still past a limit.</summary>
/// <param name="Seen">What the manager has decided by. It is also the tag.</param>
internal sealed record InvalidateSlot(Term Term, SlotStatus Seen) : SlotRequest(Seen);
