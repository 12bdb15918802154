using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Cluster.Archive.Upload;
using Cluster.Shards.Batches;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Slots;
using Cluster.Shards.Sources;
using Cluster.Shards.Wire;
using Cluster.Storage.Errors;
using Cluster.Storage.Slots;
using Cluster.Storage.Store;

namespace Cluster.Shards.Retention;

/// <summary>Serves slot requests and the slot manager's orders, and appends what the <see cref="SlotKeeper"/> decides.</summary>
/// <remarks>
/// Invariant: a creation, a drop or a recorded advance succeeds only when its record is committed in the term that appended it.
/// If that leadership ends first, the outcome is reported as unknown. Repeating the request is safe.
/// </remarks>
internal sealed class ReplicaSlots(
    ReplicaContext context, SlotPolicies policies, long keepBytes, WaitingBatches waiting, ReplicaParking parking) : ReplicaPart
{
    private const long IntervalMicros = 1_000_000;
    private const long PassOnMicros = 100_000;

    private readonly ShardStore _store = context.Store;
    private readonly Leadership _leadership = context.Leadership;
    private readonly StoreSlotLog _log = new(context.Store);
    private readonly SlotKeeper _keeper = new();
    private readonly List<SlotOperation> _operations = [];
    private readonly Queue<(Lsn Lsn, IShardMailbox ReplyTo, SlotAnswer Answer)> _replies = new();
    private readonly Dictionary<string, long> _passedOnAt = [];
    private long _tickedAt;
    private ReplicationSlotTable? _published;

    public override bool IsBusy => _replies.Count > 0 || _keeper.HasUnrecorded;

    private ReplicationSlotHistory Table => _store.ReplicationSlots;

    /// <summary>A request from an actor on this node.</summary>
    public void Serve(SlotRequest request, IShardMailbox replyTo, long now)
    {
        if (request is ListSlots)
        {
            Publish();
            replyTo.Post(new SlotList(context.Shard, _leadership.IsLeading, context.Cell.Slots.Slots, request.Tag));
            return;
        }

        try
        {
            var (verdict, slot, lsn) = Change(request, now);
            var answer = new SlotAnswer(context.Shard, verdict, slot, context.Core.Leader, request.Tag);
            if (lsn > _store.CommitLsn) _replies.Enqueue((lsn, replyTo, answer));
            else replyTo.Post(answer);
        }
        catch (StorageFailedException)
        {
            // Nothing was appended, and the failure ends this leadership.
            replyTo.Post(new SlotAnswer(context.Shard, SlotVerdict.NotLeader, null, null, request.Tag));
            throw;
        }
    }

    /// <summary>A command from a client on any node.</summary>
    public void Execute(CommandBatch batch, long now)
    {
        string name = Encoding.UTF8.GetString(batch.Key(0));
        if (!SlotCommand.TryRead(batch.Value(0), out var command))
        {
            batch.Reject(Encoding.UTF8.GetBytes(PeerErrors.UnknownSlotCommand));
            return;
        }

        if ((command.SlotKind.HasElements() || command.Source is not null) && !command.Lsn.IsNone)
        {
            batch.Reject("ERR a slot of elements or edits starts from a copy: to begin at an LSN, give it the kind consumer"u8);
            return;
        }

        var (verdict, slot, lsn) = Change(command.Kind switch
        {
            SlotCommandKind.Create => new CreateSlot(name, command.SlotKind, command.Lsn, command.Limits, Source: command.Source),
            SlotCommandKind.Drop => new DropSlot(name),
            _ => new AdvanceSlot(name, command.Lsn, Record: command.Kind == SlotCommandKind.AdvanceNow),
        }, now);
        // No slot has the name of a page log. That verdict shows that this shard leads and serves.
        if (verdict == SlotVerdict.NoSuchSlot && command.Kind == SlotCommandKind.Demand)
        {
            batch.Replies.SetBulk(0, ReplyOf(Lsn.None, SlotSource.WantedBy(Table.Newest, name)?.Text));
            waiting.Add(batch, ReplyDependency.Look(lsn));
            return;
        }

        if (verdict == SlotVerdict.Done && command.Kind == SlotCommandKind.Mark && FeedSlots.HasSeal(_store)) verdict = SlotVerdict.Moving;
        if (verdict == SlotVerdict.Done && command.Kind == SlotCommandKind.Position) verdict = VerdictOnPosition(slot!);
        if (verdict != SlotVerdict.Done)
        {
            batch.Reject(Encoding.UTF8.GetBytes(SlotErrors.Describe(verdict, name, context.Shard, slot)));
            return;
        }

        if (FeedRefusal(command, slot) is { } refusal)
        {
            batch.Reject(Encoding.UTF8.GetBytes(refusal));
            return;
        }

        if (command.Kind == SlotCommandKind.Mark)
        {
            parking.Unpark(now);
            lsn = _store.AppendTime(_leadership.Term, context.Stamp());
        }

        var answer = command.Kind switch { SlotCommandKind.Origin => slot!.Created, SlotCommandKind.Mark => lsn, _ => slot?.Restart };
        if (answer is null) batch.Replies.SetOk(0);
        else batch.Replies.SetBulk(0, ReplyOf(answer.Value, IsOfFeed(command) ? slot!.Source : null));
        bool hasAppended = lsn > _store.CommitLsn;
        if (hasAppended) batch.Arguments[0].AppendedLsn = lsn.Value;
        waiting.Add(batch, hasAppended ? ReplyDependency.BlindWrite(lsn, WritePolicy.Quorum) : ReplyDependency.Look(lsn));
    }

    /// <summary>Once per second a leader records progress, and every replica reports its slots.</summary>
    public override void Tick(long now)
    {
        if (now - _tickedAt < IntervalMicros || context.Core.Parked) return;
        _tickedAt = now;
        if (_leadership.CanAppend && _store.Log.Failure is null) Decide(now);
        Publish();
    }

    /// <summary>Publishes first, so that a caller with a reply finds its change.</summary>
    public void CommitAdvanced()
    {
        if (_published != Table.Committed) Publish();
        while (_replies.TryPeek(out var reply) && reply.Lsn <= _store.CommitLsn) _replies.Dequeue().ReplyTo.Post(reply.Answer);
    }

    /// <summary>A leader includes progress that it has not recorded yet.</summary>
    public void Publish()
    {
        _published = Table.Committed;
        var (ofNode, policy) = (policies.Current, policies.For(keepBytes));
        var standings = new List<SlotStatus>();
        foreach (var slot in _published.Slots)
        {
            standings.Add(_leadership.IsLeading
                ? Measure(slot, policy, context.Clock.Now)
                : SlotStatus.Of(slot, _log, policy, context.Stamp()));
        }

        context.Cell.Slots = new SlotReport(_leadership.IsLeading, standings) { Term = _leadership.Term, Policy = ofNode };
    }

    /// <summary>
    /// Helps the slots past that LSN, although this replica's segments end elsewhere. The archive's slot moves only by whole segments.
    /// Returns true if a record must follow, to seal one.
    /// </summary>
    public bool Hasten(Lsn through, long now)
    {
        _keeper.Awaited = Lsn.Max(_keeper.Awaited, through);
        parking.Unpark(now);
        if (_store.Log.SealedThrough >= through || through > _store.CommitLsn) return false;
        _store.Log.EndSegment();
        return true;
    }

    public override void BeginLeading(Term term, long now) => _keeper.BeginLeading(now);

    public override void EndLeadership()
    {
        while (_replies.TryDequeue(out var reply))
            reply.ReplyTo.Post(reply.Answer with { Verdict = SlotVerdict.OutcomeUnknown, Slot = null, Leader = null });
    }

    private static bool IsOfFeed(SlotCommand command) => command.Kind is SlotCommandKind.Origin or SlotCommandKind.Mark;

    private static byte[] ReplyOf(Lsn lsn, string? source) =>
        Encoding.UTF8.GetBytes(lsn.Value.ToString(CultureInfo.InvariantCulture) + (string.IsNullOrEmpty(source) ? "" : $" {source}"));

    /// <summary>The archive's slot is not handed over by a move, and reaches into a child's copy. So it has no feed.</summary>
    private static string? FeedRefusal(SlotCommand command, ReplicationSlot? slot)
    {
        if (!IsOfFeed(command) || slot!.Kind.HasElements() || slot.Kind == ReplicationSlotKind.Source) return null;
        if (!FeedSlots.Is(slot)) return "ERR the archive's slot has no feed";
        return command == command.ForAnyKind ? null : SlotErrors.WithoutElements(slot.Name);
    }

    /// <summary>No position of a feed lies at or after a seal. A new leader learns where that is only after it has read it.</summary>
    private SlotVerdict VerdictOnPosition(ReplicationSlot slot)
    {
        if (!FeedSlots.HasSeal(_store)) return SlotVerdict.Done;
        if (!FeedSlots.IsSealed(_store) || context.Cell.SealedAt == 0) return SlotVerdict.Moving;
        return slot.Restart.Value > context.Cell.SealedAt ? SlotVerdict.Sealed : SlotVerdict.Done;
    }

    private Outcome Change(SlotRequest request, long now) => request switch
    {
        _ when !_leadership.CanAppend => new(SlotVerdict.NotLeader),
        _ when FeedSlots.Refusal(_store, context.IsChild, request) is { } refusal => new(refusal),
        CreateSlot create => Create(create),
        AdvanceSlot advance => Advance(advance, now),
        DropSlot drop => Drop(drop),
        InvalidateSlot order => Invalidate(order, now),
        _ => throw new InvariantViolatedException($"slot request {request.GetType().Name} has no handler"),
    };

    private Outcome Create(CreateSlot request)
    {
        if (!ReplicationSlotName.IsExternal(request.Name) || request.Kind == ReplicationSlotKind.Replica)
            return new(SlotVerdict.InvalidName);
        if (Table.Newest.Find(request.Name) is { } existing)
        {
            if (existing.Kind != request.Kind || existing.Limits != request.Limits || existing.Source != (request.Source ?? ""))
                return new(SlotVerdict.NameTaken, existing);
            if (!existing.IsValid) return new(SlotVerdict.Invalidated, existing);
            if (RefusesStart(request, _keeper.Newest(existing).Restart)) return new(SlotVerdict.StartUnavailable);
            // Nothing changes, but the record proves leadership. A deposed leader could otherwise confirm a dropped slot.
            return RecordProgress(existing);
        }

        if (Table.Newest.Slots.Count(static slot => slot.Kind != ReplicationSlotKind.Replica) >= FeedSlots.ExternalMax)
            return new(SlotVerdict.TooManySlots);
        var restart = FeedSlots.RestartOf(_store, context.IsChild, request);
        if (RefusesStart(request, Lsn.Max(restart, Table.Newest.FloorAt(_store.LastLsn.Next)))) return new(SlotVerdict.StartUnavailable);
        var lsn = Append([SlotOperation.Create(request.Name, request.Kind, restart, request.Limits, request.Source)]);
        var slot = Table.Newest.Find(request.Name)!;
        context.Logger.Info("replication slot {Slot} created at LSN {Lsn}; it holds the log from LSN {RestartLsn}",
            request.Name, lsn.Value, slot.Restart.Value);
        return new(SlotVerdict.Done, slot, lsn);
    }

    /// <summary>The archive asks for the first record and means the oldest one. It finds its gaps itself.</summary>
    private static bool RefusesStart(CreateSlot request, Lsn start) =>
        request.Name != ArchiveSource.SlotName && !request.Restart.IsNone && start > request.Restart;

    private Outcome Advance(AdvanceSlot request, long now)
    {
        // A new leader may not know yet that a creation is committed. The archiver answers a missing slot by creating it.
        var slot = Table.Committed.Find(request.Name);
        if (Table.Newest.Find(request.Name) is { } pending && FeedSlots.Is(pending) && pending.Created != slot?.Created)
            return new(SlotVerdict.NotLeader);
        if (slot is null || (!request.Created.IsNone && slot.Created != request.Created)) return new(SlotVerdict.NoSuchSlot);
        if (slot.Kind == ReplicationSlotKind.Replica) return new(SlotVerdict.OfReplica, slot);
        if (!slot.IsValid) return new(SlotVerdict.Invalidated, slot);
        // No failover may bring back a parent's changes once its consumer has gone on to the children.
        bool isFinal = FeedSlots.Is(slot) && FeedSlots.HasSeal(_store);
        _keeper.Confirmed(slot, request.Through, isFinal ? _store.LastLsn : _store.CommitLsn, context.Stamp());
        var newest = _keeper.Newest(slot);
        if (FeedSlots.Is(slot) && FeedSlots.IsSealed(_store)) PassOnSignOfLife(slot.Name, now);
        if ((request.Record || isFinal) && newest.Restart > slot.Restart) return RecordProgress(slot);
        // A parked leader would never record the progress.
        if (newest.Restart > slot.Restart && !_store.IsQuiet(slot.Restart, newest.Restart - 1)) parking.Unpark(now);
        return new(SlotVerdict.Done, newest);
    }

    /// <summary>Sealed children pass it on too. Without the interval it would take every path, of which each move adds more.</summary>
    private void PassOnSignOfLife(string name, long now)
    {
        if (_passedOnAt.TryGetValue(name, out long last) && now - last < PassOnMicros) return;
        _passedOnAt[name] = now;
        new SlotClient(context.Router).KeepChildrenActive(context.Shard, name);
    }

    private Outcome Drop(DropSlot request)
    {
        // The time record proves leadership. A newer leader may have created the slot.
        if (Table.Newest.Find(request.Name) is not { } slot)
            return new(SlotVerdict.Done, null, _store.AppendTime(_leadership.Term, context.Stamp()));
        if (slot.Kind == ReplicationSlotKind.Replica) return new(SlotVerdict.OfReplica, slot);
        var lsn = Append([SlotOperation.Drop(slot)]);
        context.Logger.Info("replication slot {Slot} dropped on request at LSN {Lsn}", request.Name, lsn.Value);
        return new(SlotVerdict.Done, null, lsn);
    }

    /// <summary>An order may be of any age, so the slot is measured again.</summary>
    private Outcome Invalidate(InvalidateSlot order, long now)
    {
        var slot = Table.Newest.Find(order.Seen.Slot.Name);
        if (order.Term != _leadership.Term || slot is null || slot.Created != order.Seen.Slot.Created) return new(SlotVerdict.Outdated);
        NoteMembers(context.Core, now);
        var reason = Measure(slot, policies.For(keepBytes), now).Passed;
        if (reason == SlotInvalidation.None)
        {
            Publish();
            return new(SlotVerdict.Outdated);
        }

        var lsn = Append([SlotOperation.Invalidate(slot, reason)]);
        context.Logger.Info("replication slot {Slot} gives up its log at LSN {Lsn}: {Cause}",
            slot.Name, lsn.Value, SlotAlarm.Reason(reason));
        return new(SlotVerdict.Done, Table.Newest.Find(slot.Name), lsn);
    }

    /// <summary>A feed that has passed the seal has nothing left to lose, so no limit applies to it.</summary>
    private SlotStatus Measure(ReplicationSlot slot, SlotPolicy policy, long now)
    {
        if (!FeedSlots.Is(slot) || slot.Restart.Value <= context.Cell.SealedAt || !FeedSlots.IsSealed(_store))
            return _keeper.Measure(slot, _log, policy, now);
        var unlimited = slot with { Limits = new(SlotStatus.NoLimit, SlotStatus.NoLimit, SlotStatus.NoLimit) };
        return _keeper.Measure(unlimited, _log, policy, now) with { Slot = _keeper.Newest(slot) };
    }

    private Outcome RecordProgress(ReplicationSlot slot)
    {
        var newest = _keeper.Newest(slot);
        return new(SlotVerdict.Done, newest, Append([SlotOperation.Advance(slot, newest.Restart, newest.Confirmed, newest.LastSeen)]));
    }

    private Lsn Append(ReadOnlySpan<SlotOperation> operations) => _store.AppendSlots(_leadership.Term, context.Stamp(), operations);

    private void Decide(long now)
    {
        NoteMembers(context.Core, now);
        // An uncommitted configuration may be truncated, so it creates and drops no slots.
        var members = context.Core.Configuration.Lsn <= _store.CommitLsn ? context.Core.Configuration : null;
        _keeper.Decide(Table.Newest, members, _log, policies.For(keepBytes), now, _operations);
        if (_operations.Count > 0) Append(CollectionsMarshal.AsSpan(_operations));
        _operations.Clear();
    }

    private void NoteMembers(ReplicaCore core, long now)
    {
        long time = context.Stamp();
        if (core.Configuration.TryFind(context.Self, out var self))
            _keeper.ReplicaAt(self, new SlotProgress(_store.LastLsn, _store.FlushedLsn, _store.CommitLsn), time);
        for (int i = 0; i < core.MemberCount; i++)
        {
            // Nothing is known about a member that has not replied in this term.
            if (core.MemberAt(i) is not { EchoedAt: > 0 } member) continue;
            var progress = new SlotProgress(Lsn.Max(member.Durable, member.Appended), member.Durable, member.Applied);
            _keeper.ReplicaAt(member.Member, progress, time - (now - member.EchoedAt));
        }
    }

    /// <summary><paramref name="Lsn"/> is the record that must commit before the reply, if any.</summary>
    private readonly record struct Outcome(SlotVerdict Verdict, ReplicationSlot? Slot = null, Lsn Lsn = default);
}
