using Cluster.Server.Settings;
using Cluster.Sqlite.Client;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>Runs the requests of one call on its stream. <see cref="HranaReply"/> lists the outcomes.</summary>
internal sealed class PipelineRun(
    RunningCall call, HranaSession session, SqlStream stream, DatabaseWriter writer, SqlLimits limits, ResultBudget budget,
    CancellationToken cancellation)
{
    private static readonly TimeSpan LockPoll = TimeSpan.FromMilliseconds(2);
    private static readonly HranaStatement WithoutRows = new(WantRows: false);

    /// <summary>Outlasts a checkpoint, also for a client that has no time left.</summary>
    private static readonly TimeSpan WaitMin = TimeSpan.FromMilliseconds(100);

    private long _deadline;

    /// <summary>The state that the client's open reader shows, or will show.</summary>
    private string? _snapshot = session.Snapshot;
    private bool _hasReader;
    private bool _isCommitting;
    private bool _mayHaveRolledBack;
    private LockNews _waits;

    /// <summary>Why the statement under way was not allowed to commit.</summary>
    private string? _refusal;

    /// <summary>A commit has begun. Until then the call can be repeated.</summary>
    public bool MayHaveCommitted { get; private set; }

    /// <summary>It has outcomes from outside a write transaction that is still open.</summary>
    public bool NeedsSync { get; private set; }

    /// <summary>Its outcomes may show generated keys that no commit covers.</summary>
    public bool HasUncommittedKeys { get; private set; }

    public HranaSession Session => session;

    /// <summary>The receipt of a resting baton that works once.</summary>
    public Guid? Baton { get; init; }

    /// <summary>When the call arrived, and for how long it has waited for a seat since.</summary>
    public required (long At, TimeSpan Waited) Arrival { get; init; }

    public required WaitingSeat Seat { get; init; }

    public CallNames Names => call.Names;

    public LockNews Lock => new(Arrival.Waited + _waits.Waited, _waits.Holder, stream.HasTurn);

    /// <summary>The state of the file that the client has seen. Null if its snapshot is not held although it has asked for that.</summary>
    public uint? State { get; private set; }

    private CancellationToken Interruption => call.Interruption.Token;

    private FileStates States => writer.Sql.States;

    private TimeSpan Wait => WaitOf(session, Arrival.At, limits.Wait - Arrival.Waited);

    public static TimeSpan WaitOf(HranaSession session, long arrivedAt, TimeSpan limit)
    {
        long clientMillis = arrivedAt + (session.WaitMs ?? uint.MaxValue) - Environment.TickCount64;
        return TimeSpan.FromMilliseconds(Math.Max(Math.Min(limit.TotalMilliseconds, clientMillis), WaitMin.TotalMilliseconds));
    }

    public async Task<object?[]> RunAsync(HranaRequest[] requests)
    {
        var outcomes = new object?[requests.Length];
        if (!session.Holds || _snapshot is null || stream.Snapshot!.IsOverdue) stream.Snapshot!.Release();
        if (stream.Snapshot.IsHeld) State = stream.Snapshot.State;
        for (int i = 0; i < requests.Length; i++) outcomes[i] = await OutcomeAsync(requests[i]).ConfigureAwait(false);
        if (session.Releases) stream.Snapshot?.Release();
        if (session.Holds && stream.Snapshot is not { IsHeld: true }) State = null;
        return outcomes;
    }

    /// <summary>Null while the statement may run. Any thread.</summary>
    public StatementException? Timeout() =>
        Interruption.IsCancellationRequested ? Interrupted()
        : SqlLimits.IsPast(Arrival.At + (session.RunMs ?? uint.MaxValue)) ? TimeIsOver(StatementErrors.TimeIsOver)
        : cancellation.IsCancellationRequested || SqlLimits.IsPast(_deadline)
            ? TimeIsOver("the time of cluster.sqlite.limits.statement or .transaction is over")
            : null;

    /// <summary>Is asked before any commit reaches the file. SQLite rolls a transaction back that may not commit.</summary>
    public bool MayCommit()
    {
        if (stream.IsReadOnlyTransaction) return false;
        if (stream.HasWritten && !_isCommitting && (_refusal = writer.Refusal) is not null) return false;
        if (!MayHaveCommitted) writer.Sql.BeginCommits(Names.Call, Baton);
        return MayHaveCommitted = _isCommitting = true;
    }

    private static StatementException TimeIsOver(string message) => new(SQLITE_INTERRUPT, message, "STATEMENT_TIMEOUT");

    private static StatementException Interrupted() => new(SQLITE_INTERRUPT, StatementErrors.Cancelled);

    private async ValueTask<object?> OutcomeAsync(HranaRequest request)
    {
        try
        {
            switch (request.Type)
            {
                case "execute":
                    return await ExecuteAsync(stream.TextOf(request.Stmt!.Sql, request.Stmt.SqlId), request.Stmt).ConfigureAwait(false);
                case "batch":
                    return await BatchAsync(request.Batch!.Steps).ConfigureAwait(false);
                case "sequence":
                    for (var text = stream.TextOf(request.Sql, request.SqlId); !text.IsEmpty;)
                        await ExecuteAsync(text, WithoutRows, isOnly: false).ConfigureAwait(false);
                    return null;
                case "describe":
                    NeedsSync |= !stream.HasTurn;
                    stream.Connection.RefreshSchema();
                    using (var statement = Prepare(stream.TextOf(request.Sql, request.SqlId), true)) return statement.Describe(budget);
                case "get_autocommit":
                    return !stream.IsInTransaction;
                case "store_sql":
                    stream.Store(request.SqlId!.Value, request.Sql!);
                    return null;
                case "close_sql":
                    stream.Forget(request.SqlId!.Value);
                    return null;
                case "upload":
                    CheckRight();
                    stream.Upload.Append(request.Part!);
                    return null;
                case "import":
                    await ImportAsync(request.Replaces).ConfigureAwait(false);
                    return null;
                case "rewrite":
                    return await RewriteAsync(request.Groups!, request.SchemaVersion!.Value).ConfigureAwait(false);
                case "change":
                    return await ChangeAsync(request.Stmt!, request.Limit).ConfigureAwait(false);
                default:
                    NeedsSync |= stream.HasTurn;
                    stream.Dispose();
                    return null;
            }
        }
        catch (StatementException e)
        {
            return budget.Admit(e);
        }
    }

    private async ValueTask<object?[]> BatchAsync(HranaStep[] steps)
    {
        var outcomes = new object?[steps.Length];
        foreach (var (i, step) in steps.Index())
        {
            if (step.Condition is null || Holds(step.Condition))
                outcomes[i] = await OutcomeAsync(new("execute", step.Stmt)).ConfigureAwait(false);
        }

        return outcomes;

        bool Holds(HranaCondition condition) => condition.Type switch
        {
            "ok" => outcomes[condition.Step!.Value] is StatementResult,
            "error" => outcomes[condition.Step!.Value] is StatementException,
            "not" => !Holds(condition.Cond!),
            "and" => condition.Conds!.All(Holds),
            "or" => condition.Conds!.Any(Holds),
            _ => !stream.IsInTransaction,
        };
    }

    /// <param name="isDryRun">It shows no rows and is rolled back, so the keys that it generates may be generated again.</param>
    private async ValueTask<StatementResult> ExecuteAsync(SqlText text, HranaStatement request, bool isOnly = true, bool isDryRun = false)
    {
        var (hadTurn, wasInTransaction, beginsReadOnly) = (stream.HasTurn, stream.IsInTransaction, text.TakeReadOnlyMode());
        bool writes = false;
        try
        {
            using var statement = Prepare(text, isOnly);
            statement.Bind(request.Args ?? [], request.NamedArgs ?? []);
            statement.Rules = request.Rules;
            stream.Connection.CheckDecimals(statement);
            writes = statement.Writes;
            if (writes) CheckRight();
            if (writes && !hadTurn && !statement.IsTemporary) await TakeTurnAsync().ConfigureAwait(false);
            stream.HasWritten |= writes && !statement.IsTemporary && statement.Keyword != "BEGIN";
            if (writes && !statement.IsTemporary && statement.Keyword is "CREATE" or "ALTER" or "DROP") stream.BeginSchemaChange();
            bool movesKeys = writes && !statement.IsTemporary && SeenKeys.Concerns(statement.Keyword);
            if (movesKeys && writer.Keys.Seen.Highest.Count > 0) await UntilUnlockedAsync(TryRaiseKeys).ConfigureAwait(false);
            StatementResult? result = null;
            bool Run() => (result = stream.Connection.TryRun(statement, request.WantRows != false, budget, this)) is not null;
            await UntilUnlockedAsync(() => stream.Connection.AllowLongPatterns(() => InSnapshot(statement, Run))).ConfigureAwait(false);
            _hasReader |= result is { HasSnapshot: true };
            FollowKeys(statement, movesKeys && !isDryRun);
            stream.IsReadOnlyTransaction |= beginsReadOnly;
            return result!;
        }
        catch (StatementException e)
        {
            await SqlThreads.Enter();
            _mayHaveRolledBack = true;
            if (e.PrimaryCode is SQLITE_BUSY or SQLITE_READONLY && !hadTurn) stream.ReleaseTurn();

            // Such a statement may have stayed in its transaction, or ended it. What the client sends next must not commit on its own.
            bool isCutShort = e.PrimaryCode is SQLITE_INTERRUPT or SQLITE_TOOBIG or SQLITE_NOMEM or SQLITE_FULL or SQLITE_IOERR;
            if (isCutShort) stream.Snapshot?.Release(); // An interruption lasts while any statement is unfinished.
            if (isCutShort && wasInTransaction && (writes || !stream.IsInTransaction)) stream.Dispose();
            if (e.ExtendedCode == SQLITE_BUSY_SNAPSHOT && session.Holds && !wasInTransaction) throw StatementException.SnapshotLost();
            throw;
        }
        finally
        {
            stream.FollowTransaction(limits.Transaction);
            NeedsSync |= !stream.HasTurn;
        }
    }

    private bool TryRaiseKeys() => InSnapshot(statement: null, () => stream.Connection.TryRaiseKeys(writer.Keys.Seen, this));

    /// <summary>Call after each statement that has succeeded.</summary>
    private void FollowKeys(SqlStatement statement, bool movesKeys)
    {
        if (movesKeys) stream.Connection.NoteKeys(writer.Keys.Seen, SeenKeys.ChangesSchema(statement.Keyword));
        bool rollsBack = statement.Keyword == "ROLLBACK";
        if (stream.HasTurn && rollsBack) writer.Keys.Seen.Undo();
        if (stream.HasTurn && !stream.IsInTransaction) writer.Keys.Seen.Commit();
        _mayHaveRolledBack |= rollsBack;
        if (stream.IsInTransaction) HasUncommittedKeys |= movesKeys;
        else HasUncommittedKeys &= _mayHaveRolledBack;
    }

    /// <param name="statement">Null for one of the node's own.</param>
    private bool InSnapshot(SqlStatement? statement, Func<bool> run)
    {
        var (snapshot, before) = (stream.Connection.Snapshot, States.Current);
        if (!snapshot.IsReading && !_hasReader) snapshot.State = before;

        // A new stream's settings come first, and SQLite ignores some while a statement is unfinished.
        if (session.Holds && !snapshot.IsHeld && statement is not { IsSetting: true }
            && !snapshot.TryHold(_snapshot, States, limits.Transaction))
            throw StatementException.SnapshotLost();
        (_isCommitting, _refusal) = (false, null);
        try
        {
            return stream.HasTurn ? writer.Rows.Run(statement, run) : run();
        }
        catch (StatementException) when (_refusal is { } cause)
        {
            throw StatementException.WriteRefused(cause);
        }
        finally
        {
            if (_isCommitting && stream.HasTurn && before == snapshot.State && States.Current != before) FollowOwnCommit(snapshot);
            State = snapshot.State;
        }
    }

    /// <summary>The snapshot is taken anew before the turn ends, so that the client's loop holds back no checkpoint.</summary>
    private void FollowOwnCommit(ReaderSnapshot snapshot)
    {
        snapshot.State++;
        if (!snapshot.IsHeld) return;
        snapshot.Release();
        snapshot.TryHold(_snapshot = States.NameOf(snapshot.State.GetValueOrDefault(), txid: null), States, limits.Transaction);
    }

    private async ValueTask UntilUnlockedAsync(Func<bool> attempt)
    {
        for (long end = SqlLimits.After(Wait); ;)
        {
            await SqlThreads.Enter();
            StartClock();
            if (attempt()) return;
            if (SqlLimits.IsPast(end)) throw Busy();

            // A checkpoint has the lock.
            await Task.Delay(LockPoll, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Ends the stream.</summary>
    private async ValueTask ImportAsync(bool replaces)
    {
        using var ending = stream;
        NeedsSync = true;
        CheckRight();
        using var source = stream.Upload.Open(limits);
        StartClock();
        _deadline = SqlLimits.After(limits.Transaction);
        source.CheckContent(this);
        if (!stream.HasTurn) await TakeTurnAsync().ConfigureAwait(false);
        if (writer.Refusal is { } cause) throw StatementException.WriteRefused(cause);
        await SqlThreads.Enter();
        stream.Connection.KeepKeys(writer.Keys.Seen);
        await writer.Sql.CoverKeysAsync(cancellation).ConfigureAwait(false);
        stream.BeginSchemaChange();
        await UntilUnlockedAsync(() => writer.Rows.RunImport(() => stream.Connection.TryImport(source, replaces, this)))
            .ConfigureAwait(false);
        writer.Keys.Seen.ForgetSchema();
        writer.Sql.RetireConnections();
    }

    /// <summary>Ends the stream.</summary>
    private async ValueTask<RewriteResult> RewriteAsync(HranaStatement[][] groups, long schemaVersion)
    {
        using var ending = stream;
        NeedsSync = true;
        CheckRight();
        var rewrite = new RowRewrite(stream, statement => ExecuteAsync(stream.TextOf(statement.Sql, statement.SqlId), statement));
        return await rewrite.RunAsync(groups, schemaVersion).ConfigureAwait(false);
    }

    /// <summary>Ends the stream.</summary>
    private async ValueTask<ChangeResult> ChangeAsync(HranaStatement statement, SqlEffect? limit)
    {
        using var ending = stream;
        NeedsSync = true;
        CheckRight();
        var change = new CheckedChange(
            stream, one => Prepare(TextOf(one), isOnly: true), one => ExecuteAsync(TextOf(one), one, isDryRun: limit is null));
        return await change.RunAsync(statement, limit).ConfigureAwait(false);

        SqlText TextOf(HranaStatement one) => stream.TextOf(one.Sql, one.SqlId);
    }

    private SqlStatement Prepare(SqlText text, bool isOnly)
    {
        if (SqlLimits.IsPast(stream.TransactionDeadline)) stream.Dispose();
        if (text.IsEmpty) throw new StatementException(SQLITE_ERROR, "the SQL has no statement", "SQL_NO_STATEMENT");
        StartClock();
        stream.FollowSchema();
        var statement = stream.Connection.Prepare(text, this);
        if (!isOnly || text.IsEmpty) return statement;
        statement.Dispose();
        throw new StatementException(SQLITE_ERROR, "the SQL has several statements; send a batch or a sequence", "SQL_MANY_STATEMENTS");
    }

    private void CheckRight()
    {
        if (!stream.User.MayWrite) throw new StatementException(SQLITE_READONLY, "this user may only read: it lacks the rule sqlite:NAME");
        if (stream.IsReadOnlyTransaction) throw new StatementException(SQLITE_READONLY, StatementErrors.ReadOnlyTransaction);
    }

    private async ValueTask TakeTurnAsync()
    {
        if (!stream.TryTakeTurn(session.Trace))
        {
            if (!Seat.TryTake() && !MayHaveCommitted) throw new NoSeatException();
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Interruption);
            var wait = await stream.AwaitTurnAsync(session.Trace, Wait, either.Token).ConfigureAwait(false);
            _waits = wait with { Waited = _waits.Waited + wait.Waited };
            cancellation.ThrowIfCancellationRequested();
            if (!stream.HasTurn) throw Interruption.IsCancellationRequested ? Interrupted() : Busy();
        }

        // The last turn may have ended without a commit.
        writer.Keys.Seen.Undo();
        writer.Rows.BeginTurn(stream.Connection);
        if (writer.IsThrottled) await AwaitAdmissionAsync().ConfigureAwait(false);

        // Otherwise the queue could keep a release waiting for ever.
        if (writer.IsReleasing && !MayHaveCommitted) throw new OperationCanceledException();
        if (call.IsOfSilentClient && !MayHaveCommitted) throw StatementException.SilentClient();
    }

    /// <summary>The file is not ahead of the log meanwhile, so reads go on.</summary>
    private async ValueTask AwaitAdmissionAsync()
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Interruption);
        either.CancelAfter(Wait);
        try
        {
            await writer.AwaitAdmissionAsync(either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw Interruption.IsCancellationRequested
                ? Interrupted()
                : new StatementException(SQLITE_BUSY, "database is locked: its shard throttles writes for a slow replica");
        }
    }

    private void StartClock()
    {
        cancellation.ThrowIfCancellationRequested();
        if (Interruption.IsCancellationRequested) throw Interrupted();
        SqlThreads.PassOnNext();
        _deadline = Math.Min(SqlLimits.After(limits.Statement), stream.TransactionDeadline);
    }

    private StatementException Busy() => new(SQLITE_BUSY, "database is locked"
        + (session.WaitMs <= limits.Wait.TotalMilliseconds ? "" : ": other transactions have outlasted cluster.sqlite.limits.wait"));
}
