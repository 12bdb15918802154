using Cluster.Storage.Slots;

namespace Cluster.Shards.Slots;

/// <summary>
/// The leader's slot logic: tracks the holders' progress in this term and decides which operations to log. Pure.
/// Invariants:
/// L1 A slot whose holder has not contacted this leader stays at its recorded position. So a new leader keeps the retention floor.
/// L2 It measures slots and invalidates none. That takes an order, which <see cref="Cluster.Shards.Retention.SlotRetention"/> decides.
/// L3 An advance is logged only if it frees a segment or <see cref="SlotPolicy.RecordMicros"/> have passed. It is never logged for passing
/// only advances and time records, so no record triggers the next. Passing <see cref="Awaited"/> is always logged.
/// A crash or lost leadership forgets unlogged progress, which only retains more log.
/// </summary>
internal sealed class SlotKeeper
{
    private readonly Dictionary<Guid, (long Incarnation, SlotProgress Progress, long SeenAt)> _replicas = [];
    private readonly Dictionary<string, Heard> _heard = new(StringComparer.Ordinal);
    private long _recordedAt;

    /// <summary>The progress of the slot created at this LSN.</summary>
    private sealed class Heard(Lsn created)
    {
        public Lsn Created { get; } = created;

        public SlotProgress Confirmed { get; set; }

        /// <summary>µs since 1970.</summary>
        public long SeenAt { get; set; }

        /// <summary>The holder has reported since the slot was last measured.</summary>
        public bool HasSpoken { get; set; } = true;

        /// <summary>Monotonic µs, so that no leap of the time of day makes a holder idle.</summary>
        public long IdleSince { get; set; }
    }

    /// <summary>An archiver or consumer slot has unlogged progress. The leader does not park until it is logged.</summary>
    public bool HasUnrecorded { get; private set; }

    /// <summary>A replica waits to release its log through this LSN.</summary>
    internal Lsn Awaited { get; set; }

    public void BeginLeading(long now)
    {
        _replicas.Clear();
        _heard.Clear();
        Awaited = Lsn.None;
        _recordedAt = now;
        HasUnrecorded = false;
    }

    /// <summary>
    /// Records the progress that a member, possibly the leader, reported in this term at <paramref name="time"/> (µs since 1970).
    /// </summary>
    public void ReplicaAt(Member member, SlotProgress progress, long time) => _replicas[member.Node] = (member.Incarnation, progress, time);

    /// <summary>
    /// Records an acknowledgement on a valid archiver or consumer slot. It never moves back, and is clamped to the end of the log.
    /// </summary>
    public void Confirmed(ReplicationSlot slot, Lsn through, Lsn last, long time)
    {
        var heard = Of(slot);
        Seen(slot, time);
        through = Lsn.Min(through, last);
        if (through > heard.Confirmed.Flushed)
            heard.Confirmed = new SlotProgress(through, through, through);
    }

    /// <summary>Marks the slot as active.</summary>
    public void Seen(ReplicationSlot slot, long time)
    {
        var heard = Of(slot);
        (heard.SeenAt, heard.HasSpoken) = (time, true);
    }

    /// <summary>The slot including its unlogged progress.</summary>
    public ReplicationSlot Newest(ReplicationSlot slot)
    {
        if (!slot.IsValid)
            return slot;
        SlotProgress reported = default;
        long seenAt = 0;
        if (slot.Kind == ReplicationSlotKind.Replica)
            (reported, seenAt) = _replicas.TryGetValue(slot.Node, out var replica) && replica.Incarnation == slot.Incarnation
                ? (replica.Progress, replica.SeenAt)
                : default;
        else if (_heard.TryGetValue(slot.Name, out var heard) && heard.Created == slot.Created)
            (reported, seenAt) = (heard.Confirmed, heard.SeenAt);
        var confirmed = new SlotProgress(
            Lsn.Max(slot.Confirmed.Written, reported.Written), Lsn.Max(slot.Confirmed.Flushed, reported.Flushed),
            Lsn.Max(slot.Confirmed.Applied, reported.Applied));
        return slot with
        {
            Confirmed = confirmed,
            Restart = Lsn.Max(slot.Restart, reported.Restart),
            LastSeen = seenAt != 0 ? seenAt : slot.LastSeen
        };
    }

    /// <summary>How far the slot, with its unlogged progress, is from its limits. <paramref name="now"/> is monotonic, in µs.</summary>
    internal SlotStatus Measure(ReplicationSlot slot, ISlotLog log, SlotPolicy policy, long now)
    {
        var heard = Of(slot);
        // Time without a leader is not idle time, so a slot starts as active.
        if (heard.HasSpoken)
            (heard.IdleSince, heard.HasSpoken) = (now, false);
        var newest = Newest(slot);
        return SlotStatus.Of(newest, log, policy, newest.LastSeen + (now - heard.IdleSince)) with
        {
            IsHeard = slot.Kind == ReplicationSlotKind.Replica ? _replicas.ContainsKey(slot.Node) : heard.Confirmed.Flushed > Lsn.None,
        };
    }

    /// <summary>
    /// Decides the operations to log now, as one record. They count as logged; if they are not, the caller must call
    /// <see cref="BeginLeading"/>.
    /// </summary>
    /// <param name="table">The slot table, including pending records.</param>
    /// <param name="members">The latest configuration if it is committed, otherwise null.</param>
    /// <param name="now">Monotonic µs.</param>
    /// <param name="operations">Receives the operations, if any.</param>
    public void Decide(
        ReplicationSlotTable table, Configuration? members, ISlotLog log, SlotPolicy policy, long now, List<SlotOperation> operations)
    {
        if (members is not null)
            DecideMembers(table, members, log, policy, operations);
        int before = operations.Count;
        bool due = false;
        HasUnrecorded = false;
        foreach (var slot in table.Slots)
        {
            if (!slot.IsValid || (operations.Count > 0 && IsDropped(slot, operations)))
                continue;
            var newest = Newest(slot);
            bool isAwaited = slot.Restart <= Awaited && Awaited < newest.Restart;
            if (!isAwaited && (newest.Restart <= slot.Restart || log.IsQuiet(slot.Restart, newest.Restart - 1)))
                continue;
            HasUnrecorded |= slot.Kind != ReplicationSlotKind.Replica;
            due |= isAwaited || now - _recordedAt >= policy.RecordMicros || log.EndsSegmentWithin(slot.Restart, newest.Restart);
            operations.Add(SlotOperation.Advance(slot, newest.Restart, newest.Confirmed, newest.LastSeen));
        }

        if (!due)
        {
            operations.RemoveRange(before, operations.Count - before);
            return;
        }

        _recordedAt = now;
        HasUnrecorded = false;
    }

    private static bool IsDropped(ReplicationSlot slot, List<SlotOperation> operations)
    {
        foreach (var operation in operations)
        {
            if (operation.Kind == SlotOperationKind.Drop && operation.Name == slot.Name)
                return true;
        }

        return false;
    }

    /// <summary>
    /// Gives every member a slot for its incarnation. An invalidated slot never becomes valid again. It is replaced once its replica is
    /// back within the limits, by pulling or by a resync.
    /// </summary>
    private void DecideMembers(
        ReplicationSlotTable table, Configuration members, ISlotLog log, SlotPolicy policy, List<SlotOperation> operations)
    {
        foreach (var slot in table.Slots)
        {
            if (slot.Kind == ReplicationSlotKind.Replica
                && !(members.TryFind(slot.Node, out var member) && member.Incarnation == slot.Incarnation))
                operations.Add(SlotOperation.Drop(slot));
        }

        foreach (var member in members.Voters)
            DecideMember(member, table, log, policy, operations);
        foreach (var member in members.Learners)
            DecideMember(member, table, log, policy, operations);
    }

    private void DecideMember(Member member, ReplicationSlotTable table, ISlotLog log, SlotPolicy policy, List<SlotOperation> operations)
    {
        ReplicationSlot? existing = null;
        foreach (var slot in table.Slots)
        {
            if (slot.Kind == ReplicationSlotKind.Replica && slot.Node == member.Node && slot.Incarnation == member.Incarnation)
                existing = slot;
        }

        if (existing is { IsValid: true })
            return;
        bool isHeard = _replicas.TryGetValue(member.Node, out var heard) && heard.Incarnation == member.Incarnation;
        var restart = isHeard ? heard.Progress.Restart : Lsn.First;
        if (existing is not null)
        {
            long bytes = policy.Replicas.Bytes;
            if (!isHeard || restart < log.First || (bytes > 0 && log.BytesFrom(restart) >= bytes / 100.0 * policy.AtRiskPercent))
                return;
            operations.Add(SlotOperation.Drop(existing));
        }

        // The table raises this to the oldest record that every replica retains (ReplicationSlotTable.K2).
        operations.Add(SlotOperation.CreateReplica(member.Node, member.Incarnation, restart));
    }

    private Heard Of(ReplicationSlot slot)
    {
        if (_heard.TryGetValue(slot.Name, out var heard) && heard.Created == slot.Created)
            return heard;
        return _heard[slot.Name] = new Heard(slot.Created);
    }
}
