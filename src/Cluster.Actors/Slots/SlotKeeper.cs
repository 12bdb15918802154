using Cluster.Actors.Shards.Core;
using Cluster.Storage;
using Cluster.Storage.Slots;

namespace Cluster.Actors.Slots;

/// <summary>
/// The leader's part in replication slots, pure: what it has heard of their holders in its term, and which operations it has to record for that.
/// Invariants:
/// L1. Nothing is assumed of a holder that has said nothing to this leader: its slot stays where it is recorded, until it speaks or has passed a limit for
/// <see cref="SlotPolicy.GraceMicros"/>. So a new leader keeps the floor that the replicas have.
/// L2. A slot is invalidated only after a round in which it was at risk: there is an alarm before a loss.
/// L3. An advance is recorded only if it frees a segment or the last one is <see cref="SlotPolicy.RecordMicros"/> ago, and never for having passed advances and time
/// records alone: no record is the reason for the next.
/// What a crash or a lost leadership leaves: what was not recorded is forgotten; slots then stand lower than they could.
/// </summary>
public sealed class SlotKeeper
{
    private readonly Dictionary<Guid, (long Incarnation, SlotProgress Progress, long SeenAt)> _replicas = [];
    private readonly Dictionary<string, Heard> _heard = new(StringComparer.Ordinal);
    private long _since;
    private long _recordedAt;
    private long _decidedAt;

    /// <summary>Of the slot that this record created.</summary>
    private sealed class Heard(Lsn created)
    {
        public Lsn Created { get; } = created;

        public SlotProgress Confirmed { get; set; }

        /// <summary>µs since 1970.</summary>
        public long SeenAt { get; set; }

        /// <summary>The holder has spoken since the last decision.</summary>
        public bool HasSpoken { get; set; } = true;

        /// <summary>Monotonic µs, so that no leap of the time of day makes a holder idle.</summary>
        public long IdleSince { get; set; }

        public bool WasAtRisk { get; set; }
    }

    /// <summary>A slot of an archiver or consumer has moved, which is not recorded yet: a leader does not rest before it is.</summary>
    public bool HasUnrecorded { get; private set; }

    public void BeginLeading(long now)
    {
        _replicas.Clear();
        _heard.Clear();
        (_since, _recordedAt, _decidedAt) = (now, now, now);
        HasUnrecorded = false;
    }

    /// <summary>A member of the shard, this leader among them, has said in this term how far it is, and that at <paramref name="time"/> (µs since 1970).</summary>
    public void ReplicaAt(Member member, SlotProgress progress, long time) => _replicas[member.Node] = (member.Incarnation, progress, time);

    /// <summary>The holder of a valid slot that is no replica's has confirmed everything up to there. Going back changes nothing, what lies beyond the log counts as its end.</summary>
    public void Confirmed(ReplicationSlot slot, Lsn through, Lsn last, long time)
    {
        var heard = Of(slot);
        Seen(slot, time);
        through = Lsn.Min(through, last);
        if (through > heard.Confirmed.Flushed)
            heard.Confirmed = new SlotProgress(through, through, through);
    }

    /// <summary>The holder of a slot was here: it is not idle.</summary>
    public void Seen(ReplicationSlot slot, long time)
    {
        var heard = Of(slot);
        (heard.SeenAt, heard.HasSpoken) = (time, true);
    }

    /// <summary>The slot with what is known beyond its records.</summary>
    public ReplicationSlot Newest(ReplicationSlot slot)
    {
        if (!slot.IsValid)
            return slot;
        SlotProgress told = default;
        long seenAt = 0;
        if (slot.Kind == ReplicationSlotKind.Replica)
            (told, seenAt) = _replicas.TryGetValue(slot.Node, out var replica) && replica.Incarnation == slot.Incarnation ? (replica.Progress, replica.SeenAt) : default;
        else if (_heard.TryGetValue(slot.Name, out var heard) && heard.Created == slot.Created)
            (told, seenAt) = (heard.Confirmed, heard.SeenAt);
        var confirmed = new SlotProgress(
            Lsn.Max(slot.Confirmed.Written, told.Written), Lsn.Max(slot.Confirmed.Flushed, told.Flushed), Lsn.Max(slot.Confirmed.Applied, told.Applied));
        return slot with { Confirmed = confirmed, Restart = Lsn.Max(slot.Restart, told.Restart), LastSeen = seenAt != 0 ? seenAt : slot.LastSeen };
    }

    /// <summary>What has to be recorded now, as one record; nothing: none. What is decided here counts as recorded: if it is not, the caller says so with <see cref="BeginLeading"/>.</summary>
    /// <param name="table">With the pending records.</param>
    /// <param name="members">The newest configuration, if it is committed; else null.</param>
    /// <param name="log">Of this leader.</param>
    /// <param name="policy">Now.</param>
    /// <param name="now">Monotonic µs.</param>
    /// <param name="time">µs since 1970.</param>
    /// <param name="operations">Gets them.</param>
    /// <param name="news">Gets what operators want to hear: slots newly at risk, and those that are invalidated by this.</param>
    public void Decide(
        ReplicationSlotTable table, Configuration? members, ISlotLog log, SlotPolicy policy, long now, long time, List<SlotOperation> operations, List<SlotStanding> news)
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
    /// Every member has a slot of its incarnation. One that was given up heals as soon as its replica gets on again within the limits, by pulling or with a new copy: by
    /// a new slot, for an invalid one never becomes valid again.
    /// </summary>
    private void DecideMembers(ReplicationSlotTable table, Configuration members, ISlotLog log, SlotPolicy policy, List<SlotOperation> operations)
    {
        foreach (var slot in table.Slots)
        {
            if (slot.Kind == ReplicationSlotKind.Replica && !(members.TryFind(slot.Node, out var member) && member.Incarnation == slot.Incarnation))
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

        // Raised to the lowest that everybody has kept (K2 of the table).
        operations.Add(SlotOperation.CreateReplica(member.Node, member.Incarnation, restart));
    }

    /// <summary>L1, L2.</summary>
    private SlotInvalidation Judge(ReplicationSlot newest, ISlotLog log, SlotPolicy policy, long now, long time, List<SlotStanding> news)
    {
        var heard = Of(newest);
        // Nobody was idle while nobody led: a slot begins as one that has spoken.
        if (heard.HasSpoken)
            heard.IdleSince = heard.SeenAt == 0 ? now : now - Math.Clamp(time - heard.SeenAt, 0, Math.Max(0, now - _decidedAt));
        heard.HasSpoken = false;
        heard.SeenAt = time - (now - heard.IdleSince);
        var standing = SlotStanding.Of(newest with { LastSeen = heard.SeenAt }, log, policy, time);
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

        bool hasSpoken = newest.Kind == ReplicationSlotKind.Replica ? _replicas.ContainsKey(newest.Node) : heard.Confirmed.Flushed > Lsn.None;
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
