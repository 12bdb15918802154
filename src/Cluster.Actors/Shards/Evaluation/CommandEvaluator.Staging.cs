using System.Text;
using Cluster.Actors.Shards.Core;
using Cluster.Storage;
using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

// Commands whose writes are staged and then appended as one record: transactions, data commands, and writes that replace a collection
// with pages (docs/design/collections.md).
internal sealed partial class CommandEvaluator
{
    /// <summary>Bytes of all replies of one transaction.</summary>
    private const int TransactionReplyBytesMax = 192 << 20;

    /// <summary>The limit for a forwarded command. Its reply must fit in one message with the earlier replies.</summary>
    private const int ForwardedReplyBytesMax = Peers.PeerItem.BytesMax - (64 << 10);

    /// <summary>
    /// Appending and committing a page takes several times as long as changing it. That counts against the turn, but not against the
    /// command, because a worker could not take it over.
    /// </summary>
    private const int StepsPerOperation = 40;

    /// <summary>The limit on batches per wake-up suffices for smaller records.</summary>
    private const int FewOperations = 64;

    private readonly StagedKeys _staged;
    private readonly NestedCommands _nested;
    private readonly ReplyBuffer _reply;
    private long _replyBytesMax;

    /// <summary>Relative expiry times of the staged commands count from here.</summary>
    private long _stagedExpiryBase;

    /// <summary>The staged evaluation includes a data command.</summary>
    private bool _hasCalled;

    /// <summary>The last evaluation stopped at a command that takes too long for the actor.</summary>
    public bool NeedsWorker { get; private set; }

    /// <summary>The last evaluation stopped because the steps of this turn are spent.</summary>
    public bool NeedsTurn { get; private set; }

    /// <inheritdoc cref="StagedKeys.TurnSteps"/>
    public long TurnSteps { get => _staged.TurnSteps; set => _staged.TurnSteps = value; }

    public bool IsTurnSpent => TurnSteps > StepsMax;

    /// <summary>The command at which the last evaluation stopped may run on a worker.</summary>
    public bool MayUseWorker { get; private set; }

    /// <summary>The result for the first command of the next evaluation, if a worker has run it.</summary>
    public LongCommand? Finished { get; set; }

    /// <summary>An unexpected failure of a data command that is not logged yet.</summary>
    public Exception? Fault { get; private set; }

    public Keyspace Keyspace => _staged.Keyspace;

    public void LogFault(IShardJournal journal)
    {
        if (Fault is not null)
            journal.Error(Fault, "a command has failed and changed nothing; its key may be damaged: run `cluster verify`");
        Fault = null;
    }

    /// <summary>Prepares a command of the batch for a worker. No record that changes keys may be pending.</summary>
    public LongCommand BeginLong(CommandBatch batch, int index, IShardMailbox mailbox)
    {
        Invariant.Check(_store.LastPendingLsn.IsNone, "C19: a worker sees every appended key");
        var own = new CommandEvaluator(_store, _clock, _defaultPolicy)
        {
            Shards = Shards,
            Events = Events,
            AllowsEndBuffers = AllowsEndBuffers,
            _policy = _policy,
        };
        own.Keyspace.Scripts = Keyspace.Scripts;
        own.Open(KeyView.Frozen, batch, _clock.Now);
        return new LongCommand(own, batch, index, _store.KeysVersion, mailbox);
    }

    /// <summary>For the evaluator of a <see cref="LongCommand"/>, on its worker.</summary>
    public void RunLong(CommandBatch standIn) => TryRunStaged(standIn, 0, out _);

    /// <summary>For the evaluator of a <see cref="LongCommand"/>. Any thread.</summary>
    public void Stop(string error) => _staged.StopReason = error;

    /// <summary>For the evaluator of a <see cref="LongCommand"/>, once the worker is done with it.</summary>
    public void EndLong() => _staged.Close();

    /// <summary>Answers a reading data command from committed keys. Returns false if it needs the disk or too many steps.</summary>
    public bool TryReadCommitted(CommandBatch batch, int index, long now)
    {
        Open(KeyView.Committed, batch, now);
        try
        {
            TryRunStaged(batch, index, out _);
            return true;
        }
        catch (CommandInterruptedException)
        {
            return false;
        }
        finally
        {
            _staged.Close();
        }
    }

    /// <summary>Evaluates a command that a script has called.</summary>
    internal void EvaluateNested(CommandBatch batch, int index) => EvaluateOne(batch, index);

    private void Open(KeyView view, CommandBatch batch, long now)
    {
        _staged.Open(view, batch.Shard, now, view == KeyView.Newest ? _fetched : null);
        _stagedExpiryBase = ExpiryBase(now);
        _hasCalled = false;
        _replyBytesMax = batch.Owner is ForwardOrigin ? ForwardedReplyBytesMax - batch.ExpectedReplyBytes : TransactionReplyBytesMax;
    }

    private bool MustWaitForTurn(CommandBatch batch, int index) =>
        batch[index].Kind is CommandKind.Transaction or CommandKind.Call && !batch.IsAnswered(index) && Finished?.Index != index;

    private bool IsStaged(CommandBatch batch, int index)
    {
        var kind = batch[index].Kind;
        if (kind is CommandKind.Transaction or CommandKind.Call) return true;
        if (!_store.MayHavePages) return false;
        if (kind is CommandKind.Set or CommandKind.Delete or CommandKind.Expire) return KeyTags.HasPages(_store.Find(batch.Key(index)).Tag);
        if (kind != CommandKind.SetMany) return false;
        for (var pairs = batch.Pairs(index); pairs.Next();)
            if (KeyTags.HasPages(_store.Find(pairs.Key).Tag)) return true;
        return false;
    }

    private ReplyDependency EvaluateStaged(CommandBatch batch, int index)
    {
        var watches = ReplyDependency.None;
        if (batch[index].Kind == CommandKind.Transaction && !AreWatchesUnchanged(batch, index, ref watches)) return watches;
        if (Finished is { } finished && finished.Index == index && finished.KeysVersion == _store.KeysVersion)
        {
            var looked = watches.And(ReplyDependency.Look(Lsn.None));
            if (!Limiter.HasRoom(batch, index, finished.StandIn.ReplyLength)) return ReplyDependency.None;
            batch.CopyReply(index, finished.StandIn, 0);
            return batch.IsRefused(index) ? ReplyDependency.None : AppendStaged(batch, index, finished.Evaluator, looked);
        }

        _fetched?.Used.Clear();
        Open(KeyView.Newest, batch, _clock.Now);
        try
        {
            return TryRunStaged(batch, index, out var own) ? AppendStaged(batch, index, this, watches.And(own)) : ReplyDependency.None;
        }
        catch (CommandInterruptedException)
        {
            batch.ReplyAt(index) = default;
            (_wanted, _staged.Missing) = (_staged.Missing, null);
            (NeedsWorker, MayUseWorker) = (_wanted is null, _hasCalled);
            if (_wanted is not null) WantEarlierValues(batch, index);
            return ReplyDependency.None;
        }
        finally
        {
            _staged.Close();
        }
    }

    /// <summary>Sets the command's reply. Returns false if it is refused or deferred, and its writes must be dropped.</summary>
    private bool TryRunStaged(CommandBatch batch, int index, out ReplyDependency dependency)
    {
        dependency = ReplyDependency.None;
        try
        {
            if (batch[index].Kind == CommandKind.Transaction) return TryRunTransaction(batch, index, ref dependency);
            dependency = EvaluateOne(batch, index);
            return !batch.IsDeferred(index);
        }
        catch (CommandLimitException limit)
        {
            batch.SetError(index, Encoding.UTF8.GetBytes(limit.Message));
        }
        catch (CommandFormatException)
        {
            batch.SetError(index, "ERR the transaction is malformed"u8);
        }
        catch (OutOfMemoryException)
        {
            batch.SetNoMemory(index);
        }
        catch (Exception fault) when (_hasCalled && fault is InvalidDataException or ArgumentException or IndexOutOfRangeException
            or ArithmeticException or InvalidCastException or NullReferenceException or KeyNotFoundException)
        {
            // Nothing outside the staged writes has changed, so the shard goes on. Its other keys do not depend on a damaged one.
            Fault = fault;
            batch.SetError(index, "ERR the command has failed and changed nothing; the log of the shard's leader has the cause"u8);
        }
        finally
        {
            _reply.Reset();
        }

        return false;
    }

    private ReplyDependency Call(CommandBatch batch, int index)
    {
        _hasCalled = true;
        var arguments = batch.CallArguments(index);
        if (_nested.Find(arguments[0]) is not DataCommand command || !command.Accepts(arguments.Count))
        {
            batch.SetError(index, "ERR the shard's leader does not know this command: it runs another build"u8);
            return ReplyDependency.None;
        }

        _reply.Clear();
        BeginCall(batch[index].Flags);
        _nested.RunAs(batch.CallerOf(index));
        _staged.Keyspace.Wait = batch.IsTry(index) ? _wait.Clear() : null;
        CommandCall.Run(command, arguments, _staged.Keyspace, (batch[index].Flags & CommandFlags.Resp3) != 0 ? 3 : 2, _reply);
        var reply = _reply.Span;
        if (reply.Length > _replyBytesMax) throw ReplyBuffer.TooLarge();
        if (!Limiter.HasRoom(batch, index, reply.Length)) return ReplyDependency.None;
        if (reply[0] == '-') batch.SetDataError(index, reply[1..^2]);
        else if (!TrySetWaitReply(batch, index)) batch.SetResp(index, reply, hasWritten: !_staged.Writes.Operations.IsEmpty);
        return ReplyDependency.Look(_staged.Seen);
    }

    /// <param name="from">The evaluator that has staged the writes.</param>
    private ReplyDependency AppendStaged(CommandBatch batch, int index, CommandEvaluator from, in ReplyDependency dependency)
    {
        var writes = from._staged.Writes;
        if (writes.Operations.IsEmpty)
        {
            KeepWithoutRecord(batch, from._staged.Events);
            return dependency;
        }

        // A page for the replies must not share a record with the system keys of stored scripts.
        bool isSystem = SystemKeys.Contains(writes.Bytes.Slice(writes.Operations[0].KeyOffset, writes.Operations[0].KeyLength));
        // A read has only deleted expired keys. That is no client's write, so it has no stamp, no policy and no unknown outcome.
        bool isWrite = batch[index].IsWrite;
        var session = isWrite ? Write(batch, index, from._hasCalled && !isSystem ? writes : null) : default;
        var result = _store.AppendKeys(_term, _store.Stamp(_clock), session, writes.Bytes, writes.Operations, writes.Hashes);
        if (isWrite || !result.Appended) Appended(batch, index, result);
        if (!result.Appended) return ReplyDependency.None;
        if (from == this && batch[index].Kind == CommandKind.Call) _staged.NoteAppended();
        // Other commands have waited for a long one already, so its record does not hold them up further.
        if (from == this && _hasCalled && writes.Operations.Length > FewOperations)
            TurnSteps += (long)writes.Operations.Length * StepsPerOperation;
        // In this order, so that a key which a script has read and then written is invalidated.
        Events?.Add(result.Lsn, batch.Stamp.Id, from._staged.Events);
        NoteChanges(batch, writes.Bytes, writes.Operations, result.Lsn);
        // S11: under every policy, the reply waits until the delete of an expired key is committed.
        var seen = from._staged.HasExpired || !isWrite ? dependency.And(ReplyDependency.Look(result.Lsn)) : dependency;
        return isWrite ? seen.And(ReplyDependency.BlindWrite(result.Lsn, _policy)) : seen;
    }

    /// <summary>An interrupted command starts again, so the next fetch must hold what it has read from the last one too.</summary>
    private void WantEarlierValues(CommandBatch batch, int index)
    {
        bool fits = _fetched?.TryAddUsedTo(_wanted!) != false && (batch[index].Kind != CommandKind.Transaction || TryWantAll(batch, index));
        if (fits) return;
        TakeWanted()!.Release();
        if (_hasCalled) NeedsWorker = true;
        else batch.SetError(index, "ERR the transaction reads too many bytes that are not in memory"u8);
    }

    private void NoteChanges(CommandBatch batch, ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations, Lsn lsn)
    {
        Events?.Changed(lsn, batch.Stamp.Id, source, operations);
        if (_watched.IsEmpty) return;
        foreach (ref readonly var operation in operations)
            _watched.Changed(_store.HashOf(source.Slice(operation.KeyOffset, operation.KeyLength)), lsn);
    }
}
