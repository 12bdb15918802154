using System.Buffers.Binary;
using Cluster.Actors.Shards.Core;
using Cluster.Storage;
using Cluster.Storage.Keys;
using Cluster.Storage.Sessions;
using Cluster.Storage.Time;

namespace Cluster.Actors.Shards;

/// <summary>
/// Evaluates batches on the leader against committed and pending state. Owned by the shard's actor. Replies are written immediately, and
/// the returned dependency says when they may be released (R7, R10). Evaluation pauses at the first command that needs a value from disk.
/// Each command is evaluated completely or not at all.
/// </summary>
internal sealed partial class CommandEvaluator
{
    private readonly ShardStore _store;
    private readonly HybridClock _clock;
    private readonly WritePolicy _defaultPolicy;
    private KeyOperation[] _operations = new KeyOperation[16];
    private Term _term;
    private WritePolicy _policy;

    public CommandEvaluator(ShardStore store, HybridClock clock, WritePolicy defaultPolicy)
    {
        (_store, _clock, _defaultPolicy) = (store, clock, defaultPolicy);
        Limiter = new ReplyLimiter(store, new ReplyMemory(TimeProvider.System));
        _nested = new NestedCommands(this);
        _staged = new StagedKeys(store, clock, _nested);
        _nested.Keyspace = _staged.Keyspace;
        _reply = new ReplyBuffer(_staged.Keyspace);
    }

    public ReplyLimiter Limiter { get; init; }

    public CommandPrefetch Prefetch => field ??= new CommandPrefetch(_store, Keyspace);

    /// <summary>The shards of the cluster. A script may use only the keys of its own.</summary>
    public int Shards { get => _staged.Shards; init => _staged.Shards = value; }

    /// <inheritdoc cref="ShardSettings.ActorStepsMax"/>
    public long StepsMax { get => _staged.StepsMax; init => _staged.StepsMax = value; }

    /// <inheritdoc cref="Keyspace.AllowsEndBuffers"/>
    public Func<bool> AllowsEndBuffers { get => Keyspace.AllowsEndBuffers; init => Keyspace.AllowsEndBuffers = value; }

    /// <summary>Cluster time. It stands still within a staged evaluation.</summary>
    private long Now => _staged.IsOpen ? _staged.ClusterTime : _clock.Now;

    /// <summary>The values of the last evaluation that are still to be read; their commands have no reply yet.</summary>
    public List<ColdValue> Cold { get; } = [];

    /// <summary>
    /// The error for the next batch if its commit policy cannot be met, otherwise null. A write that an earlier attempt may have appended
    /// is looked up first. Only writes that were not appended get the error.
    /// </summary>
    public byte[]? Impossible { get; set; }

    /// <summary>The last evaluation appended the delete of an expired key, possibly for a read.</summary>
    public bool HasExpired { get; private set; }

    /// <summary>
    /// Evaluates the commands from <paramref name="from"/> and adds their dependencies. Returns the index of the first command that needs
    /// values (<see cref="TakeWanted"/>), a worker or another turn, or the command count.
    /// </summary>
    /// <param name="fetched">Values read for this batch. Only those that are still current are used.</param>
    public int Evaluate(CommandBatch batch, int from, Term term, ValueFetch? fetched, ref ReplyDependency dependency)
    {
        if (from == 0) batch.NoteDispatch();
        Cold.Clear();
        HasExpired = NeedsWorker = NeedsTurn = MayUseWorker = false;
        _term = term;
        _policy = batch.Policy.Or(_defaultPolicy);
        _fetched = fetched;
        _hasDataWrite = null;
        if (term != _watchedTerm) ForgetWatches(term);
        if (IsOvertaken(batch, from))
        {
            Abandon(batch, from);
            return batch.Count;
        }

        if (from == 0 && batch.HasStamp) from = Resume(batch, ref dependency);
        if (_wanted is not null) return 0;
        if (from == 0) Limiter.Begin(batch);
        if (Impossible is not null) RefuseImpossible(batch, from);

        // A run that has used up the last turn would use up this one too.
        for (int i = from, triedUntil = from == 0 ? 0 : from + RunCommandsMax; i < batch.Count; i++)
        {
            if (NeedsTurn = IsTurnSpent && MustWaitForTurn(batch, i)) return i;
            if (i >= triedUntil && (triedUntil = EndOfRun(batch, i, out var kind)) > i + 1)
                i = Math.Max(i, EvaluateRun(batch, kind, i, triedUntil, ref dependency) - 1);

            // Commands that the caller rejected beforehand already have a reply, as do those of a run.
            if (batch.IsAnswered(i) || !Limiter.Admits(batch, i)) continue;
            var own = !IsStaged(batch, i) ? EvaluateOne(batch, i) : batch.IsTry(i) ? EvaluateTry(batch) : EvaluateStaged(batch, i);
            if (NeedsWorker) return i;
            if (_wanted is not null)
            {
                if (batch[i].Kind != CommandKind.Transaction) LookAhead(batch, i + 1);
                return i;
            }

            dependency = dependency.And(own);
        }

        Limiter.End(batch);
        if (batch.IsExplicit) dependency = dependency.And(RecordAnswers(batch));
        return batch.Count;
    }

    private void RefuseImpossible(CommandBatch batch, int from)
    {
        for (int i = from; i < batch.Count; i++)
            if (batch[i].IsWrite && !batch.IsAnswered(i)) batch.SetError(i, Impossible);
    }

    /// <summary>
    /// The final dependency of an evaluated batch. A record appended in this actor turn cannot be acknowledged before the turn ends. Its
    /// commit in this term shows that no other leader committed anything before the append, which confirms the leadership for everything
    /// evaluated up to it. Commands evaluated in later turns need their own confirmation.
    /// </summary>
    public static ReplyDependency Settle(CommandBatch batch, WritePolicy policy, int turnBegan, in ReplyDependency dependency)
    {
        var own = Lsn.None;
        for (int i = turnBegan; i < batch.Count; i++) own = Lsn.Max(own, new Lsn(batch[i].AppendedLsn));
        return !own.IsNone && policy.WaitsForCommit
            ? dependency with { Commit = Lsn.Max(dependency.Commit, own), Leadership = false }
            : dependency;
    }

    /// <summary>As <see cref="Settle(CommandBatch, WritePolicy, int, in ReplyDependency)"/>, for the batch evaluated last.</summary>
    public ReplyDependency Settle(CommandBatch batch, int turnBegan, in ReplyDependency dependency) =>
        Settle(batch, _policy, turnBegan, dependency);

    private ReplyDependency EvaluateOne(CommandBatch batch, int index)
    {
        switch (batch[index].Kind)
        {
            case CommandKind.Get or CommandKind.GetRange:
                return Get(batch, index);
            case CommandKind.Exists:
            {
                if (!TryFind(batch, index, out var lookup)) return Failed(lookup);
                batch.SetInteger(index, lookup.Found ? 1 : 0);
                return ReplyDependency.Look(lookup.PendingLsn);
            }

            case CommandKind.Length:
            {
                if (!TryFind(batch, index, out var lookup)) return Failed(lookup);
                batch.SetInteger(index, lookup.Found ? lookup.ValueLength(batch[index].KeyLength) : 0);
                return ReplyDependency.Look(lookup.PendingLsn);
            }

            case CommandKind.Set:
                return Set(batch, index);
            case CommandKind.Delete:
                return Delete(batch, index);
            case CommandKind.Increment:
                return Increment(batch, index);
            case CommandKind.Append:
                return Append(batch, index);
            case CommandKind.SetRange:
                return SetRange(batch, index);
            case CommandKind.GetDelete:
                return GetDelete(batch, index);
            case CommandKind.TimeToLive:
                return TimeToLive(batch, index);
            case CommandKind.Expire:
                return Expire(batch, index);
            case CommandKind.Persist:
                return Persist(batch, index);
            case CommandKind.GetExpire:
                return GetExpire(batch, index);
            case CommandKind.SetMany:
                return SetMany(batch, index);
            case CommandKind.Watch:
                return Watch(batch, index);
            case CommandKind.Call:
                return Call(batch, index);
            case var _ when _staged.IsOpen:
                batch.SetError(index, "ERR Command not allowed inside a transaction"u8);
                return ReplyDependency.None;
            case CommandKind.Scan:
                ScanReader.Begin(_store, batch, index, Cold, withPending: true, _clock.Now);
                return ReplyDependency.Look(_store.LastPendingLsn);
            case CommandKind.Count:
                batch.SetInteger(index, _store.CountWithPending());
                return ReplyDependency.Look(_store.LastPendingLsn);
            case CommandKind.FlushAll:
            {
                batch.SetOk(index);
                var result = _store.AppendFlushKeys(_term, _store.Stamp(_clock), Write(batch, index));
                if (!Appended(batch, index, result)) return ReplyDependency.None;
                _watched.AllChanged(result.Lsn);
                Events?.AllChanged(result.Lsn);
                return ReplyDependency.BlindWrite(result.Lsn, _policy);
            }

            default:
                batch.SetError(index, "ERR unknown command kind"u8);
                return ReplyDependency.None;
        }
    }

    private ReplyDependency Get(CommandBatch batch, int index)
    {
        if (!TryFind(batch, index, out var lookup)) return Failed(lookup);
        if (lookup.Tag != 0) lookup = lookup with { Found = false };
        if (_staged.IsOpen) return GetStaged(batch, index, lookup);
        if (!lookup.Found) CommittedReader.SetAbsent(batch, index);
        else if (!CommittedReader.TryCopyFromMemory(_store, batch, index, lookup.Location))
            Cold.Add(ColdValue.Of(_store, index, lookup.Location));
        return ReplyDependency.Look(lookup.PendingLsn);
    }

    private ReplyDependency Set(CommandBatch batch, int index)
    {
        var key = batch.Key(index);
        var flags = batch[index].Flags;
        var value = batch.Value(index);
        long expiresAt = 0;
        if ((flags & CommandFlags.Expires) != 0)
        {
            expiresAt = ReadTime(value);
            value = value[sizeof(long)..];
            if (expiresAt == 0)
            {
                batch.SetError(index, "ERR invalid expire time in 'set' command"u8);
                return ReplyDependency.None;
            }
        }

        var condition = flags & (CommandFlags.IfAbsent | CommandFlags.IfPresent);
        bool looks = (flags & (CommandFlags.IfAbsent | CommandFlags.IfPresent | CommandFlags.ReturnOld | CommandFlags.KeepExpiry)) != 0;
        var lookup = default(KeyLookup);
        bool hasOld = false;
        if (looks)
        {
            if (!TryFind(batch, index, out lookup)) return Failed(lookup);
            if ((flags & CommandFlags.ReturnOld) != 0 && lookup.Found)
            {
                if (!TryReadValue(key, ref lookup)) return ReplyDependency.None;
                hasOld = lookup.Found;
            }

            if (condition != CommandFlags.None
                && (lookup.Found != (condition == CommandFlags.IfPresent) || condition == (CommandFlags.IfAbsent | CommandFlags.IfPresent)))
            {
                AnswerOld(batch, index, hasOld);
                return ReplyDependency.Look(lookup.PendingLsn);
            }

            if ((flags & CommandFlags.KeepExpiry) != 0) expiresAt = lookup.ExpiresAt;
        }

        if ((flags & CommandFlags.ReturnOld) != 0) AnswerOld(batch, index, hasOld);
        else batch.SetOk(index);
        var result = Put(batch, index, value, expiresAt);
        if (!Appended(batch, index, result)) return ReplyDependency.None;
        return looks
            ? ReplyDependency.Write(result.Lsn, lookup.PendingLsn, _policy)
            : ReplyDependency.BlindWrite(result.Lsn, _policy);
    }

    private ReplyDependency Delete(CommandBatch batch, int index)
    {
        if (!TryFind(batch, index, out var lookup)) return Failed(lookup);
        if (!lookup.Found)
        {
            batch.SetInteger(index, 0);
            return ReplyDependency.Look(lookup.PendingLsn);
        }

        batch.SetInteger(index, 1);
        var result = Remove(batch, index);
        if (!Appended(batch, index, result)) return ReplyDependency.None;
        return ReplyDependency.Write(result.Lsn, lookup.PendingLsn, _policy);
    }

    private ReplyDependency SetMany(CommandBatch batch, int index)
    {
        int count = 0, offset = 0;
        for (var pairs = batch.Pairs(index); pairs.Next();)
        {
            if (count == _operations.Length) Array.Resize(ref _operations, count * 2);
            int key = offset + PairReader.HeaderBytes;
            _operations[count++] =
                new KeyOperation(KeyOperationKind.Put, key, pairs.Key.Length, key + pairs.Key.Length, pairs.Value.Length);
            offset = key + pairs.Key.Length + pairs.Value.Length;
            NotifyPut(CommandKind.SetMany, pairs.Key, setsExpiry: false);
        }

        if (count == 0)
        {
            batch.SetError(index, "ERR wrong number of arguments"u8);
            return ReplyDependency.None;
        }

        if (_staged.IsOpen)
        {
            for (var pairs = batch.Pairs(index); pairs.Next();) StageString(pairs.Key, pairs.Value, expiresAt: 0);
            batch.SetOk(index);
            return ReplyDependency.None;
        }

        batch.SetOk(index);
        var result = _store.AppendKeys(_term, _store.Stamp(_clock), Write(batch, index), batch.Value(index), _operations.AsSpan(0, count));
        KeepEvents(result);
        if (!Appended(batch, index, result)) return ReplyDependency.None;
        NoteChanges(batch, batch.Value(index), _operations.AsSpan(0, count), result.Lsn);
        return ReplyDependency.BlindWrite(result.Lsn, _policy);
    }

    /// <summary>
    /// Looks up the command's key. An expired key is deleted with a record (S11), so that it cannot reappear under another leader's clock.
    /// Returns false if that needs a value from disk. Returns false with an error if that append is rejected, or the type is wrong.
    /// </summary>
    private bool TryFind(CommandBatch batch, int index, out KeyLookup lookup)
    {
        var key = batch.Key(index);
        lookup = _staged.IsOpen ? _staged.Lookup(key) : _store.Find(key);
        if (lookup.ExpiresAt != 0 && lookup.IsExpired(_foundAt = Now)) return TryAppendExpired(batch, index, key, ref lookup);
        if (lookup.Tag == 0 || !CommandKinds.NeedsString(batch[index].Kind, batch[index].Flags)) return true;
        batch.SetDataError(index, CommandCall.WrongType);
        return false;
    }

    /// <summary>The dependency of a command whose <see cref="TryFind"/> has returned false.</summary>
    private static ReplyDependency Failed(in KeyLookup lookup) =>
        lookup.Found ? ReplyDependency.Look(lookup.PendingLsn) : ReplyDependency.None;

    /// <summary>Writes the command's key. The reply must be set first, because the record carries it (R11).</summary>
    /// <param name="tag">Not 0 only for the head that the key has already.</param>
    private AppendResult Put(CommandBatch batch, int index, ReadOnlySpan<byte> value, long expiresAt, byte tag = 0)
    {
        var key = batch.Key(index);
        NotifyPut(batch[index].Kind, key, setsExpiry: (batch[index].Flags & CommandFlags.Expires) != 0);
        if (_staged.IsOpen)
        {
            if (tag == 0) StageString(key, value, expiresAt);
            else _staged.Writes.Put(key, value, expiresAt, tag);
            return AppendResult.At(Lsn.None);
        }

        var result = _store.AppendPut(_term, _store.Stamp(_clock), Write(batch, index), key, value, expiresAt, tag);
        NoteChange(batch, key, result);
        return result;
    }

    /// <summary>Deletes the command's key. As for <see cref="Put"/>, the reply must be set first.</summary>
    private AppendResult Remove(CommandBatch batch, int index)
    {
        var key = batch.Key(index);
        Notify(KeyEvent.Generic, "del"u8, key);
        if (_staged.IsOpen)
        {
            _staged.Release(key);
            _staged.Writes.Remove(key);
            return AppendResult.At(Lsn.None);
        }

        var result = _store.AppendDelete(_term, _store.Stamp(_clock), Write(batch, index), key);
        NoteChange(batch, key, result);
        return result;
    }

    private void StageString(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt)
    {
        _staged.Release(key);
        Keyspace.Spend(value.Length / 1024);
        _staged.Writes.Put(key, value, expiresAt);
    }

    /// <summary>Leaves the lookup as that of a missing key. Returns false as <see cref="TryFind"/> does.</summary>
    private bool TryAppendExpired(CommandBatch batch, int index, ReadOnlySpan<byte> key, ref KeyLookup lookup)
    {
        _value.Reset();
        bool isRead = !KeyTags.HasPages(lookup.Tag) || TryReadValue(key, ref lookup);
        lookup = default;
        if (!isRead) return false;
        var result = _store.AppendExpiry(_term, _store.Stamp(_clock), key, _value.Written);
        if (!result.Appended)
        {
            batch.SetError(index, ShardErrors.Of(result.Refusal));
            return false;
        }

        if (!_watched.IsEmpty) _watched.Changed(_store.HashOf(key), result.Lsn);
        Events?.Expired(result.Lsn, key);
        HasExpired = true;
        lookup = new KeyLookup(false, result.Lsn, default);
        return true;
    }

    private bool Appended(CommandBatch batch, int index, AppendResult result)
    {
        if (result.Appended)
        {
            if (result.Lsn.IsNone) return true; // It is only staged.
            batch.CommandAt(index).AppendedLsn = result.Lsn.Value;
            NoteRecord(batch, index, result.Lsn);
            return true;
        }

        batch.SetError(index, ShardErrors.Of(result.Refusal));
        return false;
    }

    private static long NumberOf(CommandBatch batch, int index) => BinaryPrimitives.ReadInt64LittleEndian(batch.Value(index));
}
