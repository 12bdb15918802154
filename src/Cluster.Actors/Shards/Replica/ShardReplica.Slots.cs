using System.Globalization;
using System.Text;
using Cluster.Actors.Shards.Core;
using Cluster.Actors.Slots;
using Cluster.Storage;
using Cluster.Storage.Slots;

namespace Cluster.Actors.Shards;

// Replication slots (DESIGN section 7): what the log is kept for. The keeper decides, this carries out and answers.
//
// Invariant W2: "done" is said of a creation, a drop or a recorded advance only once its record is committed, in the term that appended it. Who asks when
// that leadership ends is told that the outcome is unknown; to ask again is harmless.
internal sealed partial class ShardReplica
{
    /// <summary>Interval of <see cref="TendSlots"/>.</summary>
    private const long SlotMicros = 1_000_000;

    /// <summary>Replicas must always find a place for theirs.</summary>
    private const int OtherSlotsMax = ReplicationSlotTable.CountMax / 2;

    private readonly SlotKeeper _slots = new();
    private readonly List<SlotOperation> _slotOperations = [];
    private readonly List<SlotStanding> _slotNews = [];
    private readonly List<(Lsn Lsn, IShardMailbox Asker, SlotAnswer Answer)> _slotAnswers = [];
    private StoreSlotLog? _slotLog;
    private long _slotsAt;
    private ReplicationSlotTable? _publishedSlots;

    private ISlotLog SlotLog => _slotLog ??= new StoreSlotLog(_store);

    private ReplicationSlotHistory SlotTable => _store.ReplicationSlots;

    private SlotPolicy SlotPolicy => _services.SlotPolicies.For(_local.Options.WalKeepBytes);

    public void Answer(SlotRequest request, IShardMailbox asker)
    {
        long now = _clock.Now;
        FlushBurst(now);
        if (request is ListSlots)
        {
            asker.Post(new SlotList(_shard, _leading, SlotStandings(), request.Tag));
            return;
        }

        var (verdict, slot, lsn) = Change(request, now);
        FlushBurst(now);
        var answer = new SlotAnswer(_shard, verdict, slot, _core.Leader, request.Tag);
        if (lsn > _store.CommitLsn) _slotAnswers.Add((lsn, asker, answer));
        else asker.Post(answer);
        Settle(now);
    }

    /// <summary>The same for whoever asks from outside, on any node.</summary>
    private void ChangeSlot(CommandBatch batch, long now)
    {
        string name = Encoding.UTF8.GetString(batch.Key(0));
        if (!SlotCommand.TryRead(batch.Value(0), out var command))
        {
            Refuse(batch, "ERR not a command about replication slots that this node knows"u8);
            return;
        }

        FlushBurst(now);
        var (verdict, slot, lsn) = Change(command.Kind switch
        {
            SlotCommandKind.Create => new CreateSlot(name, command.SlotKind, command.Lsn, command.Limits),
            SlotCommandKind.Advance or SlotCommandKind.AdvanceNow => new AdvanceSlot(name, command.Lsn, Record: command.Kind == SlotCommandKind.AdvanceNow),
            _ => new DropSlot(name),
        }, now);
        if (verdict != SlotVerdict.Done)
        {
            Refuse(batch, Encoding.UTF8.GetBytes(SlotErrors.Describe(verdict, name, _shard, slot)));
            return;
        }

        if (slot is null) batch.SetOk(0);
        else batch.SetBulk(0, Encoding.ASCII.GetBytes(slot.Restart.Value.ToString(CultureInfo.InvariantCulture)));
        if (lsn <= _store.CommitLsn)
        {
            _waiting.Add(batch, ReplyDependency.Look(lsn));
            return;
        }

        batch.CommandAt(0).AppendedLsn = lsn.Value;
        _waiting.Add(batch, ReplyDependency.BlindWrite(lsn, WritePolicy.Quorum));
    }

    /// <summary>Of the slots as they are now, with what this leader knows beyond their records.</summary>
    private List<SlotStanding> SlotStandings()
    {
        var standings = new List<SlotStanding>();
        var policy = SlotPolicy;
        foreach (var slot in SlotTable.Committed.Slots)
            standings.Add(SlotStanding.Of(_leading ? _slots.Newest(slot) : slot, SlotLog, policy, Stamp()));
        return standings;
    }

    /// <returns>The record whose commit the answer waits for; none: it need not wait.</returns>
    private (SlotVerdict Verdict, ReplicationSlot? Slot, Lsn Lsn) Change(SlotRequest request, long now)
    {
        if (!CanEvaluate) return (SlotVerdict.NotLeader, null, Lsn.None);
        return request switch
        {
            CreateSlot create => Create(create, now),
            AdvanceSlot advance => Advance(advance, now),
            DropSlot drop => Drop(drop, now),
            _ => throw new InvariantViolatedException($"slot request {request.GetType().Name} has no execution"),
        };
    }

    private (SlotVerdict Verdict, ReplicationSlot? Slot, Lsn Lsn) Create(CreateSlot request, long now)
    {
        if (!ReplicationSlotName.IsExternal(request.Name) || request.Kind == ReplicationSlotKind.Replica) return (SlotVerdict.InvalidName, null, Lsn.None);
        var table = SlotTable.Newest;
        if (table.Find(request.Name) is { } existing)
        {
            if (existing.Kind != request.Kind || existing.Limits != request.Limits) return (SlotVerdict.NameTaken, existing, Lsn.None);
            if (!existing.IsValid) return (SlotVerdict.Invalidated, existing, Lsn.None);
            // A record, although nothing changes: a leader that was replaced without knowing it could answer of a slot that is dropped.
            var known = _slots.Newest(existing);
            return (SlotVerdict.Done, known, Record([SlotOperation.Advance(existing, known.Restart, known.Confirmed, known.LastSeen)], now));
        }

        if (table.Slots.Count(static slot => slot.Kind != ReplicationSlotKind.Replica) >= OtherSlotsMax) return (SlotVerdict.TooManySlots, null, Lsn.None);
        var lsn = Record([SlotOperation.Create(request.Name, request.Kind, request.Restart, request.Limits)], now);
        var slot = SlotTable.Newest.Find(request.Name);
        _journal.Info(string.Create(CultureInfo.InvariantCulture, $"replication slot {request.Name} is created by LSN {lsn.Value} and holds the log from LSN {slot!.Restart.Value} on"));
        return (SlotVerdict.Done, slot, lsn);
    }

    private (SlotVerdict Verdict, ReplicationSlot? Slot, Lsn Lsn) Advance(AdvanceSlot request, long now)
    {
        // Only what is committed: a creation that may be cut has been answered to nobody.
        if (SlotTable.Committed.Find(request.Name) is not { } slot || (!request.Created.IsNone && slot.Created != request.Created)) return (SlotVerdict.NoSuchSlot, null, Lsn.None);
        if (slot.Kind == ReplicationSlotKind.Replica) return (SlotVerdict.OfReplica, slot, Lsn.None);
        if (!slot.IsValid) return (SlotVerdict.Invalidated, slot, Lsn.None);
        // Nobody outside has what is not committed.
        _slots.Confirmed(slot, request.Through, _store.CommitLsn, Stamp());
        var newest = _slots.Newest(slot);
        if (request.Record && newest.Restart > slot.Restart) return (SlotVerdict.Done, newest, Record([SlotOperation.Advance(slot, newest.Restart, newest.Confirmed, newest.LastSeen)], now));
        // Whoever rests would not record it.
        if (newest.Restart > slot.Restart && !_store.IsQuiet(slot.Restart, newest.Restart - 1)) GoOn(now);
        return (SlotVerdict.Done, newest, Lsn.None);
    }

    private (SlotVerdict Verdict, ReplicationSlot? Slot, Lsn Lsn) Drop(DropSlot request, long now)
    {
        // As there: the next leader may know of one.
        if (SlotTable.Newest.Find(request.Name) is not { } slot) return (SlotVerdict.Done, null, Record(_store.AppendTime(_ledTerm, Stamp()), now));
        if (slot.Kind == ReplicationSlotKind.Replica) return (SlotVerdict.OfReplica, slot, Lsn.None);
        var lsn = Record([SlotOperation.Drop(slot)], now);
        _journal.Info(string.Create(CultureInfo.InvariantCulture, $"replication slot {request.Name} is dropped by LSN {lsn.Value}, as asked"));
        return (SlotVerdict.Done, null, lsn);
    }

    private Lsn Record(ReadOnlySpan<SlotOperation> operations, long now) => Record(_store.AppendSlots(_ledTerm, Stamp(), operations), now);

    private Lsn Record(Lsn lsn, long now)
    {
        _burst = true;
        FlushBurst(now);
        return lsn;
    }

    /// <summary>Once per second: a leader records what has moved, and gives up what holds too much. This is no work of clients, and keeps no shard from resting.</summary>
    private void TendSlots(long now)
    {
        if (now - _slotsAt < SlotMicros) return;
        _slotsAt = now;
        if (CanEvaluate && _store.Log.Failure is null) DecideSlots(now);
        PublishSlots();
    }

    private void PublishSlots()
    {
        _publishedSlots = SlotTable.Committed;
        _cell.Slots = new SlotReport(_leading, SlotStandings());
    }

    private void DecideSlots(long now)
    {
        HearMembers(now);
        // A configuration that may be cut decides nothing that lasts longer than itself.
        var members = _core.Configuration.Lsn <= _store.CommitLsn ? _core.Configuration : null;
        _slots.Decide(SlotTable.Newest, members, SlotLog, SlotPolicy, now, Stamp(), _slotOperations, _slotNews);
        foreach (var standing in _slotNews) _journal.Warning(SlotAlarm.Describe(standing, _shard));
        if (_slotOperations.Count > 0)
        {
            long busyAt = _busyAt;
            Record(System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_slotOperations), now);
            _busyAt = busyAt;
        }

        _slotOperations.Clear();
        _slotNews.Clear();
    }

    private void HearMembers(long now)
    {
        long time = Stamp();
        if (_core.Configuration.TryFind(_services.NodeId, out var self)) _slots.ReplicaAt(self, new SlotProgress(_store.LastLsn, _store.FlushedLsn, _store.CommitLsn), time);
        for (int i = 0; i < _core.MemberCount; i++)
        {
            // L1: nothing is known of one that has returned no message of this term.
            if (_core.MemberAt(i) is { EchoedAt: > 0 } member)
                _slots.ReplicaAt(member.Member, new SlotProgress(Lsn.Max(member.Durable, member.Appended), member.Durable, member.Applied), time - (now - member.EchoedAt));
        }
    }

    /// <summary>Whoever hears that his change is committed finds it published.</summary>
    private void AnswerCommitted()
    {
        if (_publishedSlots != SlotTable.Committed) PublishSlots();
        int answered = 0;
        while (answered < _slotAnswers.Count && _slotAnswers[answered].Lsn <= _store.CommitLsn)
        {
            var (_, asker, answer) = _slotAnswers[answered++];
            asker.Post(answer);
        }

        _slotAnswers.RemoveRange(0, answered);
    }

    private void LoseSlotAnswers()
    {
        foreach (var (_, asker, answer) in _slotAnswers) asker.Post(answer with { Verdict = SlotVerdict.OutcomeUnknown, Slot = null, Leader = null });
        _slotAnswers.Clear();
    }
}
