using Cluster.Shards.Execution.Staging;
using Cluster.Shards.PubSub;

namespace Cluster.Shards.Execution;

// A command's writes are staged, and then appended as one record (docs/design/collections.md).
internal sealed partial class BatchAppender
{
    /// <summary>
    /// Appending and committing a page takes several times as long as changing it. That counts against the turn, but not against the
    /// command, because a worker could not take it over.
    /// </summary>
    private const int StepsPerOperation = 40;

    /// <summary>The limit on batches per wake-up suffices for smaller records.</summary>
    private const int FewOperations = 64;

    /// <summary>Prepares a command of the batch for a worker. No record that changes keys may be pending.</summary>
    public LongCommand BeginLong(CommandBatch batch, int index, IShardMailbox mailbox)
    {
        Invariant.Check(_store.LastPendingLsn.IsNone, "C19: a worker sees every appended key");
        var keys = new StagedKeys(_store, _clock) { Router = Router, Events = { Broker = Events?.Broker }, Nested = { Move = Move } };
        keys.Nested.Code = Code;
        (keys.Keyspace.Scripts, keys.Keyspace.AllowsEndBuffers) = (Keyspace.Scripts, AllowsEndBuffers);
        (keys.Keyspace.AllowsLevel7, keys.Keyspace.RemovedAtOnceMax) = (Keyspace.AllowsLevel7, Keyspace.RemovedAtOnceMax);
        bool pagesStrings = Keyspace.PagesStrings();
        (keys.Keyspace.PagesStrings, keys.Keyspace.StringPageBits) = (() => pagesStrings, Keyspace.StringPageBits);
        keys.Accesses.Traffic = _staged.Accesses.Traffic;
        var command = new LongCommand(keys, Limiter, Stager.Gate, batch, index, _store.KeysVersion, mailbox);
        command.Stager.Open(KeyView.Frozen, batch, _clock.Now);
        return command;
    }

    /// <summary>A try of a blocking command (docs/design/blocking.md).</summary>
    private ReplyDependency EvaluateTry(CommandBatch batch, LongCommand? finished)
    {
        if ((batch[0].Flags & CommandFlags.Withdrawn) != 0)
        {
            batch.SetError(0, ShardErrors.Withdrawn);
            return ReplyDependency.None;
        }

        var lines = _watched.Lines!;
        lines.BeginTry(batch);
        Stager.Wait.Order = (batch[0].Flags & CommandFlags.LastTry) != 0 ? null : lines;
        var dependency = EvaluateStaged(batch, 0, finished);
        return lines.EndTry(batch, Stager.Wait.Terms?.Count ?? 1) || batch[0].AppendedLsn > 0 ? dependency : ReplyDependency.None;
    }

    private ReplyDependency EvaluateStaged(CommandBatch batch, int index, LongCommand? finished)
    {
        var watches = ReplyDependency.None;
        if (batch[index].Kind == CommandKind.Transaction && !AreWatchesUnchanged(batch, index, ref watches)) return watches;
        if (finished?.Index == index && finished.KeysVersion == _store.KeysVersion && !finished.Stager.Staged.Nested.AwaitsCode
            && finished.Stager.Staged.Keyspace.PagesStrings() == Keyspace.PagesStrings())
        {
            var looked = watches.And(ReplyDependency.Look(Lsn.None));
            if (!Limiter.HasRoom(batch, index, finished.StandIn.ReplyLength)) return ReplyDependency.None;
            batch.CopyReply(index, finished.StandIn, 0);
            finished.Stager.Staged.Nested.ReportDenials(batch);
            return batch.IsRefused(index) ? ReplyDependency.None : AppendStaged(batch, index, finished.Stager, looked);
        }

        Stager.Open(KeyView.Newest, batch, CommandTime, _fetched);
        try
        {
            bool hasRun = Stager.TryRun(batch, index, out var own);
            if (!batch.IsDeferred(index)) _staged.Nested.ReportDenials(batch);
            return hasRun ? AppendStaged(batch, index, Stager, watches.And(own)) : ReplyDependency.None;
        }
        finally
        {
            _staged.Close();
        }
    }

    /// <param name="isRun">The record also holds the writes of earlier commands.</param>
    private ReplyDependency AppendStaged(CommandBatch batch, int index, CommandStager from, ReplyDependency dependency, bool isRun = false)
    {
        var writes = from.Staged.Writes;
        if (writes.Operations.IsEmpty && !(from.Staged.Events.HasMessage && batch.HasStamp && batch[index].IsWrite))
        {
            from.Staged.Accesses.Apply(hasRecord: false);
            KeepWithoutRecord(batch, from.Staged.Events);
            return dependency;
        }

        // A page for the replies must not share a record with the system keys of stored scripts.
        bool isSystem = writes.Operations is [var first, ..] && SystemKeys.Contains(writes.KeyOf(first));
        // A read has only deleted expired keys. That is no client's write, so it has no stamp, no policy and no unknown outcome.
        bool isWrite = batch[index].IsWrite;
        var alone = batch[index].Kind == CommandKind.Call && !isRun ? DataCommands.Find(batch.CallArguments(index)[0]) : null;
        var traits = alone is null ? default : from.Staged.Keyspace.MayUseReserve ? CommandTraits.Moves : alone.Traits;
        if (isWrite && _gate.RefusalOf(writes.Bytes, writes.Operations, writes.Bytes.Length, traits) is { } error)
        {
            batch.SetError(index, error);
            return ReplyDependency.None;
        }

        // A removal from a collection rewrites pages, so it has to leave room for the merges.
        bool frees = _store.RefusesData && (!isWrite || !ShardStore.AddsData(writes.Bytes, writes.Operations)
            || ((traits & CommandTraits.Removes) != 0 && _store.HasHeadroom));
        bool takesReplies = (from.HasCalled || AllowsPages()) && !isSystem;
        var session = isWrite ? _sessions.Write(batch, index, takesReplies ? from.Staged : null) : default;
        var result = writes.Operations.IsEmpty
            ? _store.AppendReply(_term, _store.Stamp(_clock), session)
            : _store.AppendKeys(_term, _store.Stamp(_clock), session, writes.Bytes, writes.Operations, writes.Hashes, tail: default, frees);
        if (isWrite || !result.Appended) Appended(batch, index, result);
        if (!result.Appended) return ReplyDependency.None;
        from.Staged.Accesses.Apply(hasRecord: true);
        if (from == Stager && batch[index].Kind == CommandKind.Call) _staged.NoteAppended();
        // Other commands have waited for a long one already, so its record does not hold them up further.
        if (from == Stager && from.HasCalled && writes.Operations.Length > FewOperations)
            TurnSteps += (long)writes.Operations.Length * StepsPerOperation;
        // In this order, so that a key which a script has read and then written is invalidated.
        Events?.Add(result.Lsn, batch.Stamp.Id, from.Staged.Events);
        NoteChanges(batch, writes.Bytes, writes.Operations, result.Lsn);
        // S11: under every policy, the reply waits until the delete of an expired key is committed.
        var seen = from.Staged.HasExpired || !isWrite ? dependency.And(ReplyDependency.Look(result.Lsn)) : dependency;
        return isWrite ? seen.And(ReplyDependency.BlindWrite(result.Lsn, _policy)) : seen;
    }

    /// <summary>A script has written nothing. Its events wait for the records that it may have read.</summary>
    private void KeepWithoutRecord(CommandBatch batch, StagedEvents events)
    {
        if (Events is null || events.Bytes.IsEmpty) return;
        Events.Add(_store.LastLsn, batch.Stamp.Id, events);
        Events.CommitAdvanced(_store.CommitLsn);
    }

    private void NoteChanges(CommandBatch batch, ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations, Lsn lsn)
    {
        Events?.Changed(lsn, batch.Stamp.Id, source, operations);
        if (_watched.IsEmpty) return;
        foreach (ref readonly var operation in operations)
        {
            if (DatabaseEntry.Of(source, operation) is { } entry) _watched.Swapped(entry.Database, lsn);
            else _watched.Changed(_store.HashOf(source.Slice(operation.KeyOffset, operation.KeyLength)), lsn);
        }
    }
}
