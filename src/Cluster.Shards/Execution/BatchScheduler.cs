using Cluster.Platform.Memory;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Replica;
using Cluster.Storage.Integrity;

namespace Cluster.Shards.Execution;

/// <summary>
/// Evaluates the batches that a leader has accepted. A batch is held while it needs a value from disk or another turn, or while writes are
/// throttled. Later batches of its lane are held behind it. All batches are held while a long command runs alone (C19),
/// or while a move pauses the shard. It lasts for one term.
/// </summary>
internal sealed class BatchScheduler(
    ReplicaContext context, BatchAppender appender, WaitingBatches waiting, ColdReads coldReads, WriteThrottle throttle,
    PolicyCheck policies, LargeRecords largeRecords, MoveGate move) : ReplicaPart
{
    /// <summary>A command is rejected after this many fetches: its key keeps being written, or its value keeps moving.</summary>
    private const int FetchAttemptsMax = 32;

    /// <summary>A data command runs on a worker after this many fetches. That is more than one path through a collection needs.</summary>
    private const int DataFetchesMax = 12;

    /// <summary>This many values count as a further fetch, because the actor reads them again after each later one.</summary>
    private const int ValuesPerFetch = 64;

    /// <summary>Above this size of fetched values, nothing is prefetched.</summary>
    private static long PrefetchBytesMax => MemoryBudget.Scale(64L << 20);

    /// <summary>Above this size of fetched values, commands that need more are rejected.</summary>
    private static long FetchBytesMax => MemoryBudget.Scale(512L << 20);

    private readonly Leadership _leadership = context.Leadership;
    private readonly HeldBatches _held = new();
    private readonly List<HeldBatch> _awaitingCode = [];

    /// <summary>Stays set if the evaluation throws.</summary>
    private CommandBatch? _evaluating;

    /// <summary>No key may be changed.</summary>
    public bool RunsAlone => Long.Alone is not null;

    public LongCommands Long => field ??= new LongCommands(context, appender, _held);

    public bool HasHeld => _held.Count > 0;

    public bool HasUnanswered => waiting.Count + _held.Count > 0 || coldReads.HasLeaderReads;

    /// <summary>No transfer, long command or move needs the keys to stay as they are.</summary>
    public bool AdmitsUpkeep => _leadership.CanAppend && !RunsAlone && move.Serves;

    public override bool IsBusy => HasUnanswered;

    public override long DueAt => HasHeld ? Math.Min(waiting.NextTimeoutAt, context.NextPollAt) : waiting.NextTimeoutAt;

    private bool IsTurnSpent => appender.IsTurnSpent;

    public void Execute(CommandBatch batch)
    {
        if (Long.Any) Long.KillIfAsked(batch);
        move.Review(batch);
        if (_held.Count > 0 && _held.IsHeld(Lane.Of(batch)))
        {
            if (TryHold(batch) is { } behind) Prefetch(behind);
            return;
        }

        if (RunsAlone || move.Holds(batch) || throttle.Holds(batch))
        {
            TryHold(batch);
            return;
        }

        var evaluation = Evaluate(batch);
        if (evaluation.Need == Need.Nothing)
        {
            Finish(batch, evaluation.Cold, evaluation.Dependency);
            return;
        }

        var held = new HeldBatch(batch);
        held.Advance(evaluation);
        _held.Add(held);
        Fetch(held, evaluation.Need, evaluation.Wanted);
    }

    /// <summary>For a batch that a <see cref="DirectReader"/> has evaluated.</summary>
    public void Confirm(CommandBatch batch)
    {
        batch.Attempt.WasDispatched = true;
        appender.Limiter.End(batch);
        waiting.Add(batch, ReplyDependency.Look(Lsn.None));
    }

    /// <summary>The fetch is done. It may be one of an earlier term.</summary>
    public void ValuesFetched(ValueFetch fetch)
    {
        var held = fetch.For!;
        if (held.Fetch != fetch) fetch.Release();
        else if (fetch.Damage is { } damage) AwaitRepair(held, damage);
        else if (fetch.Failure is { } failure)
        {
            context.Logger.Error(failure, "reading values from disk has failed");
            // Only the first batch of a lane may leave. Any other fetches again when its turn comes.
            if (_held.FirstReady(held.Lane) == held) RejectRest(held, ShardErrors.Failed);
            else _held.SetFetch(held, null);
        }

        if (_leadership.CanFinishAccepted) ResumeLane(held.Lane);
    }

    public void LongCommandDone(LongCommand command)
    {
        bool wasAlone = Long.Alone?.Run == command;
        if (Long.Finish(command) is not { } held) return;
        var failure = held.Run is { Counts: true } ? command.Failure : null;
        if (RepairWaits.DamageOf(failure) is { } damage)
        {
            Long.End(held);
            AwaitRepair(held, damage);
        }
        else
        {
            if (failure is not null) context.Logger.Error(failure, "a long command has failed and changed nothing");
            // Its result would not survive a write of another lane.
            if (wasAlone && _leadership.CanFinishAccepted) Resume(held);
        }

        if (_leadership.CanFinishAccepted) ResumeLanes();
        Long.Start();
    }

    public void ResumeHeld()
    {
        if (HasHeld && _leadership.CanAppend) ResumeLanes();
    }

    public void CommitAdvanced()
    {
        Long.Start();
        if (HasHeld) context.Mailbox.Post(Wake.Instance);
    }

    public override void Advance(long now)
    {
        waiting.Expire(context.Core, now, _leadership.Term);
        if (!HasHeld) return;
        Long.Tick(now);
        if (!RunsAlone)
            foreach (var slow in _held.Overdue(now, context.WriteTimeoutMicros / 2, toDefer: true)) DeferRest(slow);
        long heldMax = RunsAlone || !move.Serves ? context.WriteTimeoutMicros : throttle.HoldMicrosMax;
        foreach (var held in _held.Overdue(now, heldMax)) RejectRest(held, RefusalOf(held.Batch));
        Long.Start();
        if (_leadership.CanFinishAccepted) ResumeLanes();
    }

    /// <summary>Removes all accepted batches that have no reply yet, in no particular order.</summary>
    public List<CommandBatch> TakeUnanswered()
    {
        var batches = new List<CommandBatch>();
        waiting.TakeAll(batches);
        Long.EndAll();
        _held.TakeAll(batches);
        coldReads.TakeLeaderReads(batches);
        return batches;
    }

    /// <summary>The batch whose evaluation threw, and which may have appended. Null if it is held: it then leaves with its lane.</summary>
    public CommandBatch? TakeInterrupted()
    {
        if (_evaluating is not { } batch) return null;
        _evaluating = null;
        if (batch.Stamp.IsPresent) batch.Attempt.MayBeAppended = true;
        return _held.IsFirst(batch) ? null : batch;
    }

    private ReadOnlySpan<byte> HoldReason =>
        !move.Serves || move.HoldsWrites ? ShardErrors.BeingMoved
        : RunsAlone || IsTurnSpent ? ShardErrors.LongCommand
        : throttle.Reason is { IsEmpty: false } throttled ? throttled
        : Long.HasWaitingWriters ? ShardErrors.LongCommand
        : _held.FetchBytes > 0 || Long.Any ? ShardErrors.ReadersBusy
        : ShardErrors.NotAccepted;

    /// <summary>The error for a batch that cannot be held. The verdict on health learns of it.</summary>
    private ReadOnlySpan<byte> RefusalOf(CommandBatch batch)
    {
        if (batch.HasWrite) context.Cell.Refusals.Refused(HoldReason, context.Clock.Now);
        return HoldReason;
    }

    private Evaluation Evaluate(CommandBatch batch, HeldBatch? held = null)
    {
        _evaluating = batch;
        int from = held?.Next ?? 0;
        var last = context.Store.LastLsn;
        batch.Trace?.Enter(WriteTrace.Execute, context.Self);
        byte[]? impossible = from == 0 && batch.HasWrite ? policies.ErrorFor(batch.Policy) : null;
        var evaluation = appender.Evaluate(batch, _leadership.Term, held, held?.Run, impossible);
        if (context.Store.LastLsn > last) context.Cell.Refusals.Admitted();
        appender.Commands += evaluation.Next - from;
        context.Cell.Counters.Evaluated(batch, from, evaluation.Next);
        if (batch.Trace is { } trace)
        {
            trace.Enter(evaluation.Need == Need.Nothing ? WriteTrace.Quorum : WriteTrace.Held, context.Self);
            if (context.Store.LastLsn > last) waiting.TraceSync(context.Store.LastLsn, trace);
        }

        _evaluating = null;
        LogScriptLines();
        if (batch.Arguments.AheadAt is not null && largeRecords.Note(batch, from, evaluation.Next))
            throttle.Credit.SentAhead(context.Store.Log.AppendedBytes);
        return evaluation;
    }

    private void LogScriptLines()
    {
        while (appender.Keyspace.Scripts.TryTakeLogLine(out var line))
        {
            if (line.IsWarning) context.Logger.Warning("script: {Text}", line.Text);
            else context.Logger.Info("script: {Text}", line.Text);
        }
    }

    /// <summary>Every command has its reply, or a value on disk that is its reply.</summary>
    private void Finish(CommandBatch batch, List<ColdValue>? cold, in ReplyDependency dependency)
    {
        appender.Sessions.CopyUnrecorded(batch);
        if (cold is not null) coldReads.Start(batch, cold, dependency, _leadership.Term);
        else if (dependency.IsNone) batch.Complete();
        else waiting.Add(batch, dependency);
    }

    /// <summary>Rejects the batch and returns null if too many are held already.</summary>
    private HeldBatch? TryHold(CommandBatch batch)
    {
        if (_held.Count >= context.Settings.QueueBatchesMax)
        {
            batch.Reject(RefusalOf(batch));
            return null;
        }

        var held = new HeldBatch(batch);
        _held.Add(held);
        return held;
    }

    /// <summary>Lets the disk reads of one lane overlap.</summary>
    private void Prefetch(HeldBatch held)
    {
        if (_held.FetchBytes > PrefetchBytesMax) return;
        if (appender.LookAhead(held.Batch, 0) is not { } wanted) return;
        if (wanted.TryStart(held, context.Workers, context.Mailbox)) _held.SetFetch(held, wanted);
        else wanted.Release();
    }

    private void Fetch(HeldBatch held, Need need, ValueFetch? wanted)
    {
        if (need == Need.Code)
        {
            held.IsSuspended = true;
            _awaitingCode.Add(held);
        }

        if (need is Need.Turn or Need.Log or Need.Code) return;
        _held.SetFetch(held, null);
        if (held.Batch is { IsCombined: true, Attempt.MayBeAppended: false })
        {
            // C29: its other clients must not wait for this command, or fail with it.
            wanted?.Release();
            held.Batch.Deferral.Begin(held.Next);
            FinishHeld(held);
            return;
        }

        if (wanted is null || (need == Need.ValuesOrWorker && held.Attempts >= DataFetchesMax))
        {
            wanted?.Release();
            // C20: the stored replies of its earlier writes may not outlast a long command, so those replies leave first.
            if (held is { MayBeDeferred: true, Next: > 0 }) DeferRest(held);
            else Long.Add(held, isWarmWrite: need == Need.WorkerToWrite && held.Attempts == 0);
            return;
        }

        wanted.IsNeeded = true;
        if (need == Need.ValuesOrWorker) held.Attempts = Math.Min(DataFetchesMax, held.Attempts + wanted.Count / ValuesPerFetch);
        if (_held.FetchBytes > PrefetchBytesMax) wanted.DropGuesses();
        bool isAllowed = held.Attempts++ < FetchAttemptsMax && _held.FetchBytes + wanted.Bytes <= FetchBytesMax;
        if (isAllowed && wanted.TryStart(held, context.Workers, context.Mailbox))
        {
            _held.SetFetch(held, wanted);
            return;
        }

        wanted.Release();
        RejectRest(held, ShardErrors.ReadersBusy);
    }

    /// <summary>The next command has met damage and changed nothing. It runs again after the repair, or it alone fails.</summary>
    private void AwaitRepair(HeldBatch held, DamageNotice damage)
    {
        held.IsSuspended = context.RepairWaits.TryAdd(damage, () =>
        {
            held.IsSuspended = false;
            if (_leadership.CanFinishAccepted) ResumeLane(held.Lane);
        });
        if (held.IsSuspended) return;
        if (damage.Range is not null) RejectRest(held, ShardErrors.ReadersBusy);
        else if (held.Batch.Attempt.MayBeAppended) RejectRest(held, ShardErrors.Damaged);
        else held.Batch.Replies.SetError(held.Next, ShardErrors.Damaged);
    }

    private void ResumeLanes()
    {
        if (_awaitingCode.Count > 0 && appender.Code!.TakeArrival())
        {
            foreach (var held in _awaitingCode) held.IsSuspended = false;
            _awaitingCode.Clear();
        }

        if (RunsAlone) return;
        foreach (var lane in _held.ReadyLanes()) ResumeLane(lane);
    }

    private void ResumeLane(Lane lane)
    {
        while (!RunsAlone && !IsTurnSpent && _held.FirstReady(lane) is { } held && !move.Holds(held.Batch))
        {
            held.IsThrottled = throttle.Holds(held.Batch);
            if (held is { IsThrottled: true, IsRetryOfPipeline: false }) return;

            // C9: the evaluation then only finds what an earlier attempt has applied, and defers a batch of which it finds nothing.
            if (held is { IsThrottled: true, Next: > 0, IsPastApplied: true }) DeferRest(held);
            else if (Resume(held) == Need.Log) return;
        }
    }

    private Need Resume(HeldBatch held)
    {
        var evaluation = Evaluate(held.Batch, held);
        Long.End(held);
        held.Advance(evaluation);
        if (evaluation.Need != Need.Nothing)
        {
            if (evaluation.Need == Need.Turn && !IsTurnSpent) _held.EndTurn(held);
            Fetch(held, evaluation.Need, evaluation.Wanted);
            return evaluation.Need;
        }

        _held.RemoveFirst(held);
        Finish(held.Batch, held.Cold, held.Dependency);
        return Need.Nothing;
    }

    /// <summary>For the first batch of a lane. Its evaluated commands keep their replies.</summary>
    private void RejectRest(HeldBatch held, ReadOnlySpan<byte> error)
    {
        held.Batch.RefuseUnanswered(held.Next, error);
        FinishHeld(held);
    }

    /// <summary>Back-pressure for a pipeline that writes more than fits into one timeout. The rest comes again with a new one.</summary>
    private void DeferRest(HeldBatch held)
    {
        appender.Limiter.Defer(held.Batch, held.Next);
        FinishHeld(held);
    }

    private void FinishHeld(HeldBatch held)
    {
        Long.End(held);
        _held.RemoveFirst(held, isServed: held.Batch.Replies.HasDeferred);
        Finish(held.Batch, held.Cold, held.Dependency);
    }
}
