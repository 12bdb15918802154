using Cluster.Actors.Shards.Core;
using Cluster.Storage;
using Cluster.Storage.Slots;

namespace Cluster.Actors.Slots;

/// <summary>
/// The leader's slot logic: tracks the holders' progress in this term and decides which operations to log. Pure.
/// Invariants:
/// L1 A slot whose holder has not contacted this leader stays at its recorded position, until the holder reports or the slot has exceeded a
/// limit for <see cref="SlotPolicy.GraceMicros"/>. So a new leader keeps the replicas' retention floor.
/// L2 A slot is invalidated only after a round in which it was at risk, so an alarm precedes every loss.
/// L3 An advance is logged only if it frees a segment or <see cref="SlotPolicy.RecordMicros"/> have passed. It is never logged for passing
/// only advances and time records, so no record triggers the next.
/// A crash or lost leadership forgets unlogged progress, which only retains more log.
/// </summary>
public sealed class SlotKeeper
{
    private readonly Dictionary<Guid, (long Incarnation, SlotProgress Progress, long SeenAt)> _replicas = [];
    private readonly Dictionary<string, Heard> _heard = new(StringComparer.Ordinal);
    private long _since;
    private long _recordedAt;
    private long _decidedAt;

    /// <summary>The progress of the slot created at this LSN.</summary>
    private sealed class Heard(Lsn created)
    {
        public Lsn Created { get; } = created;

        public SlotProgress Confirmed { get; set; }

        /// <summary>µs since 1970.</summary>
        public long SeenAt { get; set; }

        /// <summary>The holder has reported since the last decision.</summary>
        public bool HasSpoken { get; set; } = true;

        /// <summary>Monotonic µs, so that no leap of the time of day makes a holder idle.</summary>
        public long IdleSince { get; set; }

        public bool WasAtRisk { get; set; }
    }

    /// <summary>An archiver or consumer slot has unlogged progress. The leader does not park until it is logged.</summary>
    public bool HasUnrecorded { get; private set; }

    public void BeginLeading(long now)
    {
        _replicas.Clear();
        _heard.Clear();
        (_since, _recordedAt, _decidedAt) = (now, now, now);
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

    /// <summary>
    /// Decides the operations to log now, as one record. They count as logged; if they are not, the caller must call
    /// <see cref="BeginLeading"/>.
    /// </summary>
    /// <param name="table">The slot table, including pending records.</param>
    /// <param name="members">The latest configuration if it is committed, otherwise null.</param>
    /// <param name="now">Monotonic µs.</param>
    /// <param name="time">µs since 1970.</param>
    /// <param name="operations">Receives the operations, if any.</param>
    /// <param name="news">Receives the slots that became at risk or are being invalidated.</param>
    public void Decide(
        ReplicationSlotTable table, Configuration? members, ISlotLog log, SlotPolicy policy, long now, long time,
        List<SlotOperation> operations, List<SlotStatus> news)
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
            if (Judge(newest, log, policy, now, time, news) is var reason and not SlotInvalidation.None)
            {
                operations.Add(SlotOperation.Invalidate(slot, reason));
                continue;
            }

            if (newest.Restart <= slot.Restart || log.IsQuiet(slot.Restart, newest.Restart - 1))
                continue;
            HasUnrecorded |= slot.Kind != ReplicationSlotKind.Replica;
            due |= now - _recordedAt >= policy.RecordMicros || log.EndsSegmentWithin(slot.Restart, newest.Restart);
            operations.Add(SlotOperation.Advance(slot, newest.Restart, newest.Confirmed, newest.LastSeen));
        }

        _decidedAt = now;
        if (!due)
        {
            for (int i = operations.Count - 1; i >= before; i--)
            {
                if (operations[i].Kind == SlotOperationKind.Advance)
                    operations.RemoveAt(i);
            }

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

    /// <summary>L1, L2.</summary>
    private SlotInvalidation Judge(ReplicationSlot newest, ISlotLog log, SlotPolicy policy, long now, long time, List<SlotStatus> news)
    {
        var heard = Of(newest);
        // Time without a leader is not idle time, so a slot starts as active.
        if (heard.HasSpoken)
            heard.IdleSince = heard.SeenAt == 0 ? now : now - Math.Clamp(time - heard.SeenAt, 0, Math.Max(0, now - _decidedAt));
        heard.HasSpoken = false;
        heard.SeenAt = time - (now - heard.IdleSince);
        var standing = SlotStatus.Of(newest with { LastSeen = heard.SeenAt }, log, policy, time);
        if (standing.State == SlotState.Reserved)
        {
            heard.WasAtRisk = false;
            return SlotInvalidation.None;
        }

        if (!heard.WasAtRisk)
        {
            heard.WasAtRisk = true;
            news.Add(standing);
            return SlotInvalidation.None;
        }

        bool hasSpoken = newest.Kind == ReplicationSlotKind.Replica
            ? _replicas.ContainsKey(newest.Node)
            : heard.Confirmed.Flushed > Lsn.None;
        if (standing.Passed == SlotInvalidation.None || (!hasSpoken && now - _since < policy.GraceMicros))
            return SlotInvalidation.None;
        news.Add(standing with { State = SlotState.Lost });
        return standing.Passed;
    }

    private Heard Of(ReplicationSlot slot)
    {
        if (_heard.TryGetValue(slot.Name, out var heard) && heard.Created == slot.Created)
            return heard;
        return _heard[slot.Name] = new Heard(slot.Created);
    }
}
