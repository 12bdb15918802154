using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Clocks;
using Cluster.Shards.Execution;
using Cluster.Shards.Followers;
using Cluster.Shards.Followers.Repair;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Reads;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Retention;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Storage.Errors;

namespace Cluster.Shards.Host;

/// <summary>
/// One shard on one node. It opens the store, runs a <see cref="ShardReplica"/> on it, and forwards commands while no replica runs.
/// <code>
/// phase       the store is                  next phase
/// Vacant      not on this node              Opening, when a leader addresses this node as a member
/// Opening     being opened                  Attaching; Vacant after a removal; Reopening, Lost or Fenced after an error
/// Attaching   open                          Running, when the operations of an earlier host have ended
/// Running     used by the replica           Reopening after a storage failure, a snapshot or a removal; Fenced after a bug
/// Reopening   waiting to be closed          Opening, after a back-off and when no operation is in progress
/// Lost        missing or damaged            Reopening after a repair, or else when a leader on another node is heard
/// Fenced      in an unknown state           Opening or Vacant, after the same back-off
/// </code>
/// The caller makes one call at a time. Nothing here blocks: the results of disk work come back through the mailbox.
/// </summary>
internal sealed class ShardHost
{
    private const long ReopenMicrosMin = 1_000_000;
    private const long ReopenMicrosMax = 30_000_000;
    private const long ReportLossMicros = 1_000_000;

    /// <summary>A replica that has run for this long resets the back-off.</summary>
    private const long HealthyMicros = 120_000_000;

    /// <summary>A read error that has ended this many openings in a row counts as damage, even if no extent shows it.</summary>
    private const int FailedOpeningsMax = 5;

    private readonly ShardServices _services;
    private readonly LocalShard _local;
    private readonly CoalescingMailbox _mailbox;
    private readonly IShardLogger _logger;
    private readonly ShardProxy _proxy;
    private readonly ShardCell _cell;
    private readonly MonotonicClock _clock;
    private readonly Action _wake;

    private Phase _phase;
    private ShardTicker.Entry? _ticks;
    private ShardReplica? _replica;
    private ReplicaRepair? _repair;
    private ShardPlacement _placement;
    private Reopening? _reopening;
    private Exception? _loss;
    private long _nextAttemptAt;
    private long _reopenDelay = ReopenMicrosMin;
    private long _startedAt;
    private long _lostAt;
    private int _failedOpenings;
    private bool _gaveUp;

    public ShardHost(ShardServices services, LocalShard local, IShardMailbox mailbox, IShardLogger logger)
    {
        (_services, _local, _mailbox, _logger) = (services, local, new CoalescingMailbox(mailbox), logger);
        _proxy = new ShardProxy(services, local, _mailbox);
        _proxy.Sender.SetReplicas([.. local.Initial.Voters.Select(voter => voter.Node)]);
        _proxy.Sender.RunningCore = () => Core;
        _proxy.Sender.IsWithdrawn = () => services.Directory.IsWithdrawn;
        _cell = services.Directory[local.Shard];
        _cell.Damage = local.Damage;
        _clock = new MonotonicClock(services.Time);
        _placement = new ShardPlacement([], services.Regions);
        _wake = CommandsQueued;
        Meta = local.Shard == ShardId.Meta ? new MetaRequests(services.Hybrid, services.Settings) : null;
    }

    private enum Phase { Vacant, Opening, Attaching, Running, Reopening, Lost, Fenced }

    /// <summary>Null for a data shard.</summary>
    public MetaRequests? Meta { get; }

    /// <summary>Null while no replica runs.</summary>
    public ReplicaCore? Core => _replica?.Core;

    /// <summary>The exception that fenced this host, until it reopens the store.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>When the next tick is due, in monotonic µs. 0 asks for a tick at every interval.</summary>
    public long DueAt { get => _ticks!.DueAt; private set => _ticks!.DueAt = value; }

    /// <summary>A lasting read error leaves a leader some time to replace the replica. Without one, the openings go on.</summary>
    private bool DeservesRetry => _repair!.FindsNoCause && (_failedOpenings < FailedOpeningsMax || _clock.Now - _lostAt > ReopenMicrosMax);

    public void Start()
    {
        _cell.HasLocalReplica = !_local.IsVacant;
        _cell.State = ShardState.Recovering;
        _proxy.Blocked.Inherit();
        _services.QueueOf(_local.Shard)?.Attach(_wake);
        _ticks = _services.Ticker.Add(() => _mailbox.Post(ShardTick.Instance));
        if (!_local.IsVacant) AwaitOpening(_local.OpenAsync());
    }

    /// <summary>Resigns and replies to everything that waits. The store stays open for the next host.</summary>
    public void Stop()
    {
        _services.QueueOf(_local.Shard)?.Detach(_wake);
        if (_ticks is not null) _services.Ticker.Remove(_ticks);
        if (_replica is not null) Attempt(() => _replica.Handle(new Resign()));
        CloseReplica();
        _proxy.RejectAll();
        if (_services.QueueOf(_local.Shard) is { IsGone: true } queue) queue.RefuseIfAbandoned();
        _cell.State = ShardState.Stopping;
        _cell.HasLocalReplica = false;
    }

    /// <summary>A tick that does not come from the <see cref="ShardTicker"/>.</summary>
    public void Tick() => Receive(LateTick.Instance);

    /// <summary>Returns false for an unknown message.</summary>
    public bool Receive(object message)
    {
        // After a bug the replica must not continue, and supervision must not restart it on the same state.
        try
        {
            return Dispatch(message);
        }
        catch (StorageFailedException e) when (_replica is not null)
        {
            // An append met the failed log before the log's own notice arrived.
            _logger.Error(e, "storage has failed; this replica stops and will be reopened");
            Reopen(Reopening.After(e));
        }
        catch (Exception e)
        {
            Fence(e);
        }

        return true;
    }

    /// <summary>Runs on the thread of a connection.</summary>
    private void CommandsQueued()
    {
        if (_cell.Parked && _cell.Leadership.Leader == _services.NodeId) _services.Parking?.Disturb(_local.Shard);
        _mailbox.Post(Wake.Instance);
    }

    private bool Dispatch(object message)
    {
        switch (message)
        {
            case Wake:
                _mailbox.WakeTaken();
                break;
            case ShardTick when _replica is not null && _ticks!.IsLate(_clock.Now):
                // After a pause, the messages that arrived meanwhile must be handled before any peer is timed out.
                _mailbox.Post(LateTick.Instance);
                message = new HeldUp(_ticks.LatenessAt(_clock.Now));
                break;
            case ShardTick or LateTick:
                _ticks!.Taken();
                message = ShardTick.Instance;
                break;
            case ShardPlacement placement:
                _placement = placement;
                if (!placement.Nodes.IsEmpty) _proxy.Sender.SetReplicas([.. placement.Nodes]);
                break;
            case RepairWork.Step step:
                step.Finish();
                break;
            case ShardLedElsewhere when _replica is not null:
                return true;
        }

        _repair?.Observe(message);
        if (message is RepairWork.Step) return true;

        var blocked = _proxy.Blocked;
        bool handled = message is ShardInbound { Message: RepairRequest or RepairReply } || blocked.Receive(message);
        // The link has withdrawn a parked replica's vouches for this message too. Nothing watches its peers until it wakes.
        if (handled && _cell.Parked) _replica?.Handle(ShardDoubted.Instance);
        handled = handled || (_replica?.Handle(message) ?? HandleWithoutReplica(message, _clock.Now));
        blocked.Settle();
        if (_replica?.Leaving is { } reopening) Reopen(reopening);
        else if (_replica is not null) DueAt = _repair!.IsBusy ? 0 : Math.Min(_replica.DueAt, blocked.DueAt);
        else if (_phase == Phase.Vacant) DueAt = Math.Min(_proxy.DueAt, blocked.DueAt);
        return handled;
    }

    private bool HandleWithoutReplica(object message, long now)
    {
        switch (message)
        {
            case Wake:
                _proxy.ForwardQueued();
                break;
            case ShardTick:
                _proxy.Tick(now);
                ContinuePhase(now);
                break;
            case Opened opened when _phase == Phase.Opening && !_local.IsOpening:
                OnOpened(opened.Error);
                break;
            case ShardInbound inbound:
                ReceiveWithoutReplica(inbound.From, inbound.Message, now);
                inbound.Message.Release();
                break;
            case PeerUp up:
                _proxy.Sender.LinkRestored(up.Node);
                break;
            case ShardLedElsewhere led:
                _proxy.LeaderIs(led.Leader, led.Term, now);
                break;
            case ShardRequest request:
                Reject(request.Message, request.ReplyTo);
                break;
            case LogRead read:
                read.Slice?.Dispose();
                break;
            case SnapshotReady ready:
                ready.Lease?.Dispose();
                break;
            default:
                return message is IShardEvent or PeerBroken or NodeLeaves or ShardPlacement;
        }

        return true;
    }

    /// <summary>Only the shard's leader creates and removes replicas, so a late or missing topology never deletes data.</summary>
    private void ReceiveWithoutReplica(Guid from, IShardMessage message, long now)
    {
        switch (message)
        {
            case ForwardReply reply:
                _proxy.Receive(from, reply, now);
                break;
            case ForwardRequest request:
                _proxy.Reject(from, request, hasFailed: _phase == Phase.Fenced);
                break;
            case LeaderNotice { Resigned: false } when _phase == Phase.Vacant:
                _logger.Info("creating a replica on this node, as requested by leader {Node}", from);
                _cell.HasLocalReplica = true;
                AwaitOpening(_local.FillAsync());
                break;
            case RollCallMessage { Kind: RollCallKind.Call } call when _phase is Phase.Vacant or Phase.Lost:
                AnswerRollCall(from, call);
                break;
            case LeaderNotice { Resigned: false } or RollCallMessage { Kind: RollCallKind.GiveUp }
                when _phase == Phase.Lost && _repair!.MayGiveUp(from, now) && !DeservesRetry:
                _gaveUp = true;
                _logger.Error(_loss, "its data is lost or damaged: this replica comes back empty and under a new incarnation, "
                    + "with a copy from the shard's leader");
                Reopen(new Reopening.GiveUp(_logger));
                break;
            case NotAMemberMessage removed when _phase == Phase.Lost && Math.Abs(_local.LoadState().Incarnation) <= removed.LastIncarnation:
                _logger.Info("the configuration at LSN {ConfigurationLsn} removed this replica; deleting its remaining data",
                    removed.ConfigurationLsn);
                Reopen(new Reopening.Vacate(_logger));
                break;
        }
    }

    private void AnswerRollCall(Guid caller, RollCallMessage call)
    {
        if (_placement.Roster is not { } cluster) return;
        var saved = _local.Options.StateFile.Find(_local.Shard).GetValueOrDefault();
        // A replica that has saved that it gives up is vacant, as a restart would find.
        bool hasGivenUp = saved.Incarnation < 0 && _loss is ShardFolderException { Problem: ShardFolderProblem.Missing };
        var holding = _phase != Phase.Lost || hasGivenUp ? Holding.Nothing
            : _placement.Nodes is [var only] && only == _services.NodeId ? Holding.LostOnlyFolder
            : Holding.LostFolder;
        var standing = new Standing(holding, saved.Term, saved.Incarnation);
        _services.Peers.Send(caller, _local.Shard, new RollCallMessage(RollCallKind.Answer, call.Round, standing, [], cluster.All));
    }

    private void Reject(object request, IShardMailbox replyTo)
    {
        if (request is ProposeTopology proposal) replyTo.Post(new TopologyProposed(TopologyProposal.NotLeader, Lsn.None, proposal.Tag));
        else if (request is ConfirmMetaLeadership question) replyTo.Post(new MetaLeadership(Confirmed: false, question.Tag));
        else if (request is TransferBeforeLeaving) replyTo.Post(ReadyToLeave.Instance);
        else if (request is BeginCopy copy) copy.Answer(null);
        else if (request is not OfferLeadership) SlotRefusals.Answer(request, replyTo, _local.Shard, _cell);
    }

    private void ContinuePhase(long now)
    {
        if (_phase == Phase.Attaching) TryStartReplica();
        else if (_phase == Phase.Lost && _repair!.DeservesOpening) Reopen(new Reopening.Mended());
        else if (_phase == Phase.Lost && DeservesRetry) Reopen(new Reopening.AsItIs());
        else if (_phase == Phase.Lost && now >= _nextAttemptAt) ReportLoss(now);
        else if (_phase == Phase.Reopening && now >= _nextAttemptAt && _local.IsQuiet) // Reopening.O1
            AwaitOpening(_local.ReopenAsync(_reopening!));
        else if (_phase == Phase.Fenced && now >= _nextAttemptAt && _local.IsQuiet && !_local.IsOpening) EndFence();
    }

    /// <summary>Nothing of the failed replica's memory is used again. Its log, term and vote are read as after a restart.</summary>
    private void EndFence()
    {
        (Failure, _gaveUp, _cell.State) = (null, false, _local.IsVacant ? ShardState.Recovering : _cell.State);
        AwaitOpening(_local.IsVacant ? Task.CompletedTask : _local.ReopenAsync(new Reopening.AsItIs()));
    }

    private void AwaitOpening(Task opening)
    {
        _phase = Phase.Opening;
        DueAt = 0;
        opening.ContinueWith(
            opened => _mailbox.Post(new Opened(opened.Exception?.GetBaseException())),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously | TaskContinuationOptions.NotOnCanceled,
            TaskScheduler.Default);
    }

    private void OnOpened(Exception? error)
    {
        switch (error)
        {
            case null when _local.IsVacant:
                _cell.HasLocalReplica = false;
                _cell.SetReplicas([]);
                _cell.Report = ShardReport.None;
                Enter(Phase.Vacant, _cell.State);
                break;
            case null when _local.IsSuspect:
                Reopen(new Reopening.AsItIs());
                break;
            case null:
                _phase = Phase.Attaching;
                TryStartReplica();
                break;
            case ShardFolderException { Problem: ShardFolderProblem.Missing or ShardFolderProblem.HalfCreated }
                or StorageFailedException { Failure: StorageFailure.Io, Operation: "read" }
                or WalCorruptException or StateFileException when !_gaveUp:
                AwaitLeader(error);
                break;
            case StorageFailedException:
                // The disk may have failed while the lost data was set aside. That step must be possible again.
                _gaveUp = false;
                _logger.Error(error, "cannot be opened");
                Reopen(new Reopening.AsItIs());
                break;
            default:
                Fence(error);
                break;
        }
    }

    private void TryStartReplica()
    {
        if (!_local.TryAttach(_mailbox)) return;
        if (_local.Failure is { } failure)
        {
            // After a failed truncation the keys and the log disagree, so no replica may vote or acknowledge on this store.
            _local.Detach(_mailbox);
            _logger.Error(failure, "storage has failed; this replica will be reopened");
            Reopen(new Reopening.AsItIs());
            return;
        }

        (_phase, _startedAt, _gaveUp, _failedOpenings) = (Phase.Running, _clock.Now, false, 0);
        BeginRepair(loss: null);
        _replica = new ShardReplica(_services, _local, _proxy, Meta, _mailbox, _logger);
        var store = _local.Store;
        string records = store.FirstLsn > store.LastLsn ? "an empty log" : $"LSN {store.FirstLsn.Value} to {store.LastLsn.Value}";
        _logger.Info("open with {Records}, committed {CommitLsn}", records, store.CommitLsn.Value);
        _replica.Handle(_placement);
        _mailbox.Post(FlushMoved.Instance);
        _mailbox.Post(Wake.Instance);
        Meta?.PublishTopology();
    }

    /// <summary>
    /// The unreadable log lists the current voters, so this replica may be the only copy. Neither its folder nor its incarnation changes
    /// until a leader or a roll call proves that the shard still exists.
    /// </summary>
    private void AwaitLeader(Exception loss)
    {
        (_loss, _lostAt, _nextAttemptAt) = (loss, _clock.Now, 0);
        _failedOpenings = loss is StorageFailedException ? _failedOpenings + 1 : 0;
        BeginRepair(loss);
        _logger.Error(loss, "has stopped: its data is missing or damaged. It is repaired or copied from the other replicas. "
            + "If there are none, stop the node and bring the folder back, or check it with {Command}", _local.Options.Command("verify"));
        Enter(Phase.Lost, ShardState.Fenced);
    }

    private void BeginRepair(Exception? loss) => _repair = new ReplicaRepair(_services, _local, _mailbox, _logger, Replicas, loss);

    private IEnumerable<Guid> Replicas() =>
        Core?.Configuration is { } members ? members.Voters.Concat(members.Learners).Select(member => member.Node)
        : _placement.Nodes.Any() ? _placement.Nodes : _local.Initial.Voters.Select(voter => voter.Node);

    /// <summary>A leader contacts only its members. If it has removed this replica meanwhile, it says so in its reply.</summary>
    private void ReportLoss(long now)
    {
        _nextAttemptAt = now + ReportLossMicros;
        foreach (var node in _placement.Nodes)
            if (node != _services.NodeId) _services.Peers.Send(node, _local.Shard, new ReplicaStatusMessage(ShardState.Fenced, 0, 0, 0, 0));
    }

    private void Reopen(Reopening reopening)
    {
        bool hasFailed = reopening is Reopening.AsItIs or Reopening.Examine;
        if (hasFailed && _replica is not null) _local.Suspect();
        CloseReplica();
        (_reopening, _nextAttemptAt) = (reopening, _clock.Now);
        Enter(Phase.Reopening, hasFailed ? ShardState.Fenced : ShardState.Recovering);
        if (hasFailed) Pause();
    }

    private void Pause()
    {
        if (_startedAt != 0 && _clock.Now - _startedAt > HealthyMicros) _reopenDelay = ReopenMicrosMin;
        (_nextAttemptAt, _startedAt) = (_clock.Now + _reopenDelay, 0);
        _logger.Info("reopening in {Seconds} s", _reopenDelay / 1_000_000);
        _reopenDelay = Math.Min(2 * _reopenDelay, ReopenMicrosMax);
    }

    private void Fence(Exception cause)
    {
        if (_phase == Phase.Fenced)
        {
            _logger.Error(cause, "failed again while fenced");
            return;
        }

        Failure = cause;
        _logger.Error(cause, "has failed: this replica is fenced until it is reopened. Other replicas serve the shard. "
            + "If that recurs, stop the node and run {Command}", _local.Options.Command("verify"));
        bool wasRunning = _replica is not null;
        if (wasRunning) _local.Suspect();
        CloseReplica();
        if (wasRunning) Attempt(_proxy.Sender.CompleteAll);
        Enter(Phase.Fenced, ShardState.Fenced);
        Pause();
    }

    private void Enter(Phase phase, ShardState shown)
    {
        (_phase, _cell.State, DueAt) = (phase, shown, 0);
        _mailbox.Post(Wake.Instance);
    }

    private void CloseReplica()
    {
        _services.QueueOf(_local.Shard)?.WithdrawReplica();
        _repair?.Close();
        _repair = null;
        if (_replica is { } replica)
        {
            _replica = null;
            Attempt(replica.Close);
            _cell.Leadership = ShardLeadership.Unknown;
            _proxy.Sender.ForgetElections();
        }

        _local.Detach(_mailbox);
    }

    /// <summary>An error in one step of a shutdown must not prevent the later steps.</summary>
    private void Attempt(Action step)
    {
        try
        {
            step();
        }
        catch (Exception e)
        {
            _local.Suspect();
            _logger.Error(e, "did not stop cleanly; some waiting commands may have no reply");
        }
    }

    private sealed record Opened(Exception? Error) : IShardEvent;
}
