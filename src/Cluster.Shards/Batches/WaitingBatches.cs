using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Threads;

namespace Cluster.Shards.Batches;

/// <summary>
/// Evaluated batches that wait for their reply dependencies. Each leaves exactly once: on release, timeout or loss of leadership. The
/// release queue holds numbers, so a late commit cannot release a batch that timed out and was reused.
/// The timeout follows progress: it starts again whenever the commit that the oldest batch waits for comes closer. That ends, because only
/// so many bytes are before that record. A batch that is committed and waits for its policy gains nothing from later commits.
/// </summary>
internal sealed class WaitingBatches(int shard, ShardSettings settings)
{
    private readonly ReleaseQueue<long> _release = new();
    private readonly RingDeque<(CommandBatch? Batch, Lsn Commit)> _waiting = new();
    private readonly Queue<(Lsn Through, Action End)> _tracedSyncs = new();
    private readonly long _timeoutMicros = (long)settings.WriteTimeout.TotalMicroseconds;
    private long _first;
    private long _progressAt;

    /// <summary>The progress that the forwarding nodes were last told of, and when.</summary>
    private (long ProgressAt, long At) _told;

    /// <summary>Upper bound: those that left out of order are counted until older ones have left.</summary>
    public int Count => _waiting.Count;

    /// <summary>When the oldest times out, in monotonic µs.</summary>
    public long NextTimeoutAt => _waiting.Count > 0 && _waiting[0].Batch is { } oldest ? TimeoutAt(oldest) : long.MaxValue;

    public bool WantsTicket => _release.WantsTicket;

    public bool WantsLease => _release.WantsLease;

    public void LeaseHeld() => _release.LeaseHeld();

    public void TicketTaken(long ticket) => _release.TicketTaken(ticket);

    public void CommitAdvanced(Lsn commit) => _release.CommitAdvanced(commit);

    public void FlushedThrough(Lsn flushed)
    {
        _release.FlushedThrough(flushed);
        while (_tracedSyncs.TryPeek(out var sync) && sync.Through <= flushed) _tracedSyncs.Dequeue().End();
    }

    public void TraceSync(Lsn through, WriteTrace trace) => _tracedSyncs.Enqueue((through, trace.BeginSync()));

    public void ReadsConfirmed(long ticket) => _release.ReadsConfirmed(ticket);

    public void Add(CommandBatch batch, in ReplyDependency dependency)
    {
        long number = _first + _waiting.Count;
        var needed = batch is { OnlyReads: true, Progress.ConfirmedBy: { IsNone: false } confirming }
            ? dependency with { Commit = Lsn.Max(dependency.Commit, confirming), Leadership = false }
            : dependency;
        _waiting.PushBack((batch, needed.Commit));
        if (batch.OnlyReads) _release.AddRead(number, needed);
        else _release.Add(number, needed);
    }

    /// <summary>The members may have progressed. A batch whose policy cannot be fulfilled any more leaves as unknown.</summary>
    public void Advance(ReplicaCore core, Term term)
    {
        _release.Advance(core);
        while (_release.TryTakeImpossible(out long number, out _))
        {
            if (Take(number) is { } batch) Fail(batch, shard, term, ShardErrors.NotConfirmed);
        }
    }

    /// <summary>Completes the batches whose dependencies are met.</summary>
    public void Release()
    {
        while (_release.TryTakeReleased(out long number)) Take(number)?.Complete();
    }

    public void Expire(ReplicaCore core, long now, Term term)
    {
        while (_waiting.Count > 0)
        {
            var (oldest, commit) = _waiting[0];
            if (commit > core.Commit) _progressAt = core.ProgressAt;
            if (oldest is not null && now < TimeoutAt(oldest))
            {
                long since = Math.Max(oldest.Progress.SubmittedAt, _told.At);
                if (_progressAt > Math.Max(oldest.Progress.SubmittedAt, _told.ProgressAt) && now - since >= _timeoutMicros / 4)
                    TellForwarders(now);
                return;
            }

            if (Take(_first) is { } expired) Fail(expired, shard, term, ShardErrors.NotConfirmed);
        }
    }

    /// <summary>Leadership is lost: moves all batches to the list.</summary>
    public void TakeAll(List<CommandBatch> to)
    {
        while (_release.TryTakeAny(out _))
        {
        }

        while (_waiting.Count > 0)
        {
            if (_waiting.PopFront().Batch is { } batch) to.Add(batch);
        }

        _first = 0;
        _tracedSyncs.Clear();
    }

    /// <summary>Returns a forwarded batch with a failed or unknown outcome to its sender, which retries at the next leader.</summary>
    public static bool TryGiveBack(CommandBatch batch)
    {
        if (batch.Owner is not ForwardOrigin origin || (batch.HasWrite && !batch.Stamp.IsPresent)) return false;
        origin.GiveBack(batch);
        return true;
    }

    /// <summary>
    /// Completes an evaluated batch without its replies: appended commands are unknown, the others definitely not applied.
    /// </summary>
    public static void Fail(CommandBatch batch, int shard, Term term, ReadOnlySpan<byte> definite)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            long lsn = batch[i].AppendedLsn;
            if (lsn > 0 || (batch.Attempt.MayBeAppended && batch[i].IsWrite)) batch.Replies.SetUnknown(i, shard, term.Value, lsn);
            else if (!batch.IsRefused(i)) batch.Replies.SetError(i, definite);
        }

        batch.Complete();
    }

    public static bool HasAppended(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
            if (batch[i].AppendedLsn > 0) return true;
        return false;
    }

    private long TimeoutAt(CommandBatch batch) => Math.Max(batch.Progress.SubmittedAt, _progressAt) + _timeoutMicros;

    /// <summary>They have timeouts of their own. Each hears of its oldest batch that waits here.</summary>
    private void TellForwarders(long now)
    {
        _told = (_progressAt, now);
        var told = new HashSet<ForwardOrigin>();
        for (int i = 0; i < _waiting.Count; i++)
            if (_waiting[i].Batch is { Owner: ForwardOrigin origin } batch && told.Add(origin)) origin.ReportPending(batch);
    }

    private CommandBatch? Take(long number)
    {
        long index = number - _first;
        if (index < 0) return null;
        var batch = _waiting[(int)index].Batch;
        _waiting[(int)index] = default;
        while (_waiting.Count > 0 && _waiting[0].Batch is null)
        {
            _waiting.PopFront();
            _first++;
        }

        return batch;
    }
}
