using Cluster.Commands.Execution;
using Cluster.Platform.Memory;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Followers;
using Cluster.Shards.Reads;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Resharding;
using Cluster.Storage.Time;

namespace Cluster.Shards.Host;

/// <summary>
/// Decides where each batch goes: to a local read, to this leader's scheduler, or to the leader on another node.
/// A large write first waits here until its arguments have reached the replicas.
/// </summary>
internal sealed class CommandIntake(
    ReplicaContext context, ShardQueue? queue, HybridClock hybrid, ShardProxy proxy, ShardExecution execution, LocalReads reads,
    AdminCommands admin, LargeValueReceiver largeValues, ReplicaParking parking, MoveKeeper moves) : ReplicaPart
{
    /// <summary>After this many batches, other messages get their turn.</summary>
    private const int BatchesPerWakeMax = 256;

    /// <summary>About 1 and 5 ms of data commands. The disk and the clients then work on those while the shard goes on.</summary>
    private const int StepsPerWakeMin = 2 * Keyspace.StepsPerCheckpoint, StepsPerWakeMax = 12 * Keyspace.StepsPerCheckpoint;

    private readonly Leadership _leadership = context.Leadership;
    private readonly BatchAppender _appender = execution.Appender;
    private readonly ForwardSender _forwards = proxy.Sender;
    private readonly BlockedClients _blocked = proxy.Blocked;
    private readonly LargeWrites _large =
        new(context.Shard, context.Self, context.Peers, context.Settings.LargeBatchBytes, context.Settings.LargeBatchStallMicros);

    /// <summary>Taken from the large writes and not submitted yet. Batches remain here only if the log fails in between.</summary>
    private readonly Queue<CommandBatch> _arrived = new();

    private long _accepted;

    public override bool IsBusy => _large.Count > 0 || !HeldReads.IsEmpty;

    public override long DueAt => IsBusy ? context.NextPollAt : long.MaxValue;

    public HeldReads HeldReads { get; } = new(context);

    /// <summary>While the turn is spent it does nothing. The replica calls it again when the next one begins.</summary>
    public void Drain(long now)
    {
        if (queue is null || _appender.IsTurnSpent) return;
        execution.BeginTurn();
        queue.BeginDrain();
        if (_leadership.IsLeading && (queue.Count > 0 || _forwards.QueuedCount > 0 || _blocked.HasWork)) parking.NoteWork(now);
        execution.Scheduler?.ResumeHeld();
        int taken = 0;
        for (; _leadership.CanAppend && taken < BatchesPerWakeMax && _forwards.TryTakeQueued(out var batch); taken++) Execute(batch);
        for (; HeldReads.TryTakeReady(out var held); held.Fetch?.Release()) Serve(held.Batch, held.Fetch);
        for (; taken < BatchesPerWakeMax && _blocked.TryTake(out var batch); taken++)
        {
            if (!batch.Attempt.TryAdmit(queue, hybrid)) continue;
            bool isLocal = Serve(batch, heads: null);
            // Local reads cannot be held, so they wait in the queue.
            if (_appender.IsTurnSpent ? isLocal : _appender.TurnSteps >= StepsPerWake(taken + 1, queue.Count)) break;
        }

        MoveLargeWrites(now);
        if (queue.Count > 0 || queue.HasInterrupted || (_leadership.CanAppend && _forwards.CanTakeQueued))
            context.Mailbox.Post(Wake.Instance);
    }

    /// <summary>Returns true if the batch was one for this replica's own keys.</summary>
    private bool Serve(CommandBatch batch, ValueFetch? heads)
    {
        if (TryConfirm(batch) || HeldReads.TryHoldBehind(batch)) return false;
        bool isLocal = reads.Serves(batch);
        if (!isLocal || !(reads.TryRead(batch, heads) || (heads is null && HeldReads.TryFetchHeads(batch)))) Admit(batch);
        return isLocal;
    }

    /// <summary>C71: a batch that its connection has read in this term needs only the leadership round.</summary>
    private bool TryConfirm(CommandBatch batch)
    {
        if (batch.Progress.ReadBy is not { } reader) return false;
        if (!_leadership.CanAppend || reader.Term != _leadership.Term)
        {
            ShardQueue.ForgetRead(batch);
            return false;
        }

        (batch.Progress.ReadBy, batch.Progress.Order) = (null, ++_accepted);
        execution.Scheduler!.Confirm(batch);
        return true;
    }

    /// <summary>Takes over a batch that another node has forwarded. Returns false if it is rejected, incomplete or a duplicate.</summary>
    public bool TryAccept(Guid from, ForwardRequest request, bool isTransferring, long now)
    {
        var batch = request.Batch;
        if (batch.Arguments.MissingBytes > 0 && !largeValues.TryComplete(batch))
        {
            request.Release();
            return false;
        }

        long number = request.Number;
        var verdict = proxy.Receiver.Judge(from, request.Stream, request.Term, ref number, request.IsCheck);
        if (verdict == ForwardVerdict.Accept)
        {
            batch.Owner = proxy.Receiver.OriginOf(from, context.Shard, context.Self, context.Peers);
            batch.OwnerTag = request.Number;
            batch.Shard = context.Shard;
            (batch.Progress.SubmittedAt, batch.Progress.ForwardedLane) = (now, request.Lane);
            batch.Attempt.ForwardedPlace = request.Place;
            if (request.Endorsement != 0)
                batch.Progress.ConfirmedBy = context.Core.ConfirmationOf(from, new Term(request.Term), request.Endorsement);
            parking.NoteActivity(now);
            // The sender may have far more memory than this node.
            bool fits = batch.ArgumentBytes <= MemoryLease.SmallBytes || context.Store.Memory.HasRoom(batch.ArgumentBytes);
            if (_leadership.CanAppend && !fits) batch.Reject(ShardErrors.LargeValuesWait);
            else if (_leadership.CanAppend) Execute(batch);
            else if (!WaitingBatches.TryGiveBack(batch)) batch.Reject(ShardErrors.LeaderChanged);
            return true;
        }

        if (verdict != ForwardVerdict.Duplicate)
        {
            var outcome = verdict == ForwardVerdict.Stale ? ForwardOutcome.Stale
                : isTransferring ? ForwardOutcome.Moving
                : ForwardOutcome.Refused;
            var (term, leader) = (context.Core.Term.Value, context.Core.Leader ?? Guid.Empty);
            context.Send(from, new ForwardReply(request.Stream, number, outcome, term, leader, batch: null, replies: default));
        }

        request.Release();
        return false;
    }

    public void Receive(Guid from, ForwardReply reply, long now)
    {
        _forwards.Receive(from, reply, now);
        if (_leadership.CanAppend && _forwards.CanTakeQueued) context.Mailbox.Post(Wake.Instance);
    }

    public void Receive(Guid from, ArgumentsHeld held, long now)
    {
        _large.Held(from, held.Stamp, now);
        MoveLargeWrites(now);
    }

    public override void Advance(long now)
    {
        MoveLargeWrites(now);
        if (_leadership.CanAppend && _forwards.QueuedCount > 0) context.Mailbox.Post(Wake.Instance);
    }

    public override void BeginLeading(Term term, long now)
    {
        proxy.Receiver.BeginLeading(term.Value);
        _forwards.SelfLeads(term.Value, now);
    }

    /// <summary>
    /// Forwarded batches go back to their senders. Local ones go to the next leader if that is safe, and fail otherwise.
    /// A session makes it safe. Without one, a read must not be repeated after a later write of its lane.
    /// </summary>
    public override void EndLeadership()
    {
        _forwards.SelfStepsDown();
        var batches = execution.Scheduler!.TakeUnanswered();
        batches.Sort(static (left, right) => right.Progress.Order.CompareTo(left.Progress.Order));
        // Lanes of which a later batch may be in the log.
        var written = new HashSet<object>();
        foreach (var batch in batches)
        {
            if (WaitingBatches.TryGiveBack(batch)) continue;
            object lane = batch.Owner!.Lane;
            if (batch.Attempt.MayBeAppended || batch.Attempt.HasRecord || WaitingBatches.HasAppended(batch)) written.Add(lane);
            // A later write may have been answered while a late batch waited for the disk.
            bool isPassed = batch.Progress.IsLate || written.Contains(lane);
            if (batch.Stamp.IsPresent || batch.Session is not null || !(isPassed || batch.Owner is ForwardOrigin))
            {
                batch.Attempt.Rewind(_leadership.Term.Value);
                _forwards.EnqueueFirst(batch, _leadership.Term.Value);
            }
            else
            {
                WaitingBatches.Fail(batch, context.Shard, _leadership.Term, ShardErrors.LeaderChanged);
            }
        }
    }

    /// <summary>Waiting large writes go to the leader or to the next replica on this node.</summary>
    public override void Close()
    {
        _large.TakeAll(_arrived);
        while (_arrived.TryDequeue(out var batch)) _forwards.Enqueue(batch);
        HeldReads.Close();
    }

    /// <summary>Up to a quarter of a long queue shares a sync. The rest keeps the shard busy until those clients send again.</summary>
    private static int StepsPerWake(int taken, int queued) => queued >= 3 * taken ? StepsPerWakeMax : StepsPerWakeMin;

    private void Admit(CommandBatch batch)
    {
        if (!_large.Takes(batch) || (_large.Count == 0 && context.Core.Configuration.Voters.Length == 1)) Submit(batch);
        else if (_large.IsFull) batch.Reject(ShardErrors.LargeValuesWait);
        else _large.Add(batch);
    }

    private void Submit(CommandBatch batch)
    {
        if (!_leadership.IsLeading && batch[0].Kind == CommandKind.Move && moves.TryContinueScan(batch)) return;
        if (_leadership.CanAppend && !_forwards.IsDraining) Execute(batch);
        else if (_forwards.QueuedCount >= context.Settings.QueueBatchesMax) batch.Reject(ShardErrors.NoLeader);
        else _forwards.Enqueue(batch);
    }

    private void Execute(CommandBatch batch)
    {
        batch.Progress.Order = ++_accepted;
        if (batch.IsAdministrative) admin.Execute(batch, context.Clock.Now);
        else execution.Scheduler!.Execute(batch);
    }

    /// <summary>Submits the writes whose arguments have arrived, and sends those of the next. A write's timeout starts here.</summary>
    private void MoveLargeWrites(long now)
    {
        while (_large.Count > 0)
        {
            var configuration = context.Core.Configuration;
            _large.Begin(configuration.Voters.AsSpan(), now);
            // Queued batches are older and may be of the same connection. Drain takes them first.
            if (_leadership.CanAppend && _forwards.QueuedCount > 0) return;
            if (!_large.TryTake(context.Core.Leader, configuration.Majority, now, _arrived)) return;
            if (!_leadership.IsLeading && configuration.IsVoter(context.Self)) largeValues.KeepOwn(_arrived.Peek(), now);
            while (_arrived.TryDequeue(out var batch))
            {
                batch.Progress.SubmittedAt = now;
                Submit(batch);
            }
        }
    }
}
