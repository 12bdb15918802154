using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Import;
using Cluster.Commands.Requests;
using Cluster.Commands.Scripting;
using Cluster.Commands.Strings;
using Cluster.Commands.Table;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Notifications;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Execution.Sessions;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Status;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Execution;

/// <summary>
/// Evaluates batches on the leader against committed and pending state, and appends their records. Owned by the shard's actor.
/// Replies are written immediately, and the returned dependency says when they may be released (R7, R10).
/// Each command is evaluated completely or not at all. GET and plain SET are not staged, which saves a copy of their values.
/// </summary>
internal sealed class BatchAppender
{
    /// <summary>
    /// Appending and committing a page takes several times as long as changing it. That counts against the turn, but not against the
    /// command, because a worker could not take it over.
    /// </summary>
    private const int StepsPerOperation = 40;

    /// <summary>The limit on batches per wake-up suffices for smaller records.</summary>
    private const int FewOperations = 64;

    private readonly ShardStore _store;
    private readonly HybridClock _clock;
    private readonly WritePolicy _defaultPolicy;
    private readonly MemoryGate _gate;
    private readonly StagedKeys _staged;
    private readonly SessionRecords _sessions;
    private readonly CommandRuns _runs;
    private readonly TransactionWatches _watches;

    // Those of the batch that is being evaluated.
    private Term _term;

    private WritePolicy _policy;
    private ValueFetch? _fetched;
    private readonly WatchedKeys _watched;

    /// <summary>The last staged command had writes when it ended or was interrupted.</summary>
    private bool _hasStagedWrites;

    public BatchAppender(
        ShardStore store, HybridClock clock, WritePolicy defaultPolicy, ReplyMemory? replyMemory = null, ShardCell? cell = null,
        DataGate? data = null)
    {
        (_store, _clock, _defaultPolicy, _gate) = (store, clock, defaultPolicy, new MemoryGate(store, cell));
        _staged = new StagedKeys(store, clock) { Gate = _gate };
        if (cell is not null) _staged.Accesses.Traffic = cell.Traffic;
        _watched = new WatchedKeys(store.Databases);
        _sessions = new SessionRecords(store, clock, _staged, _gate);
        (_runs, _watches) = (new CommandRuns(this, _staged, clock), new TransactionWatches(this, store, _staged));
        Limiter = new ReplyLimiter(store, replyMemory ?? new ReplyMemory(TimeProvider.System));
        Stager = new CommandStager(_staged, Limiter, fault =>
            Logger?.Error(fault, "a command has failed and changed nothing; its key may be damaged: run `cluster verify`"))
        {
            Gate = data,
        };
    }

    public ReplyLimiter Limiter { get; }

    public CommandStager Stager { get; }

    /// <summary>Commands that the replica has evaluated since it started, as a leader or for READONLY batches.</summary>
    public long Commands { get; set; }

    public Keyspace Keyspace => _staged.Keyspace;

    public LongReplies RecentReplies => _sessions.RecentReplies;

    public SessionRecords Sessions => _sessions;

    public IShardLogger? Logger { get; init; }

    public MoveGate? Move { get; init => field = _staged.Nested.Move = value; }

    public ShardEvents? Events { get; init => (field, _staged.Events.Broker) = (value, value?.Broker); }

    /// <summary>Asked within a batch that has written <see cref="BurstBytes"/> more than its arguments, as SETBIT or APPEND can.</summary>
    public Func<bool> MayWrite { get; init; } = static () => true;

    public long BurstBytes { get; init; }

    /// <summary>Knows the keys of this shard. A script may use no others.</summary>
    public ShardRouter? Router { get => _staged.Router; init => _staged.Router = value; }

    /// <inheritdoc cref="ShardSettings.ActorStepsMax"/>
    public long StepsMax { get => _staged.StepsMax; init => _staged.StepsMax = value; }

    public CodeReader? Code { get; init => field = _staged.Nested.Code = value; }

    /// <inheritdoc cref="StagedKeys.TurnSteps"/>
    public long TurnSteps { get => _staged.TurnSteps; set => _staged.TurnSteps = value; }

    /// <summary>Data commands wait for the next turn, so that the actor gets to its other messages.</summary>
    public bool IsTurnSpent => TurnSteps > StepsMax;

    /// <summary>Cluster time, read when a client's command first needs it. So all its keys expire at one time. 0 resets it.</summary>
    public long CommandTime { get => field == 0 ? field = _clock.Now : field; private set; }

    public WatchedKeys Watched => _watched;

    private PagedStrings Paged => new(_store, isNewest: true, _fetched);

    /// <param name="held">Where an earlier evaluation has stopped. Of its fetched values, only those that are current are used.</param>
    /// <param name="finished">The result of the next command, if a worker has run it.</param>
    /// <param name="impossible">If the commit policy cannot be met: the error for the writes that no earlier attempt has appended.</param>
    public Evaluation Evaluate(
        CommandBatch batch, Term term, HeldBatch? held = null, LongCommand? finished = null, byte[]? impossible = null)
    {
        var (began, dependency, cold) = (held?.Next ?? 0, held?.Dependency ?? ReplyDependency.None, held?.Cold);
        batch.Attempt.WasDispatched = true;
        if (term != _term) _watched.Clear();
        (_term, _policy, _fetched, CommandTime) = (term, batch.Policy.Or(_defaultPolicy), held?.Fetch, 0);
        _sessions.Begin(term, _policy);
        Stager.Gate?.Begin(batch);
        if (_sessions.IsOvertaken(batch, began))
        {
            SessionRecords.Abandon(batch, began);
            return new(batch.Count, dependency, cold);
        }

        int from = began;
        if (from == 0 && Move?.TryAnswerNamed(batch) == true) return new(batch.Count, dependency, cold);
        if (from == 0 && batch.Stamp.IsPresent && !TryResume(batch, ref from, ref dependency, out var replies))
            return new(0, dependency, cold, replies is null ? Need.Log : Need.Values, replies);
        if (Move is { IsSealed: true })
        {
            // Only after the session has shown what an earlier attempt applied.
            batch.Replies.MoveFrom(SessionRecords.RefuseRepeats(batch, from));
            return new(batch.Count, dependency, cold);
        }

        if (from == 0 && batch.Attempt.AppliedThrough < 0) Limiter.Begin(batch, held is { IsThrottled: true });
        for (int i = from; impossible is not null && i < batch.Count; i++)
        {
            if (batch[i].IsWrite && !batch.Replies.IsAnswered(i) && PageLogWrites.PurposeOf(batch, i) == WritePurpose.Data)
                batch.Replies.SetError(i, impossible);
        }

        long pauseAbove = _store.PendingBytes + batch.ArgumentBytes + BurstBytes;
        // A run that has used up the last turn would use up this one too.
        for (int i = from, triedUntil = from == 0 ? 0 : from + CommandRuns.CommandsMax; i < batch.Count; i++)
        {
            if (IsTurnSpent && finished?.Index != i && MustWaitForTurn(batch, i)) return new(i, dependency, cold, Need.Turn);
            if (_store.PendingBytes > pauseAbove && MustWaitForRoom(batch, i)) return new(i, dependency, cold, Need.Turn);
            if (finished is null && _fetched is null && i >= triedUntil && (triedUntil = _runs.EndOf(batch, i, out var kind)) > i + 1)
                i = Math.Max(i, _runs.Evaluate(batch, kind, i, triedUntil, ref dependency) - 1);

            // Commands that the caller rejected beforehand already have a reply, as do those of a run.
            if (batch.Replies.IsAnswered(i) || !Limiter.Admits(batch, i, _fetched)) continue;
            try
            {
                dependency = dependency.And(EvaluateOne(batch, i, finished, ref cold));
            }
            catch (CommandInterruptedException)
            {
                batch.Replies[i] = default;
                int next = CommittedReader.TakeBackJoined(batch, from, i, cold);
                var (need, wanted) = NeedOf(batch, next);
                return new(next, dependency, cold, need, wanted);
            }
        }

        Limiter.End(batch);
        if (batch.Attempt.IsExplicit) dependency = dependency.And(_sessions.RecordAnswers(batch));
        return new(batch.Count, Settle(batch, began, dependency), cold);
    }

    /// <summary>Adds the values on disk that the commands from that index on will need. Null if there are none.</summary>
    public ValueFetch? LookAhead(CommandBatch batch, int from, ValueFetch? wanted = null)
    {
        ReadAhead.TryAdd(_store, batch, from, _clock.Now, ref wanted);
        return wanted;
    }

    /// <summary>For the command that is being evaluated. The caller closes the staged keys.</summary>
    public void OpenStaged(CommandBatch batch) => Stager.Open(KeyView.Newest, batch, CommandTime, _fetched);

    /// <summary>
    /// Looks up the command's key. An expired key is deleted with a record (S11), so that it cannot reappear under another leader's clock.
    /// Returns false with an error if that append is rejected.
    /// </summary>
    public bool TryFind(CommandBatch batch, int index, out KeyLookup lookup) =>
        TryFind(batch, index, _store.Databases.IdOf(batch[index].Database, batch.Key(index)), out lookup);

    /// <summary>Leaves the lookup as that of a missing key. A collection's head on disk interrupts the command.</summary>
    public bool TryAppendExpired(CommandBatch batch, int index, int database, ReadOnlySpan<byte> name, ref KeyLookup lookup)
    {
        var key = _store.Databases.KeyOf(database, name);
        Span<byte> head = stackalloc byte[PageRange.HeadBytes];
        OpenStaged(batch);
        try
        {
            if (!_staged.TryReadHead(key, lookup, head)) head = default;
        }
        finally
        {
            _staged.Close();
        }

        var result = _store.AppendExpiry(_term, _store.Stamp(_clock), key, head);
        if (!result.Appended) return Appended(batch, index, result);
        if (!_watched.IsEmpty) _watched.Changed(_store.HashOf(key), result.Lsn);
        Events?.Expired(result.Lsn, key, lookup.Tag);
        lookup = new KeyLookup(false, result.Lsn, default);
        return true;
    }

    /// <summary>Prepares a command of the batch for a worker. Unless it runs beside the shard, no write may be pending.</summary>
    public LongCommand BeginLong(CommandBatch batch, int index, IShardMailbox mailbox, RunBeside? beside, ScriptHost scripts)
    {
        Invariant.Check(beside is not null || _store.LastPendingLsn.IsNone, "C19: a worker sees every appended key");
        var keys = new StagedKeys(_store, _clock)
        {
            Router = Router, Beside = beside, Events = { Broker = Events?.Broker }, Nested = { Move = Move, Code = Code },
        };
        (keys.Keyspace.Scripts, keys.Keyspace.RemovedAtOnceMax) = (scripts, Keyspace.RemovedAtOnceMax);
        var (keepsWhole, splitsRenewed) = (!Keyspace.PagesStrings, Keyspace.SplitsRenewed());
        (keys.Keyspace.KeepsStringsWhole, keys.Keyspace.SplitsRenewed) = (() => keepsWhole, () => splitsRenewed);
        (keys.Keyspace.StringPageBits, keys.Keyspace.Allows) = (Keyspace.StringPageBits, Keyspace.Allows);
        keys.Accesses.Traffic = _staged.Accesses.Traffic;
        var command = new LongCommand(keys, Limiter, Stager.Gate, batch, index, _store, mailbox);
        Stager.Gate?.Begin(batch); // Other batches may have been evaluated since this one.
        command.Stager.Open(KeyView.Frozen, batch, _clock.Now);
        return command;
    }

    /// <param name="isRun">The record also holds the writes of earlier commands.</param>
    public ReplyDependency AppendStaged(CommandBatch batch, int index, CommandStager from, ReplyDependency dependency, bool isRun = false)
    {
        var writes = from.Staged.Writes;
        if (writes.Operations.IsEmpty && !(from.Staged.Events.HasMessage && batch.Stamp.IsPresent && batch[index].IsWrite))
        {
            from.Staged.Accesses.Apply(hasRecord: false);
            KeepWithoutRecord(batch, from.Staged.Events);
            return dependency;
        }

        // A page for the replies must not share a record with the system keys of stored scripts.
        bool isSystem = writes.Operations is [var first, ..] && SystemKeys.Contains(writes.KeyOf(first));
        // A read has only deleted expired keys. That is no client's write, so it has no stamp, no policy and no unknown outcome.
        bool isWrite = batch[index].IsWrite;
        var alone = batch[index].Kind == CommandKind.Call && !isRun ? DataCommands.Find(batch.Arguments.CallArguments(index)[0]) : null;
        var traits = alone is null ? default : from.Staged.Keyspace.MayUseReserve ? CommandTraits.Moves : alone.Traits;
        if (isWrite && _gate.RefusalOf(writes.Bytes, writes.Operations, writes.Bytes.Length, traits) is { } error
            && PageLogWrites.PurposeOf(batch, index) != WritePurpose.Upkeep)
        {
            batch.Replies.SetError(index, error);
            return ReplyDependency.None;
        }

        if (isWrite && DefersForEarlier(batch, index)) return ReplyDependency.None;
        // A removal from a collection rewrites pages, so it has to leave room for the merges.
        bool frees = _store.Appender.RefusesData && (!isWrite || !RecordAppender.AddsData(writes.Bytes, writes.Operations)
            || ((traits & CommandTraits.Removes) != 0 && _store.Appender.HasHeadroom) || (isSystem && KeepsReadsGoing(batch, index)));
        var session = isWrite ? _sessions.Write(batch, index, isSystem ? null : from.Staged) : default;
        from.Staged.StageNote(isSystem);
        var result = writes.Operations.IsEmpty
            ? _store.AppendReply(_term, _store.Stamp(_clock), session)
            : _store.Appender.AppendKeys(
                _term, _store.Stamp(_clock), session, writes.Bytes, writes.Operations, writes.Hashes, tail: default, frees);
        if (result.Refusal == AppendRefusal.TooLarge && writes.Operations.Length > FewOperations)
            batch.Replies.SetError(index, StagedWrites.TooLarge().Message);
        else if (isWrite || !result.Appended) Appended(batch, index, result);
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

    /// <summary>C75, C77: a write waits until the client's node has the earlier replies that the log cannot hold.</summary>
    private bool DefersForEarlier(CommandBatch batch, int index)
    {
        if (!batch.Allowance.IsPresent || _sessions.CanKeepEarlier(batch, index)) return false;
        Limiter.Defer(batch, index);
        return true;
    }

    private bool KeepsReadsGoing(CommandBatch batch, int index) => PageLogWrites.PurposeOf(batch, index) switch
    {
        WritePurpose.Upkeep => true,
        WritePurpose.Sync => _store.Appender.HasHeadroom,
        _ => false,
    };

    private static bool MustWaitForTurn(CommandBatch batch, int index) =>
        batch[index].Kind is CommandKind.Transaction or CommandKind.Call && !batch.Replies.IsAnswered(index);

    /// <summary>A DEL of one key adds no data. One of several keys is a transaction (C2).</summary>
    private bool MustWaitForRoom(CommandBatch batch, int index) =>
        batch[index] is { IsWrite: true, Kind: not CommandKind.Delete } && !batch.Replies.IsAnswered(index) && !MayWrite();

    /// <summary>
    /// The final dependency of an evaluated batch. A record appended in this actor turn cannot be acknowledged before the turn ends. Its
    /// commit in this term shows that no other leader committed anything before the append, which confirms the leadership for everything
    /// evaluated up to it. Commands evaluated in later turns need their own confirmation.
    /// </summary>
    private ReplyDependency Settle(CommandBatch batch, int turnBegan, in ReplyDependency dependency)
    {
        var own = Lsn.None;
        for (int i = turnBegan; i < batch.Count; i++) own = Lsn.Max(own, new Lsn(batch[i].AppendedLsn));
        return !own.IsNone && _policy.WaitsForCommit
            ? dependency with { Commit = Lsn.Max(dependency.Commit, own), Leadership = false }
            : dependency;
    }

    /// <summary>Skips what an earlier attempt has applied. False if its replies wait for that fetch, or else for a commit.</summary>
    private bool TryResume(CommandBatch batch, ref int from, ref ReplyDependency dependency, out ValueFetch? wanted)
    {
        wanted = null;
        if (batch.Attempt.MayBeAppended) OpenStaged(batch);
        try
        {
            from = _sessions.Resume(batch, ref dependency);
            return true;
        }
        catch (CommandInterruptedException)
        {
            if ((wanted = _staged.TakeMissing()) is not null) _fetched?.TryAddUsedTo(wanted);
            return false;
        }
        finally
        {
            if (batch.Attempt.MayBeAppended) _staged.Close();
        }
    }

    /// <summary>An interrupted command starts again, so the next fetch must hold what it has read from the last one too.</summary>
    private (Need, ValueFetch?) NeedOf(CommandBatch batch, int index)
    {
        if (batch[index].Kind == CommandKind.FlushAll) return (Need.Log, null);
        if (_staged.Nested.AwaitsCode) return (Need.Code, null);
        var wanted = _staged.TakeMissing();
        bool isTransaction = batch[index].Kind == CommandKind.Transaction;
        if (wanted is not null && _fetched?.TryAddUsedTo(wanted) != false
            && (!isTransaction || ReadAhead.TryAddTransaction(_store, batch, index, _clock.Now, wanted)))
        {
            var need = Stager.HasCalled || _staged.HasReadStringPages ? Need.ValuesOrWorker : Need.Values;
            return (need, isTransaction ? wanted : LookAhead(batch, index + 1, wanted));
        }

        wanted?.Release();
        return (wanted is null && (_hasStagedWrites || LongCommand.MustWrite(batch, index)) ? Need.WorkerToWrite : Need.Worker, null);
    }

    private ReplyDependency EvaluateOne(CommandBatch batch, int index, LongCommand? finished, ref List<ColdValue>? cold)
    {
        if (!batch[index].IsJoined) CommandTime = 0;
        if (!batch[index].IsJoined) _fetched?.Used.Clear();
        switch (batch[index].Kind)
        {
            case CommandKind.Get or CommandKind.GetRange:
                var id = _store.Databases.IdOf(batch[index].Database, batch.Key(index));
                if (!TryFind(batch, index, id, out var lookup)) return ReplyDependency.None;
                if (batch[index].IsKept && ReadAhead.IsKeptAndOnDisk(_store, batch, index, KeyOf(batch, index), lookup))
                    return EvaluateStaged(batch, index, finished);
                var hash = id.InSpace(_store.Databases.SpaceOf(id.Space));
                if (!CommittedReader.TryGet(_store, Paged, batch, index, KeyOf(batch, index), hash, lookup, ref cold))
                    throw MissingHead(batch, index, lookup);
                NoteGet(batch, index, hash, lookup);
                return ReplyDependency.Look(lookup.PendingLsn);
            case CommandKind.Set when batch[index].IsPlainSet
                && batch.Arguments.RequestAt(index) is var set && IsDirect(batch[index].Database, set):
                return Set(batch, index, set);
            case var kind when CommandKinds.IsRequest(kind):
                return TryFind(batch, index, out _) ? EvaluateStaged(batch, index, finished) : ReplyDependency.None;
            case CommandKind.Call or CommandKind.Transaction or CommandKind.SetMany:
                return batch.Arguments.IsTry(index) ? EvaluateTry(batch, finished) : EvaluateStaged(batch, index, finished);
            case CommandKind.Watch:
                return _watches.Watch(batch, index, _term);
            case CommandKind.Scan:
                ScanReader.Begin(_store, batch, index, cold ??= [], withPending: true, CommandTime);
                return ReplyDependency.Look(_store.LastPendingLsn);
            case CommandKind.Count:
                batch.Replies.SetInteger(index, _store.CountWithPending(_store.Databases.SpaceOf(batch[index].Database)));
                return ReplyDependency.Look(_store.LastPendingLsn);
            case CommandKind.FlushAll:
                return Flush(batch, index);
            default:
                batch.Replies.SetError(index, "ERR unknown command kind"u8);
                return ReplyDependency.None;
        }
    }

    /// <summary>Emptying the whole shard needs no sweep.</summary>
    private ReplyDependency Flush(CommandBatch batch, int index)
    {
        int database = batch[index].Database;
        int? space = _store.Databases.EmptySpaceFor(database, out bool isAlone);
        isAlone &= !_store.Find(ImportCommands.Token.Span).Found; // An import into any database has a position in every shard.
        bool isWhole = (batch[index].Flags & CommandFlags.OneDatabase) == 0 || (database == 0 && isAlone);
        if (!isWhole && space is null) throw new CommandInterruptedException();
        if (DefersForEarlier(batch, index)) return ReplyDependency.None;
        batch.Replies.SetOk(index);
        var session = _sessions.Write(batch, index);
        var result = isWhole
            ? _store.AppendFlushKeys(_term, _store.Stamp(_clock), session)
            : _store.Appender.AppendFlushDatabase(_term, _store.Stamp(_clock), session, database, space!.Value);
        if (!Appended(batch, index, result)) return ReplyDependency.None;
        if (isWhole) _watched.AllChanged(result.Lsn);
        else _watched.Flushed(database, result.Lsn);
        Events?.AllChanged(result.Lsn);
        return ReplyDependency.BlindWrite(result.Lsn, _policy);
    }

    /// <inheritdoc cref="DatabaseTable.KeyOf"/>
    private ReadOnlySpan<byte> KeyOf(CommandBatch batch, int index) => _store.Databases.KeyOf(batch[index].Database, batch.Key(index));

    /// <summary>The plain SET is valid. It has no pages to give up, or replaces one large string by another.</summary>
    private bool IsDirect(int database, in KeyRequest set) =>
        (set.Number != 0 || !set.HasAny(KeyOptions.Expires)) && !MustBeStaged(database, set.Key)
        && !(_store.MayHavePages && _store.Databases.Find(database, set.Key).Tag is var tag
            && (tag == StringHead.Tag ? !GetsPages(set) : KeyTags.HasPages(tag)));

    private bool GetsPages(in KeyRequest set) => StoredString.GetsPages(Keyspace, set.Key, set.Value.Length, StoredString.SetPagesMax);

    private CommandInterruptedException MissingHead(CommandBatch batch, int index, in KeyLookup lookup)
    {
        Stager.Open(KeyView.Newest, batch, CommandTime);
        _staged.Close();
        return _staged.Missing(KeyOf(batch, index), lookup.Location, 0, StringHead.Bytes);
    }

    /// <summary>The staged path sends the notification, or the refusal.</summary>
    private bool MustBeStaged(int database, ReadOnlySpan<byte> name) => Stager.Gate is { IsFull: true }
        || (_staged.Events.Wants(KeyEvent.Expired) && _store.Databases.Find(database, name).IsExpired(CommandTime));

    private void NoteGet(CommandBatch batch, int index, in KeyHash hash, in KeyLookup lookup)
    {
        if (index < batch.Progress.CountedGets) return;
        _staged.Accesses.NoteGet(batch, index, hash, lookup.Found);
        if (lookup.Found || hash.IsHidden || !_staged.Events.Wants(KeyEvent.Miss)) return;
        Events!.Notify(_store.LastLsn, KeyEvent.Miss, "keymiss"u8, KeyOf(batch, index));
        Events.CommitAdvanced(_store.CommitLsn);
    }

    private ReplyDependency Set(CommandBatch batch, int index, in KeyRequest set)
    {
        var key = KeyOf(batch, index);
        if (set.Number < 0) _staged.ClusterTime = CommandTime;
        long expiresAt = _staged.ExpiryOf(set.Number);
        if (_gate.RefusalOfPut(key, set.Value.Length, expiresAt) is { } error)
        {
            batch.Replies.SetError(index, error);
            return ReplyDependency.None;
        }

        bool isNew = _staged.Events.Wants(KeyEvent.New) && _store.Find(key) is var old && (!old.Found || old.IsExpired(CommandTime));
        var (getsPages, head) = (GetsPages(set), default(StringHead));
        if (getsPages && _store.Find(key) is { Tag: StringHead.Tag } paged && !Paged.TryReadHead(key, paged, out head)
            && !_store.Repair.IsLost(paged.Location))
            throw MissingHead(batch, index, paged);
        if (DefersForEarlier(batch, index)) return ReplyDependency.None;
        batch.Replies.SetOk(index); // The record carries the reply (R11).
        var session = _sessions.Write(batch, index);
        var result = getsPages
            ? Paged.AppendSet(_term, _store.Stamp(_clock), session, key, set.Value, expiresAt, Keyspace.StringPageBits, head)
            : _store.AppendPut(_term, _store.Stamp(_clock), session, key, set.Value, expiresAt);
        if (!Appended(batch, index, result)) return ReplyDependency.None;
        if (!_watched.IsEmpty) _watched.Changed(_store.HashOf(key), result.Lsn);
        Events?.Changed(result.Lsn, batch.Stamp.Id, key);
        _staged.Accesses.Traffic.Hot.Note(batch[index].Database, set.Key);
        if (isNew) Events?.Notify(result.Lsn, KeyEvent.New, "new"u8, key);
        Events?.Notify(result.Lsn, KeyEvent.String, "set"u8, key);
        if (expiresAt != 0) Events?.Notify(result.Lsn, KeyEvent.Generic, "expire"u8, key);
        return ReplyDependency.BlindWrite(result.Lsn, _policy);
    }

    private bool TryFind(CommandBatch batch, int index, in KeyHash id, out KeyLookup lookup)
    {
        lookup = _store.Databases.Find(id);
        // MGET answers nil for a collection, so it need not wait for an expired one's head.
        if (lookup.Tag is not (0 or StringHead.Tag) && batch[index].AcceptsAnyType) return true;
        return lookup.ExpiresAt == 0 || !lookup.IsExpired(CommandTime)
            || TryAppendExpired(batch, index, batch[index].Database, batch.Key(index), ref lookup);
    }

    private bool Appended(CommandBatch batch, int index, AppendResult result)
    {
        if (!result.Appended)
        {
            batch.Replies.SetError(index, ShardErrors.Of(result.Refusal));
            return false;
        }

        batch.Arguments[index].AppendedLsn = result.Lsn.Value;
        _sessions.NoteRecord(batch, index, result.Lsn);
        return true;
    }

    /// <summary>A try of a blocking command (docs/design/blocking.md).</summary>
    private ReplyDependency EvaluateTry(CommandBatch batch, LongCommand? finished)
    {
        if ((batch[0].Flags & CommandFlags.Withdrawn) != 0)
        {
            batch.Replies.SetError(0, ShardErrors.Withdrawn);
            return ReplyDependency.None;
        }

        var lines = _watched.Lines!;
        lines.BeginTry(batch);
        Stager.Wait.Order = (batch[0].Flags & CommandFlags.LastTry) != 0 ? null : lines;
        Stager.Wait.Clear();
        var dependency = EvaluateStaged(batch, 0, finished);
        var terms = Stager.Wait.Terms ?? finished?.Stager.Wait.Terms;
        return lines.EndTry(batch, terms) || batch[0].AppendedLsn > 0 ? dependency : ReplyDependency.None;
    }

    private ReplyDependency EvaluateStaged(CommandBatch batch, int index, LongCommand? finished)
    {
        var watches = ReplyDependency.None;
        if (batch[index].Kind == CommandKind.Transaction && !_watches.AreUnchanged(batch, index, _term, ref watches)) return watches;
        if (finished?.Index == index && finished.Counts && !finished.AwaitsCode && finished.WritesLike(Keyspace))
        {
            finished.PassLogLines(Keyspace.Scripts);
            var looked = watches.And(ReplyDependency.Look(Lsn.None));
            if (!Limiter.HasRoom(batch, index, finished.StandIn.Replies.Length)) return ReplyDependency.None;
            batch.Replies.CopyReply(index, finished.StandIn, 0);
            finished.Stager.Staged.Nested.ReportDenials(batch);
            return batch.IsRefused(index) ? ReplyDependency.None : AppendStaged(batch, index, finished.Stager, looked);
        }

        OpenStaged(batch);
        try
        {
            bool hasRun = Stager.TryRun(batch, index, out var own);
            if (!batch.Replies.IsDeferred(index)) _staged.Nested.ReportDenials(batch);
            return hasRun ? AppendStaged(batch, index, Stager, watches.And(own)) : ReplyDependency.None;
        }
        finally
        {
            _hasStagedWrites = !_staged.Writes.Operations.IsEmpty;
            _staged.Close();
        }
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
