using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Followers;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Reads;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Resharding;
using Cluster.Shards.Slots;
using Cluster.Shards.Topology;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Shards.Upkeep;
using Cluster.Shards.Upkeep.Eviction;
using Cluster.Shards.Upkeep.Expiry;
using Cluster.Shards.Upkeep.Time;
using Cluster.Storage.Snapshots;

namespace Cluster.Shards.Host;

/// <summary>
/// One running replica of a shard. <see cref="Handle"/> is its only entrance, and each message is one turn:
/// <code>
/// 1. announce   report earlier appends to the core, so that it decides on the whole log
/// 2. unpark     if the message is work for the core
/// 3. route      the part that owns the message handles it; it may append and give inputs to the core
/// 4. announce   one notice to the core and one flush for everything that the turn appended
/// 5. settle     execute the core's effects, publish the state, release replies
/// </code>
/// </summary>
internal sealed class ShardReplica
{
    private readonly LocalShard _local;
    private readonly ShardProxy _proxy;
    private readonly MetaRequests? _meta;
    private readonly ReplicaContext _context;
    private readonly Leadership _leadership;
    private readonly ReplicaParts _parts;
    private readonly LogFollower _follower;
    private readonly ShardExecution _execution;
    private readonly EffectExecutor _effects;

    /// <summary>The replica may have lost acknowledged records (weak fsync, reboot) and waits for a new incarnation.</summary>
    private bool _inDoubt;

    private bool _endBurstPosted;
    private Reopening? _leaving;

    public ShardReplica(
        ShardServices services, LocalShard local, ShardProxy proxy, MetaRequests? meta, IShardMailbox mailbox, IShardLogger logger)
    {
        (_local, _proxy, _meta) = (local, proxy, meta);
        ShardClock.Restore(local.Store, services.Hybrid, services.Clocks);
        Core = ReplicaParts.StartCore(services, local, new MonotonicClock(services.Time).Now);
        _context = new ReplicaContext(local.Shard, services, local.Store, Core, mailbox, logger);
        _leadership = _context.Leadership;
        _parts = new ReplicaParts(_context, services, local, proxy, meta, now => _effects!.Announce(now), now => _effects!.ExecuteAll(now));
        (_follower, _execution) = (_parts.Follower, _parts.Execution);
        _effects = new EffectExecutor(_context, _parts, local, proxy, meta, services.EffectObserver);
        _inDoubt = local.IsInDoubt && Core.Incarnation < 0;
        // A sole voter goes on with the log that it has. The mark would take its vote at a later start, when the shard has grown.
        if (local.IsInDoubt && Core.Incarnation > 0) local.ClearDoubt(logger);
        _follower.Start(_context.Clock.Now);
        meta?.Attach(local.Store, Core);
        _effects.Settle(_context.Clock.Now);
    }

    public ReplicaCore Core { get; }

    /// <summary>Set when the host must close and reopen this replica after the current turn.</summary>
    public Reopening? Leaving => _leaving ?? _follower.Resync.Installation;

    /// <summary>When the next tick is due, in monotonic µs.</summary>
    public long DueAt
    {
        get
        {
            long due = Core.NextTickAt;
            foreach (var part in _parts.InOrder) due = Math.Min(due, part.DueAt);
            return due;
        }
    }

    private bool IsIdle => !Array.Exists(_parts.InOrder, static part => part.IsBusy);

    /// <summary>Returns false for an unknown message.</summary>
    public bool Handle(object message)
    {
        long now = _context.Clock.Now;
        _context.Store.Directory.Access.AdvanceTo(now);
        switch (message)
        {
            case ShardInbound { Message: ForwardRequest request } forwarded:
                AcceptForward(forwarded.From, request, now);
                return true;
            case JoinOn:
                if (_follower.LargeValues.ContinueJoin(now) is not { } joined) return true;
                Handle(joined);
                _follower.LargeValues.EndJoin();
                return true;
        }

        // A wake-up only extends the burst. A failed log cannot flush it.
        if (message is not (Wake or FlushFailed)) _effects.Announce(now);
        if (Core.Parked) UnparkFor(message, now);
        if (message is not (Wake or EndBurst or ShardInbound or FlushMoved or RoundAnswered)) _parts.Status.KeysMayChange();
        bool handled = Route(message, now);
        _effects.Announce(now);
        _effects.Settle(now);
        _parts.Term?.Evictor.Review(now);
        if (_execution.Appender.IsTurnSpent) PostEndBurst();
        if (message is ShardInbound) _follower.Records.EndAnswer(now);
        else if (message is ShardTick && _parts.Parking.LeaderMayPark(now) && IsIdle) Park(now);
        return handled;
    }

    /// <summary>Replies to everything that waits, or leaves it with the proxy for the next replica. No call may follow.</summary>
    public void Close()
    {
        long now = _context.Clock.Now;
        foreach (var part in _parts.InOrder.Reverse()) part.Stop(now);
        var interrupted = _parts.Term?.Scheduler.TakeInterrupted() ?? _parts.Reads.Interrupted;
        _effects.EndLeadership(LeadershipLoss.None, now);
        if (interrupted is not null) WaitingBatches.Fail(interrupted, _context.Shard, _leadership.Term, ShardErrors.Failed);
        foreach (var part in _parts.InOrder.Reverse()) part.Close();
    }

    /// <summary>All forwarded batches in the mailbox share one turn, which <see cref="EndBurst"/> completes.</summary>
    private void AcceptForward(Guid from, ForwardRequest request, long now)
    {
        _parts.Parking.Unpark(now);
        if (_parts.Intake.TryAccept(from, request, _parts.Transfer.IsAnnounced, now)) PostEndBurst();
    }

    private void PostEndBurst()
    {
        if (!_endBurstPosted) _context.Mailbox.Post(EndBurst.Instance);
        _endBurstPosted = true;
    }

    private void UnparkFor(object message, long now)
    {
        bool isWork = message is ShardInbound { Message: not ReplicaStatusMessage } or PeerUp or PeerBroken { Closed: true } or ShardDoubted
            or SnapshotReady or SnapshotFetched or Resign
            or ShardRequest { Message: ProposeTopology or ConfirmMetaLeadership or InvalidateSlot };
        if (isWork) _parts.Parking.Unpark(now, byLeader: message is ShardInbound { Message: PullAnswerMessage or LeaderNotice });
    }

    private bool Route(object message, long now)
    {
        switch (message)
        {
            case Wake:
                _parts.Intake.Drain(now);
                break;
            case ShardInbound inbound:
                Receive(inbound.From, inbound.Message, now);
                break;
            case FlushMoved:
                var flushed = _local.TakeFlushed();
                Core.FlushedThrough(flushed, now);
                _execution.Waiting.FlushedThrough(flushed);
                break;
            case RoundAnswered round:
                Core.RoundAnswered(round.Term, round.Ticket);
                break;
            case EndBurst:
                _endBurstPosted = false;
                bool wasSpent = _execution.Appender.IsTurnSpent;
                _execution.BeginTurn();
                if (wasSpent) _parts.Intake.Drain(now);
                break;
            case Evictor evictor:
                if (evictor == _parts.Term?.Evictor) evictor.Run();
                break;
            case ShardTick:
                Tick(now);
                break;
            case HeldUp pause:
                if (_leadership.IsLeading && pause.Micros >= _context.ElectionTimeoutMicros / 3) Core.HeldUp(now);
                break;
            case ShardRequest request:
                return Serve(request.Message, request.ReplyTo, now);
            default:
                return RouteDiskResult(message, now) || RouteNodeEvent(message, now);
        }

        return true;
    }

    private void Receive(Guid from, IShardMessage message, long now)
    {
        if (_leadership.IsLeading) _parts.Membership.NotifyIfRemoved(from, message);
        switch (message)
        {
            case Pull pull:
                Core.Receive(from, pull, now);
                NoteProgress(from, pull.Applied, pull.Durable, now);
                break;
            case PullAnswerMessage answer:
                _follower.Receive(from, answer, now);
                return; // It owns the message now.
            case Ack ack:
                Core.Receive(from, ack, now);
                NoteProgress(from, ack.Applied, ack.Durable, now);
                break;
            case ForwardReply reply:
                _parts.Intake.Receive(from, reply, now);
                break;
            case VoteRequest vote:
                _proxy.Sender.TransferBegan(vote.TransferFrom.Value);
                Core.Receive(from, vote, now);
                break;
            case VoteReply vote:
                Core.Receive(from, vote, now);
                break;
            case LeaderNotice notice:
                Core.Receive(from, notice, now);
                break;
            case TimeoutNow order:
                _proxy.Sender.TransferBegan(order.Term.Value);
                Core.Receive(from, order, now);
                break;
            case RollCallMessage roll:
                _parts.RollCall.Receive(from, roll, now);
                break;
            case NotAMemberMessage removed:
                _leaving ??= _parts.Membership.VacateIfCurrent(removed);
                break;
            case ReplicaStatusMessage status:
                _parts.Registry.Receive(from, status, now);
                _parts.Membership.RemindOfLeader(from, status, now);
                _parts.Placement.PublishRoom();
                // No tick would show it. Silence while parked means nothing, so the view keeps its time.
                if (Core.Parked) _parts.Registry.PublishLocally(_context.Cell, Core, _parts.Registry.PublishedAt);
                break;
            case ArgumentsAhead ahead:
                _follower.LargeValues.Receive(from, ahead, now);
                break;
            case ArgumentsHeld held:
                _parts.Intake.Receive(from, held, now);
                break;
            case ReleaseWanted release:
                _parts.TimeRecords.IsWanted |= _leadership.CanAppend && _parts.Slots.Hasten(release.Through, now);
                break;
            case RecordWanted:
                _parts.TimeRecords.IsWanted = _leadership.CanAppend;
                break;
            case SnapshotRequest request:
                _parts.Snapshots.Receive(from, request, now);
                break;
            case SnapshotAnswer answer:
                _follower.Resync.Receive(from, answer, now);
                return; // It owns the message now.
        }

        message.Release();
    }

    private void NoteProgress(Guid member, Lsn applied, Lsn durable, long now)
    {
        _parts.Registry.Progress(member, applied.Value, durable.Value, now);
        _parts.Snapshots.Acknowledged(member, durable, now);
    }

    private bool Serve(object request, IShardMailbox replyTo, long now)
    {
        if (request is SlotRequest slot) _parts.Slots.Serve(slot, replyTo, now);
        else if (request is ReadRecords read) _parts.Readers.Read(read, replyTo, now);
        else if (request is BeginCopy copy) copy.Answer(_context.Store.IsTruncating ? null : new ShardCopy(_context, _local.Options));
        else if (request is TransferBeforeLeaving) _parts.Transfer.BeforeLeaving(replyTo, now);
        else if (request is OfferLeadership offer) _parts.Placement.Offer(offer.Nodes, now);
        else if (request is ProposeTopology proposal && _meta is not null) _meta.Propose(proposal, replyTo, now);
        else if (request is ConfirmMetaLeadership question && _meta is not null) _meta.Confirm(question, replyTo, now);
        else return false;
        return true;
    }

    private bool RouteDiskResult(object message, long now)
    {
        switch (message)
        {
            case BatchRead read:
                _execution.ColdReads.Done(read);
                break;
            case ValueFetch fetch:
                if (!_parts.Intake.HeldReads.TryFinish(fetch)) _execution.ValuesFetched(fetch);
                break;
            case LogRead read:
                RecordSender.ReadDone(_parts.Term?.Sender, _context, read, now);
                break;
            case DamageChanged:
                _context.RepairWaits.Resume();
                break;
            case StoreWork:
                _parts.Retention.ReclaimMemory();
                break;
            case ExpiryRead read:
                _parts.Term?.Expiry.ReadDone(read);
                _parts.Term?.Evictor.ReadDone(read);
                break;
            case MoveRead read:
                _parts.Moves.ReadDone(read, now);
                break;
            case MarkerRead read:
                _parts.Term?.Pages.ReadDone(read, now);
                break;
            case HeadSearch search:
                _parts.Term?.Orphans.SearchDone(search, now);
                break;
            case LongCommand command:
                _parts.Term?.Scheduler.LongCommandDone(command);
                break;
            case FutureExpiryScan scan:
                _parts.Term?.Repair.ScanDone(scan, now);
                break;
            case StateSaved saved:
                if (saved.Error is null) StatePersisted(saved.State, now);
                else Fail(saved.Error, "saving term and vote has failed", now);
                break;
            case TruncationFinished cut:
                if (cut.Error is null) Core.TruncationDone(_context.Store.LastLsn, now);
                else Fail(cut.Error, "truncating the log has failed", now);
                break;
            case FlushFailed failed:
                Fail(failed.Cause, $"writing the log has failed at LSN {_context.Store.FlushedLsn.Value}", now);
                break;
            case FlushStalled { Cause: { } cause }:
                _context.Logger.Warning("writing is paused: {Cause}. Writes are rejected until it resumes automatically", cause.Message);
                break;
            case FlushStalled:
                _context.Logger.Info("writing has resumed");
                break;
            case DivergenceMarked marked:
                _follower.Divergence.Marked(marked.Error);
                break;
            case SnapshotReady ready:
                _parts.Snapshots.Ready(ready, now);
                break;
            case SnapshotFailed failed:
                _parts.Snapshots.Failed(failed);
                break;
            case SnapshotFetched fetched:
                _follower.Resync.Fetched(fetched, now);
                break;
            case SnapshotBroken broken:
                _follower.Resync.Broken(broken, now);
                break;
            default:
                return false;
        }

        return true;
    }

    private bool RouteNodeEvent(object message, long now)
    {
        switch (message)
        {
            case PeerUp up:
                Core.LinkedWith(up.Node, up.ProcessId);
                Core.LinkRestored(up.Node, now);
                _parts.Reads.Direct.Rounds?.AskAll(now);
                _parts.Registry.ResendStatus();
                if (_follower.Resync.LinkRestored(up.Node, now)) _parts.Status.Broadcast(now);
                _proxy.Sender.LinkRestored(up.Node);
                break;
            case PeerBroken broken:
                _proxy.Sender.LinkBroken(broken.Node);
                _parts.Reads.Direct.Rounds?.AskAll(now);
                // A closed connection most likely means that the peer's process has ended.
                if (broken.Closed) Core.LinkBroken(broken.Node, now);
                break;
            case ShardVouched heartbeat:
                if (!_follower.Resync.IsFetching && _parts.Parking.TryAcceptHeartbeat(heartbeat)) Park(now);
                break;
            case ShardDoubted:
                break; // Unparking is all that it asks for.
            case ShardPlacement placement:
                _parts.RollCall.Nodes = placement.Roster;
                if (placement.Roster is { } roster) _context.NameOf = roster.NameOf;
                _execution.Policies.Changed(placement);
                _parts.Placement.Changed(placement, now);
                break;
            case SnapshotWanted wanted:
                // Only a leader's log is safe from truncation while the archiver reads the snapshot.
                if (!_leadership.IsActive) break;
                wanted.Answer(_context.Store.BeginSnapshot(new SnapshotOptions { PinBytesMax = _local.Options.WalKeepBytes }));
                _parts.TimeRecords.SnapshotBegun();
                break;
            case TimeProofWanted proof:
                _parts.TimeRecords.Hurry(proof.Through, now);
                break;
            case LastRecordWanted:
                if (_leadership.IsLeading) _parts.TimeRecords.IsWanted = true;
                else if (Core.Leader is { } leader && leader != _context.Self) _context.Send(leader, new RecordWanted());
                break;
            case NodeLeaves:
                _parts.Placement.NodeLeaves(now);
                _parts.Status.NodeLeaves(now);
                _leadership.IsNodeLeaving = true;
                break;
            case Resign:
                Core.Resign(now);
                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>Stages that append alternate with stages that call the core. Each stage that appends ends with an announcement.</summary>
    private void Tick(long now)
    {
        Core.FlushLag(_context.Store.Log.UnflushedBytes, now);
        _parts.Clock.ObserveSessions();
        _parts.Term?.Clock.Run(now);
        _effects.Announce(now);

        if (_parts.Clock.Judge(Core, now) is { } isWrong) _parts.Status.ClockJudged(isWrong, now);
        Core.Tick(now);

        foreach (var part in _parts.InOrder) part.Advance(now);
        _effects.Announce(now);

        foreach (var part in _parts.InOrder)
        {
            part.Tick(now);
            _effects.AnnounceHousekeeping(now);
        }
    }

    /// <summary>No tick runs while the replica is parked, so the work of the next ticks is done first.</summary>
    private void Park(long now)
    {
        _follower.Resync.Parks();
        _parts.Retention.Release(now);
        _parts.Slots.Publish();
        _parts.Status.Broadcast(now, final: true);
        if (!_parts.Parking.TryPark(now)) return;
        _parts.Term?.Sender.DropParts();
        _follower.LargeValues.DropIdle(now);
    }

    private void StatePersisted(in ReplicaState state, long now)
    {
        if (_inDoubt && state.Incarnation > 0)
        {
            _inDoubt = false;
            _local.ClearDoubt(_context.Logger);
        }

        Core.StatePersisted(state, now);
    }

    private void Fail(Exception cause, string what, long now)
    {
        _context.Logger.Error(cause, "{Cause}; this replica stops and will be reopened", what);
        _leadership.Fence();
        _leaving ??= Reopening.After(cause);
        _parts.Parking.Unpark(now);
        Core.StorageFailed(now);
    }
}
