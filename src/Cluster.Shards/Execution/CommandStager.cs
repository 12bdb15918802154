using Cluster.Commands.Execution;
using Cluster.Commands.Requests;
using Cluster.Commands.Table;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Execution;

/// <summary>
/// Runs commands against staged keys and sets their replies. It appends nothing, so a leader, its workers and a replica that serves reads
/// all use it. One thread at a time.
/// </summary>
/// <param name="faulted">Gets the cause when a command fails unexpectedly.</param>
internal sealed class CommandStager(StagedKeys staged, ReplyLimiter limiter, Action<Exception> faulted)
{
    /// <summary>Bytes of all replies of one transaction.</summary>
    private const int TransactionReplyBytesMax = 192 << 20;

    /// <summary>The limit for a forwarded command. Its reply must fit in one message with the earlier replies.</summary>
    private const int ForwardedReplyBytesMax = MessageLimits.BytesMax - (64 << 10);

    private const string FullTransaction = "EXECABORT Transaction discarded because of: " + MemoryRules.Full;

    private readonly ReplyBuffer _reply = new(staged.Keyspace);
    private long _replyBytesMax;
    private bool _isFull;

    public StagedKeys Staged => staged;

    public DataGate? Gate { get; init; }

    public WaitRequest Wait { get; } = new();

    /// <summary>A <see cref="CommandKind.Call"/> has run since the keys were opened.</summary>
    public bool HasCalled { get; private set; }

    /// <summary>On the shard's actor. The caller closes <see cref="Staged"/>.</summary>
    public void Open(KeyView view, CommandBatch batch, long now, ValueFetch? fetched = null)
    {
        staged.Open(view, batch.Shard, now, fetched);
        (HasCalled, staged.Accesses.NoTouch) = (false, batch.NoTouch);
        _isFull = view != KeyView.Committed && Gate is { IsFull: true };
        _replyBytesMax = batch.Owner is ForwardOrigin ? ForwardedReplyBytesMax - batch.Replies.ExpectedBytes : TransactionReplyBytesMax;
    }

    /// <summary>Answers a read from committed keys. Returns false if it needs the disk or too many steps.</summary>
    public bool TryReadCommitted(CommandBatch batch, int index, long now, ValueFetch? fetched = null)
    {
        Open(KeyView.Committed, batch, now, fetched);
        try
        {
            TryRun(batch, index, out _);
            staged.Nested.ReportDenials(batch);
            staged.Accesses.Apply(hasRecord: false);
            return true;
        }
        catch (CommandInterruptedException)
        {
            return false;
        }
        finally
        {
            staged.Close();
        }
    }

    /// <summary>Sets the command's reply. Returns false if it is refused or deferred, and its writes must be dropped.</summary>
    public bool TryRun(CommandBatch batch, int index, out ReplyDependency dependency)
    {
        dependency = ReplyDependency.None;
        staged.Nested.Begin(batch, index);
        try
        {
            if (batch[index].Kind == CommandKind.Transaction) return TryRunTransaction(batch, index, ref dependency);
            if (_isFull && DataGate.AddsData(batch, index))
            {
                batch.Replies.SetError(index, MemoryRules.Full);
                return false;
            }

            staged.IsShort = CommandKinds.IsRequest(batch[index].Kind);
            // As for a plain SET, the connection has counted the copy of these arguments in the record.
            if (batch[index].Kind != CommandKind.Call) staged.UseMemory(-batch[index].ValueLength);
            dependency = RunOne(batch, index);
            return !batch.Replies.IsDeferred(index);
        }
        catch (CommandLimitException limit)
        {
            batch.Replies.SetError(index, limit.Message);
        }
        catch (CommandFormatException)
        {
            batch.Replies.SetError(index, "ERR the transaction is malformed"u8);
        }
        catch (OutOfMemoryException)
        {
            batch.Replies.SetNoMemory(index);
        }
        catch (Exception fault) when (CommandCall.IsFault(fault))
        {
            // Nothing outside the staged writes has changed, so the shard goes on. Its other keys do not depend on a damaged one.
            faulted(fault);
            batch.Replies.SetError(index, "ERR the command has failed and changed nothing; the log of the shard's leader has the cause"u8);
        }
        finally
        {
            _reply.Reset();
        }

        return false;
    }

    private bool TryRunTransaction(CommandBatch batch, int index, ref ReplyDependency dependency)
    {
        var commands = CommandBatch.Rent();
        try
        {
            batch.Arguments.ReadTransaction(index, commands);
            for (int i = 0; _isFull && i < commands.Count; i++)
                if (DataGate.AddsData(commands, i)) throw new CommandLimitException(FullTransaction);
            long replyBytesMax = _replyBytesMax - BatchCodec.RepliesHeadBytes(commands.Count);
            for (int i = 0; i < commands.Count; i++)
            {
                int before = commands.Replies.Length;
                dependency = dependency.And(RunOne(commands, i));
                staged.UseMemory(2L * (commands.Replies.Length - before));
                if (!limiter.HasRoom(batch, index, commands.Replies.Length)) return false;
                if (commands.Replies.Length > replyBytesMax)
                    throw new CommandLimitException($"ERR the transaction is too large: its replies exceed {replyBytesMax >> 20} MiB");
            }

            commands.Codec.WriteReplies(batch.Replies.SetArray(index, commands.Codec.RepliesBytes));
            return true;
        }
        finally
        {
            commands.Release();
        }
    }

    private ReplyDependency RunOne(CommandBatch batch, int index)
    {
        var kind = batch[index].Kind;
        staged.Database = batch[index].Database;
        if (kind == CommandKind.Call) return Call(batch, index);
        if (CommandKinds.IsRequest(kind))
        {
            var request = batch.Arguments.RequestAt(index);
            staged.Accesses.BeginCommand(MemoryRules.AccessOf(request));
            batch.Replies.SetReply(index, KeyRequests.Run(staged.Keyspace, request));
            return batch[index].IsPlainSet ? ReplyDependency.None : ReplyDependency.Look(staged.Seen);
        }

        if (kind != CommandKind.SetMany) batch.Replies.SetError(index, "ERR Command not allowed inside a transaction"u8);
        else if (batch[index].ValueLength == 0) batch.Replies.SetError(index, "ERR wrong number of arguments"u8);
        else
        {
            staged.Accesses.BeginCommand(KeyAccess.Touches);
            for (var pairs = batch.Arguments.Pairs(index); pairs.Next();)
                KeyRequests.Run(staged.Keyspace, new KeyRequest(KeyAction.Set, pairs.Key) { Value = pairs.Value });
            batch.Replies.SetOk(index);
        }

        return ReplyDependency.None;
    }

    private ReplyDependency Call(CommandBatch batch, int index)
    {
        HasCalled = true;
        var arguments = batch.Arguments.CallArguments(index);
        if (DataCommands.Find(arguments[0]) is not { } command || !command.Accepts(arguments.Count))
        {
            batch.Replies.SetError(index, "ERR the shard's leader does not know this command: it runs another build"u8);
            return ReplyDependency.None;
        }

        _reply.Clear();
        staged.Events.BeginCommand();
        // A TYPE without a name only opens a command on several keys (C2).
        staged.Accesses.BeginCommand(command.Access == KeyAccess.Counts && arguments[1].IsEmpty ? KeyAccess.None : command.Access);
        (staged.Keyspace.RefusesData, staged.Keyspace.MayUseReserve) = (_isFull, false);
        staged.Keyspace.MayEvict = Gate is { MayEvict: true };
        staged.Nested.ReportsReads = (batch[index].Flags & CommandFlags.ReportsReads) != 0;
        staged.Nested.RunFor(batch, index);
        staged.Keyspace.Wait = batch.Arguments.IsTry(index) ? Wait.Clear() : null;
        CommandCall.Run(command, arguments, staged.Keyspace, (batch[index].Flags & CommandFlags.Resp3) != 0 ? 3 : 2, _reply);
        var reply = _reply.Span;
        bool hasWritten = !staged.Writes.Operations.IsEmpty || staged.Events.HasMessage;
        // A retry needs the reply of a write in one page (C20).
        if (hasWritten && reply.Length > ReplyBuffer.BytesMax) throw ReplyBuffer.TooLarge("65 MiB, the limit after a write");
        if (reply.Length > _replyBytesMax) throw ReplyBuffer.TooLarge($"the {_replyBytesMax >> 20} MiB that are left for its pipeline");
        if (!limiter.HasRoom(batch, index, reply.Length)) return ReplyDependency.None;
        if (reply[0] == '-') batch.Replies.SetDataError(index, reply[1..^2]);
        else if (!TrySetWaitReply(batch, index)) batch.Replies.SetResp(index, reply, hasWritten);
        return ReplyDependency.Look(staged.Seen);
    }

    /// <summary>Returns false if the command that has just run does not wait.</summary>
    private bool TrySetWaitReply(CommandBatch batch, int index)
    {
        if (staged.Keyspace.Wait is not { Terms: { } terms } wait) return false;
        var reply = batch.Replies.SetBulk(index, WaitReply.Bytes + wait.Replacements.Length);
        new WaitReply(0, 0, IsInconclusive: false, terms.Kind, terms.Type, terms.FirstKey, terms.Keys, terms.Group).WriteTo(reply);
        wait.Replacements.Span.CopyTo(reply[WaitReply.Bytes..]);
        return true;
    }
}
