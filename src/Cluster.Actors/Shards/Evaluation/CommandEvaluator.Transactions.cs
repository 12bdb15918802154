using Cluster.Actors.Shards.Core;
using Cluster.Storage;
using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

// MULTI … EXEC within the shard: evaluated at one point, one record (docs/design/commands.md#transactions).
internal sealed partial class CommandEvaluator
{
    private readonly WatchedKeys _watched = new();
    private InheritedWatches? _inherited;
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
        if (!TryFind(batch, index, out var lookup)) return Failed(lookup);
        // A record of this term that includes the key's last change. It is committed if possible, so that the next leader has it too.
        var position = Lsn.Max(Lsn.Max(_store.CommitLsn, _store.Terms.Last.First), lookup.PendingLsn);
        _watched.Watch(_store.HashOf(batch.Key(index)), position, lookup.Found);
        new WatchToken(_term.Value, position.Value).Write(batch.SetBulk(index, WatchToken.Bytes));
        // The token reveals no data. That of a deposed leader is older than it could be, which can only abort the transaction.
        return ReplyDependency.None;
    }

    private void ForgetWatches(Term term)
    {
        _watched.Clear();
        _watchedTerm = term;
    }

    /// <summary>If it returns false, the transaction has its reply or waits for a value.</summary>
    private bool AreWatchesUnchanged(CommandBatch batch, int index, ref ReplyDependency dependency)
    {
        bool isUnchanged = true;
        var inherited = _inherited ??= new InheritedWatches(_store);
        inherited.Clear();
        try
        {
            for (var reader = new TransactionReader(batch.Value(index)); reader.NextWatch();)
            {
                // Expiry is a change and gets a record (S11), whatever the transaction's outcome.
                var lookup = _store.Find(reader.Key);
                if (lookup.IsExpired(_clock.Now) && !TryAppendExpired(batch, index, reader.Key, ref lookup))
                {
                    dependency = ReplyDependency.None;
                    return false;
                }

                var (key, token) = (_store.HashOf(reader.Key), reader.Token);
                isUnchanged &= token.Term == _term.Value
                    ? _watched.IsUnchanged(key, new Lsn(token.Lsn))
                    : inherited.TryAdd(key, token, lookup);
                dependency = dependency.And(ReplyDependency.Look(lookup.PendingLsn));
            }
        }
        catch (CommandFormatException)
        {
            batch.SetError(index, "ERR the transaction is malformed"u8);
            dependency = ReplyDependency.None;
            return false;
        }

        if (isUnchanged)
        {
            isUnchanged = inherited.AreUnchanged(out long steps);
            TurnSteps += steps;
        }

        if (!isUnchanged) batch.SetNil(index);
        return isUnchanged;
    }

    private bool TryRunTransaction(CommandBatch batch, int index, ref ReplyDependency dependency)
    {
        var commands = CommandBatch.Rent();
        try
        {
            ReadCommands(batch, index, commands);
            long replyBytesMax = _replyBytesMax - CommandBatch.RepliesHeadBytes(commands.Count);
            for (int i = 0; i < commands.Count; i++)
            {
                dependency = dependency.And(EvaluateOne(commands, i));
                if (!Limiter.HasRoom(batch, index, commands.ReplyLength)) return false;
                if (commands.ReplyLength > replyBytesMax) throw StagedWrites.TooLarge();
            }

            commands.WriteReplies(batch.SetArray(index, commands.EncodedRepliesBytes));
            return true;
        }
        finally
        {
            commands.Release();
        }
    }

    /// <summary>Adds the strings that an interrupted transaction reads to the fetch. Returns false if they are too many bytes.</summary>
    private bool TryWantAll(CommandBatch batch, int index)
    {
        var commands = CommandBatch.Rent();
        ReadCommands(batch, index, commands);
        bool fits = LookAhead(commands, 0, int.MaxValue, reads: true);
        commands.Release();
        return fits;
    }

    private static void ReadCommands(CommandBatch batch, int index, CommandBatch commands)
    {
        var reader = new TransactionReader(batch.Value(index));
        while (reader.NextWatch())
        {
        }

        commands.ReadCommands(reader.Commands);
        if (commands.HasStamp) throw new CommandFormatException("the commands of a transaction have a stamp of their own");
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
}
