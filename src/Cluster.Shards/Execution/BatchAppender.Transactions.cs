using Cluster.Shards.Execution.Staging;

namespace Cluster.Shards.Execution;

// WATCH, and its check before a transaction runs (docs/design/commands.md#transactions).
internal sealed partial class BatchAppender
{
    private readonly WatchedKeys _watched;
    private InheritedWatches? _inherited;

    public WatchedKeys Watched => _watched;

    private long WatchTag => Move?.WatchTag ?? 0;

    private ReplyDependency Watch(CommandBatch batch, int index)
    {
        // Delete an expired key before watching it, or the deletion would count as a change.
        if (!TryFind(batch, index, out var lookup)) return ReplyDependency.None;
        // A record of this term that includes the key's last change. It is committed if possible, so that the next leader has it too.
        var position = Lsn.Max(Lsn.Max(_store.CommitLsn, _store.Terms.Last.First), lookup.PendingLsn);
        _watched.Watch(_store.Databases.IdOf(batch[index].Database, batch.Key(index)), position, lookup.Found);
        new WatchToken(_term.Value ^ WatchTag, position.Value).Write(batch.SetBulk(index, WatchToken.Bytes));
        // The token reveals no data. That of a deposed leader is older than it could be, which can only abort the transaction.
        return ReplyDependency.None;
    }

    /// <summary>If it returns false, the transaction has its reply.</summary>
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
                var key = _store.Databases.IdOf(reader.Database, reader.Key);
                var token = reader.Token with { Term = reader.Token.Term ^ WatchTag };
                var lookup = _store.Databases.Find(key);
                if (lookup.IsExpired(CommandTime) && !TryAppendExpired(batch, index, reader.Database, reader.Key, ref lookup))
                {
                    dependency = ReplyDependency.None;
                    return false;
                }

                isUnchanged &= !(KeyTags.HasFieldExpiry(lookup.Tag) && HasDueField(batch, reader.Database, reader.Key));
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
            _staged.TurnSteps += steps;
        }

        if (!isUnchanged) batch.SetNil(index);
        return isUnchanged;
    }

    /// <summary>The expiry of a field is a change, also before it has a record. A head on disk interrupts the command.</summary>
    private bool HasDueField(CommandBatch batch, int database, ReadOnlySpan<byte> key)
    {
        Stager.Open(KeyView.Newest, batch, CommandTime, _fetched);
        try
        {
            _staged.Database = database;
            return Keyspace.Peek(key) is not { Expiries.IsDue: false };
        }
        finally
        {
            _staged.Close();
        }
    }
}
