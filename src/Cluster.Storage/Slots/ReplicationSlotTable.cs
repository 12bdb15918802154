using System.Collections.Immutable;

namespace Cluster.Storage.Slots;

/// <summary>
/// A shard's replication slots as of one LSN. Replicated state, derived only from the slot records in LSN order. Immutable, so the
/// committed table, pending tables and snapshots share instances.
/// Invariants:
/// K1 Two tables that applied the same records encode to the same bytes.
/// K2 <see cref="FloorAt"/> never decreases, because a slot is created at or above it. No future slot therefore needs a record that a
///   replica released under an earlier floor.
/// K3 Reapplying a record at or below <see cref="Through"/> changes nothing.
/// K4 An operation on a missing or re-created slot changes nothing, so late and duplicate operations are harmless.
/// K5 There are at most <see cref="CountMax"/> slots.
/// </summary>
internal sealed class ReplicationSlotTable
{
    public const int CountMax = 256;

    public static readonly ReplicationSlotTable Empty = new(Lsn.None, []);

    private readonly ImmutableArray<ReplicationSlot> _slots;

    private ReplicationSlotTable(Lsn through, ImmutableArray<ReplicationSlot> slots)
    {
        Through = through;
        _slots = slots;
        var floor = Unheld;
        foreach (var slot in slots)
        {
            if (slot.IsValid)
                floor = Lsn.Min(floor, slot.Restart);
            WantsElements |= slot.IsValid && slot.Kind.ReadsChanges();
            ForbidsEdits |= slot is { IsValid: true, Kind: ReplicationSlotKind.Elements or ReplicationSlotKind.Prefix };
            HasSource |= slot is { IsValid: true, Kind: ReplicationSlotKind.Source };
            if (slot is { IsValid: true, Kind: ReplicationSlotKind.Prefix } && KeyPrefix.Parse(slot.Source) is { } prefix)
                Prefixes = [.. Prefixes, prefix];
        }

        Floor = floor;
    }

    /// <summary>The floor when nothing is retained.</summary>
    public static Lsn Unheld => new(long.MaxValue);

    /// <summary>The last slot record applied.</summary>
    public Lsn Through { get; }

    /// <summary>The lowest restart LSN of a valid slot; <see cref="Unheld"/> if there is none.</summary>
    public Lsn Floor { get; }

    /// <summary>A valid slot reads the elements of collections.</summary>
    internal bool WantsElements { get; }

    /// <summary>One of those does not know <see cref="ReplicationSlotKind.Edits"/>.</summary>
    internal bool ForbidsEdits { get; }

    internal bool WantsEdits => WantsElements && !ForbidsEdits;

    /// <summary>A valid slot follows a database or bucket.</summary>
    internal bool HasSource { get; }

    /// <summary>Those of the valid slots.</summary>
    internal IReadOnlyList<KeyPrefix> Prefixes { get; } = [];

    /// <summary>Sorted by name, ordinally.</summary>
    public ImmutableArray<ReplicationSlot> Slots => _slots;

    /// <summary>
    /// The lowest restart LSN for a slot created at <paramref name="lsn"/>: the floor that all replicas already retain, or that record
    /// itself.
    /// </summary>
    public Lsn FloorAt(Lsn lsn) => Lsn.Min(Floor, lsn);

    public ReplicationSlot? Find(string name)
    {
        var at = IndexOf(name);
        return at < 0 ? null : _slots[at];
    }

    /// <summary>
    /// Returns the table after a slot record. Throws <see cref="ReplicationSlotFormatException"/> for a malformed payload; records in a log
    /// have already been validated.
    /// </summary>
    public ReplicationSlotTable Apply(Lsn lsn, long timestamp, ReadOnlySpan<byte> payload)
    {
        if (lsn <= Through)
            return this;
        var slots = _slots;
        var table = this;
        var reader = new SlotOperationReader(payload);
        while (reader.TryNext(out var operation))
        {
            slots = table.Change(lsn, timestamp, operation);
            table = new ReplicationSlotTable(lsn, slots);
        }

        return table.Through == lsn ? table : new ReplicationSlotTable(lsn, slots);
    }

    /// <summary>Builds a decoded table. Throws unless the slots are sorted and satisfy ReplicationSlot.P1 and K5.</summary>
    internal static ReplicationSlotTable Restore(Lsn through, ImmutableArray<ReplicationSlot> slots)
    {
        if (slots.Length > CountMax)
            throw new ReplicationSlotFormatException($"slot table: {slots.Length} slots");
        for (var i = 0; i < slots.Length; i++)
        {
            if (i > 0 && string.CompareOrdinal(slots[i - 1].Name, slots[i].Name) >= 0)
                throw new ReplicationSlotFormatException($"slot table: slot {slots[i].Name} is out of order");
            Check(slots[i], through);
        }

        return new ReplicationSlotTable(through, slots);
    }

    private static void Check(ReplicationSlot slot, Lsn through)
    {
        var confirmed = slot.Confirmed;
        if (!ReplicationSlotName.IsValid(slot.Name) || !Enum.IsDefined(slot.Kind) || !Enum.IsDefined(slot.Invalidation)
            || !slot.Limits.AreValid
            || slot.Created < Lsn.First || slot.Created > through || slot.Incarnation < 0
            || slot.Restart < Lsn.First || slot.Restart > through.Next || slot.Restart > confirmed.Restart
            || confirmed.Flushed > confirmed.Written || confirmed.Applied > confirmed.Written || confirmed.Written > through
            || confirmed.Flushed < Lsn.None || confirmed.Applied < Lsn.None
            || slot.IsValid != slot.InvalidatedBy.IsNone || slot.InvalidatedBy < Lsn.None || slot.InvalidatedBy > through)
            throw new ReplicationSlotFormatException($"slot table: slot {slot.Name} has inconsistent fields");
    }

    private ImmutableArray<ReplicationSlot> Change(Lsn lsn, long timestamp, SlotOperation operation)
    {
        var at = IndexOf(operation.Name);
        if (operation.Kind == SlotOperationKind.Create)
            return at >= 0 || _slots.Length >= CountMax ? _slots : _slots.Insert(~at, Create(lsn, timestamp, operation));
        if (at < 0 || _slots[at].Created != operation.Created)
            return _slots; // K4
        var slot = _slots[at];
        return operation.Kind switch
        {
            SlotOperationKind.Drop => _slots.RemoveAt(at),
            SlotOperationKind.Invalidate when slot.IsValid => _slots.SetItem(at, slot with
            {
                Invalidation = operation.Reason,
                InvalidatedBy = lsn,
                InvalidatedAt = timestamp,
            }),
            SlotOperationKind.Advance when slot.IsValid => _slots.SetItem(at, Advance(slot, lsn, timestamp, operation)),
            _ => _slots,
        };
    }

    private ReplicationSlot Create(Lsn lsn, long timestamp, SlotOperation operation)
    {
        var restart = operation.Restart.IsNone ? lsn : Lsn.Min(lsn, Lsn.Max(operation.Restart, FloorAt(lsn))); // K2
        return new ReplicationSlot
        {
            Name = operation.Name,
            Kind = operation.SlotKind,
            Created = lsn,
            Node = operation.Node,
            Incarnation = operation.Incarnation,
            Restart = restart,
            Confirmed = new SlotProgress(restart - 1, restart - 1, restart - 1),
            LastSeen = timestamp,
            Limits = operation.Limits,
            Source = operation.Source ?? "",
        };
    }

    /// <summary>
    /// ReplicationSlot.P1, ReplicationSlot.P2: an LSN that is too high is clamped to the record before this one. One that is too low is
    /// ignored.
    /// </summary>
    private static ReplicationSlot Advance(ReplicationSlot slot, Lsn lsn, long timestamp, SlotOperation operation)
    {
        var end = lsn - 1;
        var (before, reported) = (slot.Confirmed, operation.Confirmed);
        var written = Lsn.Max(before.Written, Lsn.Min(reported.Written, end));
        var flushed = Lsn.Max(before.Flushed, Lsn.Min(reported.Flushed, written));
        var applied = Lsn.Max(before.Applied, Lsn.Min(reported.Applied, written));
        var confirmed = new SlotProgress(written, flushed, applied);
        return slot with
        {
            Confirmed = confirmed,
            Restart = Lsn.Max(slot.Restart, Lsn.Min(operation.Restart, confirmed.Restart)),
            LastSeen = Math.Min(Math.Max(slot.LastSeen, operation.LastSeen), timestamp),
        };
    }

    /// <summary>The index of the name, or the bitwise complement of its insertion point.</summary>
    private int IndexOf(string name)
    {
        var (low, high) = (0, _slots.Length - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var order = string.CompareOrdinal(_slots[middle].Name, name);
            if (order == 0)
                return middle;
            if (order < 0)
                low = middle + 1;
            else
                high = middle - 1;
        }

        return ~low;
    }
}
