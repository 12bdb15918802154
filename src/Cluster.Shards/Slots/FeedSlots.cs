using Cluster.Archive.Upload;
using Cluster.Storage.Slots;
using Cluster.Storage.Store;

namespace Cluster.Shards.Slots;

/// <summary>
/// What a move means for the slots that are neither a replica's nor the archive's (docs/design/slots.md#moves). On the shard's actor.
/// Invariants:
///   I1 no such slot is created from the pause on, so the children get all, and the count at the pause is final;
///   I2 none reaches back into a child's copy.
/// </summary>
internal static class FeedSlots
{
    /// <summary>With the archive's. The other half of the table is reserved for replicas.</summary>
    public const int ExternalMax = ReplicationSlotTable.CountMax / 2;

    public static bool Is(ReplicationSlot slot) => slot is { Kind: not ReplicationSlotKind.Replica, Name: not ArchiveSource.SlotName };

    public static ReplicationSlot[] In(ReplicationSlotTable table) => [.. table.Slots.Where(Is)];

    /// <summary>If so, no record after the commit LSN will ever change a key.</summary>
    public static bool IsSealed(ShardStore store) => MoveMark.PhaseOf(store.FindCommitted(MoveMark.Key)) == MovePhase.Sealed;

    /// <summary>The seal may be pending. On a new leader it can be, although a consumer has read it elsewhere.</summary>
    public static bool HasSeal(ShardStore store) => MoveMark.PhaseOf(store.Find(MoveMark.Key)) == MovePhase.Sealed;

    private static bool HasPause(ShardStore store) => MoveMark.PhaseOf(store.Find(MoveMark.Key)) == MovePhase.Paused;

    /// <summary>Null if no move stands in the request's way.</summary>
    public static SlotVerdict? Refusal(ShardStore store, bool isChild, SlotRequest request)
    {
        string? name = (request as CreateSlot)?.Name ?? (request as AdvanceSlot)?.Name ?? (request as DropSlot)?.Name;
        if (name is null or ArchiveSource.SlotName) return null;
        if (isChild && MoveMark.PhaseOf(store.FindCommitted(MoveMark.Key)) is MovePhase.None or MovePhase.Filling or MovePhase.Ready)
            return SlotVerdict.Moving; // I2
        if (request is DropSlot || store.ReplicationSlots.Newest.Find(name) is not null) return null;
        return IsSealed(store) ? SlotVerdict.Sealed // I1
            : HasSeal(store) || (request is CreateSlot && HasPause(store)) ? SlotVerdict.Moving
            : null;
    }

    /// <summary>I2: a child forgets where its copy has ended, but no other such slot begins before that.</summary>
    public static Lsn RestartOf(ShardStore store, bool isChild, CreateSlot request)
    {
        if (!isChild || request.Restart.IsNone || request.Name == ArchiveSource.SlotName) return request.Restart;
        var oldest = In(store.ReplicationSlots.Newest).Aggregate(store.LastLsn.Next, static (lsn, slot) => Lsn.Min(lsn, slot.Restart));
        return Lsn.Max(request.Restart, oldest);
    }
}
