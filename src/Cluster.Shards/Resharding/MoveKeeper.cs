using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Commands.Keys;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Replica;
using Cluster.Shards.Wire;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Store;

namespace Cluster.Shards.Resharding;

/// <summary>Serves a move's driver on a shard's leader. A mark is confirmed only once it is committed. All else here is volatile.</summary>
internal sealed class MoveKeeper(ReplicaContext context, ShardExecution execution, BlockedClients blocked, ReplicaRegistry registry)
    : ReplicaPart
{
    /// <summary>Writes wait while the replay is this many of its replies behind, unless the driver is silent for so long.</summary>
    private const int RepliesBehindMax = 4;

    private const long SilenceMicros = 200_000, RetryMicros = 100_000;

    /// <summary>A scan waits this many tries for a former leader to catch up, which is a few seconds.</summary>
    private const int LateScansMax = 50;

    /// <summary>A repair of damage has these tries.</summary>
    private const int FailuresMax = 200;

    private readonly ShardStore _store = context.Store;
    private readonly MoveGate _gate = execution.MoveGate;
    private readonly MemoryGate _memory = new(context.Store, context.Cell);
    private readonly Dictionary<MoveRead, CommandBatch?> _reads = [];
    private readonly List<KeyOperation> _operations = [];
    private long _dueAt = long.MaxValue;
    private int _failures;
    private int _lateScans;

    /// <summary>No attempt begins before then, because the driver of an earlier leader may go on. Null once one has begun.</summary>
    private long? _yieldsUntil;

    private static ReadOnlySpan<byte> NotNow => "TRYAGAIN the shard cannot serve the move right now"u8;

    public override long DueAt => context.Leadership.IsLeading ? _dueAt : long.MaxValue;

    public override void BeginLeading(Term term, long now)
    {
        _gate.BeginLeading();
        _yieldsUntil = _gate.Phase == MovePhase.Moving ? now + context.ElectionTimeoutMicros : null;
        Advance(now);
    }

    public override void EndLeadership()
    {
        foreach (var batch in _reads.Values) batch?.Reject(ShardErrors.LeaderChanged);
        _reads.Clear();
        _dueAt = long.MaxValue;
    }

    /// <summary>A former leader may still serve a scan.</summary>
    public override void Close() => EndLeadership();

    public override void Advance(long now)
    {
        if (!context.Leadership.IsLeading) return;
        if (now >= _dueAt) (_gate.HoldsWrites, _dueAt) = (false, long.MaxValue);
        if (_gate.Mark is not null || _reads.Count > 0) return;
        if (!TryStart(MoveRead.OfMark(_store, _gate.Find().Location, context.Mailbox), batch: null)) _dueAt = now + RetryMicros;
    }

    public void CommitAdvanced()
    {
        var before = _gate.Committed;
        _gate.CommitAdvanced();
        if (!_gate.IsSealed || !context.Leadership.IsLeading) return;
        if (_gate.Mark is { } mark) context.Cell.SealedAt = mark.Sequence;
        if (before != MovePhase.Sealed) blocked.Lines?.WakeAll();
    }

    /// <summary>Each store has its own order of keys. So a scan stays with this replica, also after its leadership has ended.</summary>
    public bool TryContinueScan(CommandBatch batch)
    {
        if (MoveRequest.Of(batch) is not { Step: MoveStep.Scan } scan || scan.Cursor.Epoch != _store.ScanEpoch) return false;
        _lateScans = _store.CommitLsn.Value < scan.Lsn ? _lateScans + 1 : 0;
        if (_lateScans > LateScansMax || context.Leadership.IsFenced) return false;
        if (_lateScans > 0 || !TryStart(MoveRead.Of(_store, scan, context.Mailbox), batch)) batch.Reject(NotNow);
        return true;
    }

    public void Execute(CommandBatch batch, long now)
    {
        var request = MoveRequest.Of(batch);
        if (_gate.BeginsReview()) blocked.Lines?.WakeAll(); // They try again, so their commands are reviewed too.
        if (_gate.Mark is not { } mark || _store.CommitLsn.Value < request.Lsn || Yields(request, now))
        {
            batch.Reject(NotNow);
        }
        else if (_gate.Phase == MovePhase.Filling && request.Mark.Phase != MovePhase.Ready && IsAnyDiskFull())
        {
            batch.Reject("MISCONF a disk has no room for the copy: free some space, or split one shard at a time"u8);
        }
        else if (request.Step is MoveStep.Mark or MoveStep.AddMissing)
        {
            Take(batch, request, mark, now);
        }
        else if (request.Step == MoveStep.AskArchive)
        {
            bool isArchived = CopyArchive.Has(_store, context.Cell, context.Settings, new Lsn(request.Lsn));
            new MoveReply(mark, HaveAllVoters(mark) ? 0 : 1, isArchived ? 1 : 0).SetIn(batch);
            batch.Complete();
        }
        else if (!TryStart(MoveRead.Of(_store, request, context.Mailbox), batch))
        {
            batch.Reject(ShardErrors.ReadersBusy);
        }
    }

    public void ReadDone(MoveRead read, long now)
    {
        if (!_reads.Remove(read, out var batch)) return;
        _failures = read.Failure is null ? 0 : _failures + 1;
        context.Cell.LeaderFailures.Note("the keys cannot be read for a move", read.Failure?.Message);
        if (read.Failure is not null && _failures == 1) context.Logger.Error(read.Failure, "reading for a move has failed");
        if (batch is not null) Reply(batch, read, now);
        else if (read.Failure is not null) _dueAt = now + RetryMicros;
        else _gate.Mark = MoveMark.Read(read.Body.Span);
        CommitAdvanced();
        if (execution.Scheduler is { HasHeld: true }) context.Mailbox.Post(Wake.Instance);
    }

    /// <summary>A driver that reads the log is alive. It may then need a failover of a child, but paused clients cannot wait.</summary>
    private bool Yields(MoveRequest request, long now)
    {
        if (_yieldsUntil is null || _gate.Phase is not (MovePhase.Moving or MovePhase.Paused)) return false;
        bool isPaused = _gate.Phase == MovePhase.Paused || request.Mark.Phase == MovePhase.Paused;
        if (request.Step == MoveStep.ReadLog || request.Mark.Phase == MovePhase.Paused)
            _yieldsUntil = now + ((isPaused ? 1 : 3) * context.ElectionTimeoutMicros);
        return request.Mark is { Phase: MovePhase.Moving, Attempt: 0 } && now < _yieldsUntil;
    }

    /// <summary>A follower cannot refuse a record, so its leader does.</summary>
    private bool IsAnyDiskFull() =>
        _store.Appender.IsShortOfSpace || context.Core.Configuration.Voters.Any(one => registry.IsDiskFull(one.Node));

    /// <summary>M34. From Ready on, a mark's sequence is an LSN after the copy.</summary>
    private bool HaveAllVoters(MoveMark mark) => mark.Phase is not (MovePhase.None or MovePhase.Filling)
        && context.Core.Configuration.Lsn <= context.Core.Commit && context.Core.ReachedBy(WritePolicy.All).Value >= mark.Sequence;

    private void Reply(CommandBatch batch, MoveRead read, long now)
    {
        if (read.Failure is { } failure)
        {
            batch.Replies.SetError(0, (_failures < FailuresMax ? "TRYAGAIN " : "ERR ") + failure.Message);
        }
        else
        {
            long commit = _store.CommitLsn.Value;
            long number = read.Request is { Step: MoveStep.ReadPositions }
                ? CopyPositions.HistoryOf(context.Core.Configuration, context.Leadership.Term)
                : read.Through;
            new MoveReply(_gate.Mark ?? default, commit, number, read.Cursor, _gate.Objection, read.Body).SetIn(batch);
            if (read.Request is { Step: MoveStep.ReadLog } asked && _gate.Phase == MovePhase.Moving)
            {
                _gate.HoldsWrites = read.Body.Length >= asked.BytesMax
                    && commit - read.Through > RepliesBehindMax * (read.Through - asked.Lsn);
                _dueAt = _gate.HoldsWrites ? now + SilenceMicros : long.MaxValue;
            }
        }

        batch.Complete();
    }

    private bool TryStart(MoveRead read, CommandBatch? batch)
    {
        bool isStarted = context.Workers.TryRun(read);
        if (isStarted) _reads.Add(read, batch);
        else read.Dispose();
        return isStarted;
    }

    private void Take(CommandBatch batch, MoveRequest request, MoveMark mark, long now)
    {
        var body = request.Step == MoveStep.AddMissing ? MissingOf(request.Body.Span) : request.Body;
        if (MarkRules.Next(mark, request.Mark, _gate.BornIn, _store.LastLsn.Next.Value) is { } next && !TryAppend(batch, next, body, now))
        {
            batch.Complete();
            return;
        }

        long keys = 0;
        for (int database = 0; database < Databases.CountMax; database++)
            keys += _store.CountWithPending(_store.Databases.SpaceOf(database));
        byte[]? told = _gate.Phase is MovePhase.Moving or MovePhase.Paused or MovePhase.Sealed ? Bequest() : null;
        if (request.Step == MoveStep.AddMissing)
            BinaryPrimitives.WriteInt32LittleEndian(told = new byte[sizeof(int)], request.Body.Length - body.Length);
        new MoveReply(_gate.Mark!.Value, _store.LastLsn.Value, keys, default, _gate.Objection, told).SetIn(batch);
        execution.Waiting.Add(batch, ReplyDependency.Look(_store.LastLsn));
    }

    /// <summary>M35: a key or page that this child has is right, or the replay will change it.</summary>
    private ReadOnlyMemory<byte> MissingOf(ReadOnlySpan<byte> scanned)
    {
        using var to = new WireWriter(scanned.Length);
        for (; KeyOperationView.TryParse(scanned, out var one); scanned = scanned[one.Length..])
        {
            if (one.Kind != KeyOperationKind.Put || SystemKeys.Contains(one.Key) || !_store.Find(one.Key).Found)
                to.Raw(scanned[..one.Length]);
        }

        to.Raw(scanned); // A malformed rest is refused with the part.
        return to.ToArray();
    }

    /// <summary>What the children need of a parent. It is final at the seal, so it includes the pending records.</summary>
    private byte[] Bequest()
    {
        using var to = new WireWriter();
        to.I64(Math.Max(_store.Sessions.NewestBirth(), _gate.Mark!.Value.Horizon));
        to.Raw(SlotHandover.Export(_store));
        return to.ToArray();
    }

    /// <summary>
    /// On false the batch has an error. A crash between two of its records leaves the old mark, so the driver asks again.
    /// </summary>
    private bool TryAppend(CommandBatch batch, MoveMark mark, ReadOnlyMemory<byte> body, long now)
    {
        var term = context.Leadership.Term;
        var result = AppendResult.At(Lsn.None);
        if (mark is { Phase: MovePhase.Filling, Sequence: 0 }) result = _store.AppendFlushKeys(term, context.Stamp(), default);
        if (mark.Phase == MovePhase.Ready)
        {
            List<ReadOnlyMemory<byte>> slots = [];
            for (var from = new WireReader(body); from.Remaining > 0;) slots.Add(from.Bytes());
            SlotHandover.Import(_store, context.Router.Map[context.Shard].Keys, term, context.Stamp(), slots);
            (mark, body) = (mark with { Sequence = _store.LastLsn.Next.Value }, default);
        }

        byte[] source = SourceOf(body.Span, mark);
        if (!body.IsEmpty && _memory.RefusalOf(source, CollectionsMarshal.AsSpan(_operations), source.Length) is { } full)
        {
            batch.Replies.SetError(0, full);
            return false;
        }

        if (result.Refusal == AppendRefusal.None)
            result = _store.AppendKeys(term, context.Stamp(), default, source, CollectionsMarshal.AsSpan(_operations));
        if (!result.Appended)
        {
            batch.Replies.SetError(0, ShardErrors.Of(result.Refusal));
            return false;
        }

        _gate.Appended(mark);
        if (mark.Phase == MovePhase.Moving) _yieldsUntil = null;
        if (mark.Phase == MovePhase.Paused) execution.Scheduler!.Long.EndAll();
        if (mark.Phase == MovePhase.Open && mark.Move == _gate.BornIn) blocked.Lines?.GatherFrom(now);
        if (mark.Phase != MovePhase.Filling || mark.Sequence == 0)
            context.Logger.Info(
                "move {Move}: {Phase} at LSN {Lsn}", mark.Move, mark.Phase.ToString().ToLowerInvariant(), result.Lsn.Value);
        return true;
    }

    /// <summary>The encoded operations and then the mark. It lists them all.</summary>
    private byte[] SourceOf(ReadOnlySpan<byte> encoded, MoveMark mark)
    {
        byte[] value = mark.ToValue(), source = [.. encoded, .. MoveMark.Key, .. value];
        _operations.Clear();
        CopySorter.ListOperations(encoded, _operations);
        _operations.Add(new(KeyOperationKind.Put, encoded.Length, MoveMark.Key.Length, source.Length - value.Length, value.Length));
        return source;
    }
}
