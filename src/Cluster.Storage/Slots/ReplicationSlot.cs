namespace Cluster.Storage.Slots;

/// <summary>The newest records that a slot's consumer has confirmed as written, synced and applied.</summary>
internal readonly record struct SlotProgress(Lsn Written, Lsn Flushed, Lsn Applied)
{
    /// <summary>
    /// The first record still needed. An applied but unsynced record can be lost in a crash; a synced one may not be applied yet.
    /// </summary>
    public Lsn Restart => Lsn.Min(Flushed, Applied).Next;
}

/// <summary>
/// Retains the records from <see cref="Restart"/> on in the log of every replica while the slot is valid. Immutable.
/// Invariants:
/// P1 Flushed ≤ Written, Applied ≤ Written, and Restart ≤ min(Flushed, Applied) + 1. No unconfirmed record is released, and synced does not
///   imply applied.
/// P2 Its LSNs never decrease, and none is beyond the end of the log when it is recorded.
/// P3 An invalid slot stays invalid, retains nothing and does not advance. It must be dropped and re-created.
/// </summary>
internal sealed record ReplicationSlot
{
    public const int SourceBytesMax = 4096;

    public required string Name { get; init; }

    public required ReplicationSlotKind Kind { get; init; }

    /// <summary>The record that created the slot. Distinguishes it from earlier slots with the same name.</summary>
    public required Lsn Created { get; init; }

    /// <summary>The node of a replica slot; otherwise empty.</summary>
    public Guid Node { get; init; }

    /// <summary>The configured incarnation of a replica slot; otherwise 0.</summary>
    public long Incarnation { get; init; }

    /// <summary>The first record that it still needs.</summary>
    public required Lsn Restart { get; init; }

    public required SlotProgress Confirmed { get; init; }

    /// <summary>The time of last use according to the slot's last record, in µs of the hybrid clock.</summary>
    public required long LastSeen { get; init; }

    public ReplicationSlotLimits Limits { get; init; }

    /// <summary>What a slot with a source or a prefix follows; otherwise empty.</summary>
    public string Source { get; init; } = "";

    public SlotInvalidation Invalidation { get; init; }

    /// <summary>The record that made it invalid; none while it is valid.</summary>
    public Lsn InvalidatedBy { get; init; }

    /// <summary>Timestamp of that record, µs.</summary>
    public long InvalidatedAt { get; init; }

    public bool IsValid => Invalidation == SlotInvalidation.None;
}
