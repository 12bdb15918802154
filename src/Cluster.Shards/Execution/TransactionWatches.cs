using Cluster.Commands.Execution;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Wire;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution;

/// <summary>
/// WATCH, and its check before a transaction runs (docs/design/commands.md#transactions). The client's node keeps a token for each watch,
/// so a leader needs no state for a connection, and the next leader can still check it.
/// </summary>
internal sealed class TransactionWatches(BatchAppender appender, ShardStore store, StagedKeys staged)
{
    private readonly InheritedWatches _inherited = new(store);

    private long WatchTag => appender.Move?.WatchTag ?? 0;

    public ReplyDependency Watch(CommandBatch batch, int index, Term term)
    {
        // Delete an expired key before watching it, or the deletion would count as a change.
        if (!appender.TryFind(batch, index, out var lookup)) return ReplyDependency.None;
        // A record of this term that includes the key's last change. It is committed if possible, so that the next leader has it too.
        var position = Lsn.Max(Lsn.Max(store.CommitLsn, store.Terms.Last.First), lookup.PendingLsn);
        appender.Watched.Watch(store.Databases.IdOf(batch[index].Database, batch.Key(index)), position, lookup.Found);
        new WatchToken(term.Value ^ WatchTag, position.Value).Write(batch.Replies.SetBulk(index, WatchToken.Bytes));
        // The token reveals no data. That of a deposed leader is older than it could be, which can only abort the transaction.
        return ReplyDependency.None;
    }

    /// <summary>If it returns false, the transaction has its reply.</summary>
    public bool AreUnchanged(CommandBatch batch, int index, Term term, ref ReplyDependency dependency)
    {
        bool isUnchanged = true;
        _inherited.Clear();
        try
        {
            for (var reader = new TransactionReader(batch.Value(index)); reader.NextWatch();)
            {
                // Expiry is a change and gets a record (S11), whatever the transaction's outcome.
                var key = store.Databases.IdOf(reader.Database, reader.Key);
                var token = reader.Token with { Term = reader.Token.Term ^ WatchTag };
                var lookup = store.Databases.Find(key);
                if (lookup.IsExpired(appender.CommandTime)
                    && !appender.TryAppendExpired(batch, index, reader.Database, reader.Key, ref lookup))
                {
                    dependency = ReplyDependency.None;
                    return false;
                }

                isUnchanged &= !(KeyTags.HasFieldExpiry(lookup.Tag) && HasDueField(batch, reader.Database, reader.Key));
                isUnchanged &= token.Term == term.Value
                    ? appender.Watched.IsUnchanged(key, new Lsn(token.Lsn))
                    : _inherited.TryAdd(key, token, lookup);
                dependency = dependency.And(ReplyDependency.Look(lookup.PendingLsn));
            }
        }
        catch (CommandFormatException)
        {
            batch.Replies.SetError(index, "ERR the transaction is malformed"u8);
            dependency = ReplyDependency.None;
            return false;
        }

        if (isUnchanged)
        {
            isUnchanged = _inherited.AreUnchanged(out long steps);
            staged.TurnSteps += steps;
        }

        if (!isUnchanged) batch.Replies.SetNil(index);
        return isUnchanged;
    }

    /// <summary>The expiry of a field is a change, also before it has a record. A head on disk interrupts the command.</summary>
    private bool HasDueField(CommandBatch batch, int database, ReadOnlySpan<byte> key)
    {
        appender.OpenStaged(batch);
        try
        {
            staged.Database = database;
            return staged.Keyspace.Peek(key) is not { Expiries.IsDue: false };
        }
        finally
        {
            staged.Close();
        }
    }
}
