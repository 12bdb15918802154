using Cluster.Storage.Slots;

namespace Cluster.Shards.Slots;

// Local slot requests to a shard's actor. The reply is a SlotAnswer unless noted, and carries the request's tag. For the design see
// docs/design/slots.md.

internal abstract record SlotRequest(object? Tag);

/// <summary>
/// Creates an archiver or consumer slot at <paramref name="Restart"/> (none: from now on), or at the oldest record that all replicas have
/// if that is later. The reply follows the commit, so the slot survives leader changes. Idempotent for the same kind and limits.
/// </summary>
internal sealed record CreateSlot(string Name, ReplicationSlotKind Kind, Lsn Restart, ReplicationSlotLimits Limits = default,
    object? Tag = null, string? Source = null) : SlotRequest(Tag);

/// <summary>
/// Releases the records up to <paramref name="Through"/>. It may be sent at any rate and is logged periodically, so the slot may move back
/// after a failover. With <paramref name="Record"/> it is committed before the reply.
/// </summary>
/// <param name="Created">The creation LSN of the intended slot. None matches any slot with the name.</param>
internal sealed record AdvanceSlot(string Name, Lsn Through, Lsn Created = default, bool Record = false, object? Tag = null)
    : SlotRequest(Tag);

/// <summary>Drops a slot and replies after the commit. Dropping a missing slot succeeds.</summary>
internal sealed record DropSlot(string Name, object? Tag = null) : SlotRequest(Tag);

/// <summary>Answered with <see cref="SlotList"/>, by any replica of the shard; only the leader knows what is not recorded yet.</summary>
internal sealed record ListSlots(object? Tag = null) : SlotRequest(Tag);

internal sealed record SlotList(int Shard, bool Leads, IReadOnlyList<SlotStatus> Slots, object? Tag);

internal enum SlotVerdict : byte
{
    Done = 0,

    /// <summary>Nothing was done. Retry later, or on the leader (<see cref="SlotAnswer.Leader"/>, if known).</summary>
    NotLeader = 1,

    /// <summary>The leadership ended before the record committed. Safe to retry.</summary>
    OutcomeUnknown = 2,

    NoSuchSlot = 3,

    /// <summary>
    /// The slot exceeded a limit and retains nothing (<see cref="ReplicationSlot.Invalidation"/>). Drop it, re-create it, and start from a
    /// snapshot or backup.
    /// </summary>
    Invalidated = 4,

    /// <summary>A slot with this name has a different kind or limits.</summary>
    NameTaken = 5,

    /// <summary>1 to 64 of a–z, 0–9, '.', '_', '-', the first a letter or digit.</summary>
    InvalidName = 6,

    TooManySlots = 7,

    /// <summary>Only the shard manages replica slots.</summary>
    OfReplica = 8,

    /// <summary>The reason for an order of the slot manager no longer holds. Nothing was done.</summary>
    Outdated = 9,

    /// <summary>The shard lacks the slot, and a move has replaced it by other shards.</summary>
    Sealed = 10,

    /// <summary>A move is about to open or seal the shard. Nothing was done; retry.</summary>
    Moving = 11,

    /// <summary>The slot would begin after the record that was asked for. Nothing was done.</summary>
    StartUnavailable = 12,
}

/// <param name="Slot">The slot's current state, or null.</param>
internal sealed record SlotAnswer(int Shard, SlotVerdict Verdict, ReplicationSlot? Slot, Guid? Leader, object? Tag);

/// <summary>
/// Reads whole committed records after <paramref name="After"/>: at least one, and about <paramref name="BytesMax"/>. If there is none, it
/// waits up to <paramref name="Wait"/> for a commit. Any replica replies, with <see cref="CommittedRecords"/>.
/// </summary>
internal sealed record ReadRecords(Lsn After, int BytesMax, TimeSpan Wait = default, object? Tag = null)
{
    /// <summary>Set when the request comes back to the shard from a read that has found no intact record.</summary>
    internal bool HasMetDamage { get; init; }

    /// <summary>When the wait for a repair ends, in monotonic µs.</summary>
    internal long? RepairDueAt { get; init; }
}

internal enum ReadVerdict : byte
{
    /// <summary>Success. The reply is empty if there are no new records.</summary>
    Done = 0,

    /// <summary>The log starts after that position, because no valid slot retained it.</summary>
    Released = 1,

    /// <summary>The local replica is opening, failed or busy. Retry later or on another node.</summary>
    Unavailable = 2,

    /// <summary>The next record is damaged on this replica, and was not repaired in time. Retry later or on another node.</summary>
    Damaged = 3,
}
