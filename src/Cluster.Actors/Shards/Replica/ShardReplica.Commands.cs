using Cluster.Actors.Shards.Core;
using Cluster.Storage;

namespace Cluster.Actors.Shards;

internal sealed partial class ShardReplica
{
    /// <summary>Takes what waits in the queue: evaluates it if this node leads, otherwise forwards it.</summary>
    public void Drain()
    {
        if (_queue is null) return;
        long now = _clock.Now;
        _queue.BeginDrain();
        int taken = 0;
        if (_leading && (_queue.Count > 0 || _forwards.QueuedCount > 0))
        {
            GoOn(now);
            Busy(now);
        }

        if (CanEvaluate && _held.Count > 0) ResumeHeld();
        while (CanEvaluate && taken < BatchesPerWakeMax && _forwards.TryTakeQueued(out var batch))
        {
            Evaluate(batch);
            taken++;
        }

        while (taken < BatchesPerWakeMax && _queue.TryTake(out var batch))
        {
            batch.TakeSequence(_services.Hybrid);
            if (IsReadHere(batch)) ReadLocally(batch);
            else if (!HoldForBytes(batch)) Submit(batch);
            taken++;
        }

        MoveLargeWrites(now);

        if (_queue.Count > 0 || (CanEvaluate && _forwards.CanTakeQueued)) _mailbox.Post(Wake.Instance);
        FlushBurst(now);
        Settle(now);
    }

    /// <summary>Whether what this replica has committed is to answer it.</summary>
    private bool IsReadHere(CommandBatch batch) =>
        batch.ReadOnly && !batch.HasWrite && !(batch.MaxStalenessMicros > 0 && CanEvaluate) && (!_isIncomplete || batch.IsAdministrative);

    private void Submit(CommandBatch batch)
    {
        if (CanEvaluate && !_forwards.IsDraining) Evaluate(batch);
        else if (_forwards.QueuedCount >= _services.Settings.QueueBatchesMax) Refuse(batch, ShardErrors.NoLeader);
        else _forwards.Enqueue(batch);
    }

    /// <summary>The values that a batch waited for are read.</summary>
    public void BatchReadDone(BatchRead read)
    {
        long now = _clock.Now;
        FlushBurst(now);
        // It was abandoned, and its batch has gone on without it.
        if (!_reads.Remove(read)) return;
        if (read.Failure is { } failure) _journal.Error(failure, "reading values from disk has failed");
        read.Finish();
        AnswerWhen(read.Batch, read.Dependency);
        Settle(now);
    }

    /// <summary>The names of keys past their time are read.</summary>
    public void ExpiryReadDone(ExpiryRead read)
    {
        long now = _clock.Now;
        _burst |= _sweep.ReadDone(read, _ledTerm, CanEvaluate);
        FlushBurst(now);
        Settle(now);
    }

    public void EndBurstNow()
    {
        long now = _clock.Now;
        _endBurstPosted = false;
        FlushBurst(now);
        Settle(now);
    }

    private bool CanEvaluate => _leading && _core.CanAppend && Fenced is null;

    private void ReceiveForward(Guid from, ForwardRequest request, long now)
    {
        if (request.Batch.MissingArguments > 0 && !TryComplete(request.Batch))
        {
            request.Release();
            return;
        }

        long number = request.Number;
        var verdict = _received.Judge(from, request.Stream, request.Term, ref number, request.IsCheck);
        if (verdict == ForwardVerdict.Accept)
        {
            var batch = request.Batch;
            batch.Owner = _received.OriginOf(from, _shard, _services.NodeId, _services.Peers);
            batch.OwnerTag = request.Number;
            batch.Shard = _shard;
            batch.Progress.SubmittedAt = now;
            Busy(now);
            if (CanEvaluate) Evaluate(batch);
            else if (!WaitingBatches.TryGiveBack(batch)) Refuse(batch, ShardErrors.LeaderChanged);
            if (_endBurstPosted) return;
            _endBurstPosted = true;
            _mailbox.Post(EndBurst.Instance);
            return;
        }

        if (verdict != ForwardVerdict.Duplicate)
        {
            var outcome = verdict == ForwardVerdict.Stale ? ForwardOutcome.Stale : _moving ? ForwardOutcome.Moving : ForwardOutcome.Refused;
            Send(from, new ForwardReply(request.Stream, number, outcome, _core.Term.Value, _core.Leader ?? Guid.Empty, batch: null, replies: default));
        }

        request.Release();
    }

    private void Evaluate(CommandBatch batch)
    {
        batch.Progress.Order = ++_batchesTaken;
        if (batch.IsAdministrative)
        {
            Administer(batch);
            return;
        }

        if (_held.Count > 0 && _held.IsHeld(batch.Owner!.Lane))
        {
            HoldBehind(batch);
            return;
        }

        if (batch.HasWrite && !MayWrite())
        {
            HoldBack(batch);
            return;
        }

        var dependency = ReplyDependency.None;
        int next = EvaluateFrom(batch, 0, fetched: null, ref dependency);
        if (next < batch.Count) Hold(batch, next, dependency);
        else Finish(batch, _evaluator.Cold, _evaluator.Settle(batch, 0, dependency));
    }

    private int EvaluateFrom(CommandBatch batch, int from, ValueFetch? fetched, ref ReplyDependency dependency)
    {
        _evaluating = batch;
        _evaluator.Impossible = from == 0 && batch.HasWrite ? ImpossibleFor(batch) : null;
        int next = _evaluator.Evaluate(batch, from, _ledTerm, fetched, ref dependency);
        _commands += next - from;
        _evaluating = null;
        if (batch.ArgumentsAt is not null) _largeRecords.Note(batch, from, next);
        _burst |= _evaluator.HasExpired || WaitingBatches.HasAppended(batch);
        return next;
    }

    /// <summary>Every command has its reply, or a cold value that is its reply.</summary>
    private void Finish(CommandBatch batch, List<ColdValue> cold, in ReplyDependency dependency)
    {
        if (cold.Count > 0) ReadCold(batch, cold, dependency, _ledTerm);
        else AnswerWhen(batch, dependency);
    }

    private void AnswerWhen(CommandBatch batch, in ReplyDependency dependency)
    {
        if (dependency.IsNone) batch.Complete();
        else _waiting.Add(batch, dependency);
    }

    private void ReadLocally(CommandBatch batch)
    {
        if (Fenced is not null)
        {
            Refuse(batch, ShardErrors.Failed);
            return;
        }

        if (batch.IsAdministrative)
        {
            if (batch[0].Kind == CommandKind.WaitBookmark) WaitBookmark(batch);
            else if (batch[0].Kind == CommandKind.Staleness) TellStaleness(batch);
            else Refuse(batch, "ERR unknown command kind"u8);
            return;
        }

        if (RefuseStale(batch)) return;
        _evaluating = batch;
        _commands += batch.Count;
        CommittedReader.Evaluate(_store, _evaluator.Limiter, batch, _cold, ReadOnlyTime, _services.Hybrid);
        _evaluating = null;
        if (_cold.Count > 0) ReadCold(batch, _cold, ReplyDependency.None, Term.None);
        else batch.Complete();
    }

    private void ReadCold(CommandBatch batch, List<ColdValue> values, ReplyDependency dependency, Term term)
    {
        var read = new BatchRead(_store, batch, values.ToArray(), dependency, term, _mailbox);
        batch.Progress.IsLate = true;
        // Half of the time-out is left for the leadership round and the way back.
        long scansEndAt = _clock.Now + (long)_services.Settings.WriteTimeout.TotalMicroseconds / 2;
        if (read.TryStart(_services.Workers, _clock, scansEndAt)) _reads.Add(read);
        else AnswerWhen(batch, dependency);
    }

    /// <summary>One notice to the core and one wake of the writer for everything that was appended since the last.</summary>
    private void FlushBurst(long now)
    {
        if (!_burst) return;
        _burst = false;
        GoOn(now);
        Busy(now);
        _core.LeaderAppended(_store.LastLsn, now);
        _store.RequestFlush();
    }

    private static void Refuse(CommandBatch batch, ReadOnlySpan<byte> error)
    {
        batch.RefuseUnanswered(error);
        batch.Complete();
    }
}
