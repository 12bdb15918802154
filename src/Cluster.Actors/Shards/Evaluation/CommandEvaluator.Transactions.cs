using Cluster.Actors.Shards.Core;
using Cluster.Storage;
using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

// MULTI … EXEC within the shard: evaluated at one point, one record (docs/design/commands.md#transactions).
internal sealed partial class CommandEvaluator
{
    /// <summary>Bytes of all replies of one transaction.</summary>
    private const int TransactionReplyBytesMax = 192 << 20;

    /// <summary>The limit for a forwarded transaction. Its reply must fit in one message with the earlier replies.</summary>
    private const int ForwardedReplyBytesMax = Peers.PeerItem.BytesMax - (64 << 10);

    /// <summary>The bytes that one transaction may read. It blocks the shard meanwhile.</summary>
    private const long TransactionReadBytesMax = 1L << 30;

    private readonly StagedWrites _staged = new(store);
    private readonly WatchedKeys _watched = new();
    private Term _watchedTerm;

    public WatchedKeys Watched => _watched;

    private ReplyDependency Watch(CommandBatch batch, int index)
    {
        if (_staged.IsOpen)
        {
            batch.SetError(index, "ERR WATCH inside MULTI is not allowed"u8);
            return ReplyDependency.None;
        }

        // Delete an expired key before watching it, or the deletion would count as a change.
        if (!TryFind(batch, index, out var lookup)) return ReplyDependency.None;
        _watched.Watch(store.HashOf(batch.Key(index)), store.LastLsn, lookup.Found);
        new WatchToken(_term.Value, store.LastLsn.Value).Write(batch.SetBulk(index, WatchToken.Bytes));
        // The token reveals no data, and is useless if this replica is no longer the leader.
        return ReplyDependency.None;
    }

    private void ForgetWatches(Term term)
    {
        _watched.Clear();
        _watchedTerm = term;
    }

    private ReplyDependency Transaction(CommandBatch batch, int index)
    {
        var commands = CommandBatch.Rent();
        _staged.Open();
        try
        {
            return Transaction(batch, index, commands);
        }
        catch (CommandFormatException)
        {
            batch.SetError(index, "ERR the transaction is malformed"u8);
            return ReplyDependency.None;
        }
        catch (OutOfMemoryException) when (!batch[index].IsWrite)
        {
            TakeWanted()?.Release();
            batch.SetNoMemory(index);
            return ReplyDependency.None;
        }
        finally
        {
            _staged.Close();
            commands.Release();
        }
    }

    private ReplyDependency Transaction(CommandBatch batch, int index, CommandBatch commands)
    {
        var reader = new TransactionReader(batch.Value(index));
        var dependency = ReplyDependency.None;
        bool isUnchanged = true;
        while (reader.NextWatch())
        {
            var lookup = store.Find(reader.Key);
            if (lookup.IsExpired(clock.Now))
            {
                // Expiry is a change and gets a record (S11), whatever the transaction's outcome.
                var ended = AppendExpired(reader.Key);
                if (!ended.Appended)
                {
                    batch.SetError(index, ShardErrors.Of(ended.Refusal));
                    return ReplyDependency.None;
                }

                HasExpired = true;
                lookup = new KeyLookup(false, ended.Lsn, default);
            }

            isUnchanged &= reader.Token.Term == _term.Value && _watched.IsUnchanged(store.HashOf(reader.Key), new Lsn(reader.Token.Lsn));
            dependency = dependency.And(ReplyDependency.Look(lookup.PendingLsn));
        }

        commands.ReadCommands(reader.Commands);
        if (commands.HasStamp) throw new CommandFormatException("the commands of a transaction have a stamp of their own");
        if (!isUnchanged)
        {
            batch.SetNil(index);
            return dependency;
        }

        long replyBytesMax = batch.Owner is ForwardOrigin
            ? ForwardedReplyBytesMax - batch.ExpectedReplyBytes - CommandBatch.RepliesHeadBytes(commands.Count)
            : TransactionReplyBytesMax;
        _readBytes = 0;
        for (int i = 0; i < commands.Count; i++)
        {
            dependency = dependency.And(EvaluateOne(commands, i));
            if (_wanted is not null) return WantAll(batch, index, commands);
            if (!Limiter.HasRoom(batch, index, commands.ReplyLength)) return ReplyDependency.None;
            if (!_staged.IsTooLarge && commands.ReplyLength <= replyBytesMax && _readBytes <= TransactionReadBytesMax) continue;
            batch.SetError(index, "ERR the transaction is too large"u8);
            return ReplyDependency.None;
        }

        commands.WriteReplies(batch.SetArray(index, commands.EncodedRepliesBytes));
        if (!_staged.Operations.IsEmpty)
        {
            var result = store.AppendKeys(_term, store.Stamp(clock), Write(batch, index), _staged.Bytes, _staged.Operations);
            if (!Appended(batch, index, result)) return ReplyDependency.None;
            NoteChanges(_staged.Bytes, _staged.Operations, result.Lsn);
            dependency = dependency.And(ReplyDependency.BlindWrite(result.Lsn, _policy));
        }

        return dependency;
    }

    /// <summary>
    /// Discards the evaluation, which has appended nothing. Fetches all the transaction's values at once, including earlier ones, because
    /// it restarts from the beginning.
    /// </summary>
    private ReplyDependency WantAll(CommandBatch batch, int index, CommandBatch commands)
    {
        if (LookAhead(commands, 0, int.MaxValue, reads: true)) return ReplyDependency.None;
        TakeWanted()?.Release();
        batch.SetError(index, "ERR the transaction reads too many bytes that are not in memory"u8);
        return ReplyDependency.None;
    }

    private ReplyDependency GetStaged(CommandBatch batch, int index, KeyLookup lookup)
    {
        var key = batch.Key(index);
        if (lookup.Found && !TryReadValue(key, ref lookup)) return ReplyDependency.None;
        if (!lookup.Found) CommittedReader.SetAbsent(batch, index);
        else if (batch[index].Kind == CommandKind.Get) batch.SetBulk(index, _value.Written);
        else
        {
            var (offset, length) = CommittedReader.RangeOf(batch.Value(index), _value.Length);
            batch.SetBulk(index, _value.Slice(offset, length));
        }

        return ReplyDependency.Look(lookup.PendingLsn);
    }

    private void NoteChanges(ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations, Lsn lsn)
    {
        if (_watched.IsEmpty) return;
        foreach (ref readonly var operation in operations)
            _watched.Changed(store.HashOf(source.Slice(operation.KeyOffset, operation.KeyLength)), lsn);
    }
}
