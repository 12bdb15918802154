using System.Diagnostics;

namespace Cluster.Sqlite.Client;

/// <summary>
/// The life of a connection, across Open and Close. It gets a stream with its first statement that is no query.
/// Without a transaction or temporary objects that stream rests: its baton holds its state, and works on any later writer.
///
/// Invariants:
/// I1. A command is repeated, and an error is transient, only if nothing of that command was or can be committed.
/// I2. No statement of a transaction runs outside it. After the loss of its stream, all fail until the application ends it.
/// I3. A new stream gets the pragmas of the lost one. What cannot be brought back causes an error where it is needed.
/// I4. A statement under an open reader runs in the state of that reader's query and the connection's own commits, or fails.
/// I5. The queries of a shared snapshot see one state, or fail.
/// I6. While a transaction has a lane, its requests and the code between them need no thread of the runtime's pool.
/// I7. A request that fails leaves no transaction behind: the writer is told to end it, with or without its baton.
/// </summary>
internal sealed class Session(DatabaseAccess database) : IDisposable
{
    private static readonly Statement KeysOn = Pragma("foreign_keys = 1"), KeysOff = Pragma("foreign_keys = 0");
    private static readonly Statement ChecksOn = Pragma("ignore_check_constraints = 0");
    private static readonly Statement Begin = SqlText.Split("BEGIN IMMEDIATE")[0];

    private readonly SessionState _state = new();
    private readonly Gate _turn = new(places: 1);
    private readonly SessionSnapshot _snapshot = new(database);
    private readonly LockSpans _lockSpans = new(database.Settings.Database);
    private WriteLanes.Lane? _lane;
    private long _sentAt;
    private bool _isWatched;
    private string? _baton;
    private bool _isResting;
    private volatile bool _isOpen;

    /// <summary>Settings and savepoints that precede the next command.</summary>
    private Statement[] _unsent = [];

    /// <summary>The name of a savepoint that is known to exist, so that its release cannot fail.</summary>
    private string? _savepoint;

    public ConnectionSettings Settings => database.Settings;

    /// <summary>Null without a stream.</summary>
    public string? Baton => _baton;

    public bool IsInTransaction => _state.IsInTransaction;

    public bool HasTemporary => _state.HasTemporary;

    /// <summary>Lets PRAGMA foreign_keys act inside a transaction. Call <see cref="SetForeignKeys"/> after that has ended.</summary>
    public bool SwitchesKeys { get; set; }

    /// <summary>The next command begins a transaction first, which saves a round trip under the write lock.</summary>
    public bool BeginsLater { get; set; }

    private bool NeedsStream => _baton is not null && (_state.IsInTransaction || _state.HasTemporary || _snapshot.IsHeld);

    public void Open()
    {
        _isOpen = true;
        if (database.Settings.ForeignKeys is { } isOn) SetForeignKeys(isOn);
    }

    /// <summary>The application may never come back, so an open transaction is left to the writer's idle limit.</summary>
    public void Close()
    {
        _isOpen = false;
        _ = InTurnAsync(() =>
        {
            _state.Close();
            Interlocked.Exchange(ref _lane, null)?.Dispose();
        });
    }

    public Task<List<StatementResult>> ExecuteAsync(Statement[] statements, Call call)
    {
        if (statements is [var only] && !call.Cancellation.IsCancellationRequested && TrySendLater(only))
            return Task.FromResult<List<StatementResult>>([new([], [], Changes: 0)]);
        if (Array.Exists(statements, statement => statement.Verb is "RELEASE" or "ROLLBACK" or "COMMIT" or "END")) _savepoint = null;
        return BeginsLater ? BeginWithAsync(statements, call) : RunAsync(statements, call);
    }

    /// <inheritdoc cref="SessionSnapshot.BeginReader"/>
    public object BeginReader(string snapshot) => _snapshot.BeginReader(snapshot);

    /// <param name="reader">Null after a command, which may have left none.</param>
    public void EndReader(object? reader)
    {
        if (_snapshot.EndReader(reader) && !IsInTransaction) _ = ReleaseSnapshotAsync(); // A transaction's next request does that.
    }

    public void EndReaders()
    {
        _snapshot.ForgetReaders();
        EndReader(null);
    }

    /// <summary>I5, for the commands until the result is disposed. A transaction has a snapshot of its own.</summary>
    public SharedSnapshot ShareSnapshot() => _snapshot.Shared = new(this);

    public void EndSharing()
    {
        _snapshot.Shared = null;
        EndReader(null);
    }

    /// <summary>Between transactions. It cannot fail, so no error leaves a connection without its checks.</summary>
    public void SetForeignKeys(bool isOn) => _ = InTurnAsync(() => SetLater(isOn ? KeysOn : KeysOff));

    /// <summary>As on a file, the longer of a command's timeout and busy_timeout holds.</summary>
    public int Timeout(int seconds) => seconds == 0 ? 0 : Math.Max(seconds, _state.BusySeconds);

    /// <summary>The session goes to another user with all its state, as a context of EF Core's pool does.</summary>
    public void PassOn() => _ = InTurnAsync(_state.PassOn);

    /// <summary>Ends a transaction and temporary objects, switches the integrity checks on, and returns the rest to the pool.</summary>
    public void Dispose() => _ = InTurnAsync(() =>
    {
        if (_baton is not null && !_isResting) Abandon();
        BeginsLater = false;
        _state.EndUse();
        if (_state.HasSet(Statement.ForeignKeys)) SetLater(KeysOn);
        if (_state.HasSet(Statement.IgnoreChecks)) SetLater(ChecksOn);
        database.Return(this);
    });

    /// <summary>Any thread. It does not wait.</summary>
    public void KeepStreamAlive()
    {
        bool isInUse = _isOpen || !IsInTransaction;
        if (isInUse && NeedsStream && Environment.TickCount64 - _sentAt >= KeepAlive.IntervalMillis && _turn.TryEnter()) _ = PingAsync();
    }

    private static Statement Pragma(string text) => SqlText.Split("PRAGMA " + text)[0];

    /// <summary>Inside a transaction, a savepoint and the release of the newest one cannot fail. Each saves a round trip.</summary>
    private bool TrySendLater(Statement statement)
    {
        if (!IsInTransaction || _state.IsTransactionLost || statement.Savepoint is not { } name) return false;
        bool releases = statement.Kind == StatementKind.Release;
        if (releases && name != _savepoint) return false;
        _savepoint = releases ? null : name;
        _ = InTurnAsync(() => _unsent = [.. _unsent, statement]);
        return true;
    }

    private void SetLater(Statement setting)
    {
        _unsent = [.. _unsent.Where(other => other.Pragma?.Name != setting.Pragma?.Name), setting];
        _state.Ran([setting], isInTransaction: null);
    }

    private void LeaveTurn()
    {
        if (!IsInTransaction || _state.IsTransactionLost)
        {
            Interlocked.Exchange(ref _lane, null)?.Dispose();
            _savepoint = null;
            _lockSpans.EndHold();
        }

        _turn.Leave();
    }

    /// <summary>An empty request, in a turn that the caller has taken. A failure is kept in the state for the next command.</summary>
    private async Task PingAsync()
    {
        var call = Call.InBackground();
        if (_lane is { } lane)
        {
            await OwnThreads.Enter();
            call = call.Blocking(lane.Connection);
        }

        if (NeedsStream) await ((Task)SendAsync([], call)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        LeaveTurn();
    }

    private async Task ReleaseSnapshotAsync()
    {
        await _turn.EnterAsync().ConfigureAwait(false);
        if (_snapshot is { IsHeld: true, Holds: false }) await PingAsync().ConfigureAwait(false);
        else LeaveTurn();
    }

    /// <summary>At once, or after a request in the background and before the next command.</summary>
    private async Task InTurnAsync(Action change)
    {
        await _turn.EnterAsync().ConfigureAwait(false);
        change();
        LeaveTurn();
    }

    private async Task<List<StatementResult>> BeginWithAsync(Statement[] statements, Call call)
    {
        BeginsLater = false;
        try
        {
            return (await RunAsync([Begin, .. statements], call).ConfigureAwait(false))[1..];
        }
        catch (ClusterSqliteException error)
        {
            error.Earlier = error.Earlier is [_, .. var after] ? after : null;
            error.IsOfBegin = error is { Earlier: null, SqliteErrorCode: not SQLitePCL.raw.SQLITE_TOOBIG };
            throw;
        }
    }

    private async Task<List<StatementResult>> RunAsync(Statement[] statements, Call call)
    {
        if (statements.Length == 0) return [];
        var callingThread = CallingThread.Current;
        var caller = Activity.Current?.Context ?? default;
        using var operation = SqlTelemetry.Start(Settings.Database, statements);
        await _turn.EnterAsync(call.IsAsync, call.Cancellation).ConfigureAwait(false);
        bool hasLeftPool = false;
        Exception? failure = null;
        _lockSpans.BeginCommand(caller);
        try
        {
            // I6. A command that has its whole transaction keeps no lock while it waits for a thread.
            bool staysOpen = IsInTransaction || (_state.HasTransactionDuring(statements) && statements[^1].Kind != StatementKind.Commit);
            if (staysOpen && database.Lanes is { } lanes)
            {
                if (!IsInTransaction && Array.Exists(statements, statement => statement.BeginsWriting))
                    _lane = await _lockSpans.TimeAsync(() => lanes.QueueAsync(call)).ConfigureAwait(false);
                else if (Array.Exists(statements, statement => statement.Kind == StatementKind.Write))
                    _lane ??= lanes.TryTakeExtra();
            }

            if (_lane is { } lane)
            {
                hasLeftPool = call.IsAsync;
                if (hasLeftPool) await OwnThreads.Enter();
                call = call.Blocking(lane.Connection);
            }

            try
            {
                return await RepeatAsync(statements, call).ConfigureAwait(false);
            }
            catch (ClusterSqliteException error) when (MayContinue(error, call))
            {
                return await ContinueAsync(statements, error.Earlier!, call).ConfigureAwait(false);
            }
        }
        catch (ClusterSqliteException error) when (error.IsTransient && statements is [{ Kind: StatementKind.Rollback }])
        {
            return [new([], [], Changes: 0)]; // A transaction without its stream can never commit.
        }
        catch (Exception error) when (operation is not null)
        {
            failure = error;
            throw;
        }
        finally
        {
            if (operation is not null) SqlTelemetry.End(operation, statements, failure);
            if (database.Node is { } node) operation?.SetNode(node.IdnHost, node.Port);
            if (NeedsStream && !Interlocked.Exchange(ref _isWatched, true)) KeepAlive.Watch(this);

            // The application's code stays on that thread only until its transaction has ended.
            bool returnsToPool = hasLeftPool && !IsInTransaction;
            LeaveTurn();
            if (returnsToPool) await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            else if (hasLeftPool) callingThread.AwaitReturn(); // I6
        }
    }

    /// <summary>The statement has not run, and its transaction is still open.</summary>
    private bool MayContinue(ClusterSqliteException error, Call call) =>
        error.IsOfSilence && IsInTransaction && !_state.IsTransactionLost && call.HasTime;

    /// <summary>Runs the statements that have no result yet.</summary>
    private async Task<List<StatementResult>> ContinueAsync(Statement[] statements, List<StatementResult> done, Call call)
    {
        while (true)
        {
            try
            {
                return [.. done, .. await RepeatAsync(statements[done.Count..], call).ConfigureAwait(false)];
            }
            catch (ClusterSqliteException error) when (error.Earlier is { } more)
            {
                error.Earlier = done = [.. done, .. more];
                if (!MayContinue(error, call)) throw;
            }
        }
    }

    private async Task<List<StatementResult>> RepeatAsync(Statement[] statements, Call call)
    {
        bool wasInTransaction = IsInTransaction;
        bool mayCreate = Settings.Create && !wasInTransaction;
        var shared = wasInTransaction || call.IsAside ? null : _snapshot.Shared;
        if (!call.IsAside) _snapshot.Choose(statements, call, shared);
        while (true)
        {
            try
            {
                call.Cancellation.ThrowIfCancellationRequested();
                _state.Admit(statements); // I2, I3
                var results = await TryReadLocallyAsync(statements, call).ConfigureAwait(false)
                    ?? await SendAsync(statements, call, shared).ConfigureAwait(false);
                shared?.HasBegun = true;
                return results;
            }
            catch (ClusterSqliteException error) when (error.IsTransient && !wasInTransaction && !IsInTransaction && call.HasTime)
            {
                await call.PauseAsync().ConfigureAwait(false);
            }
            catch (ClusterSqliteException error) when (error.IsMissingDatabase && mayCreate)
            {
                mayCreate = false;
                await database.CreateAsync(call).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Null if the writer has to answer.</summary>
    private async Task<List<StatementResult>?> TryReadLocallyAsync(Statement[] statements, Call call)
    {
        bool runsAnywhere = _state.IsPlain && Array.TrueForAll(statements, statement => statement.RunsAnywhere);
        if (!runsAnywhere || _snapshot.Holds) return null; // I4, I5
        using var replica = await database.TryOpenReplicaAsync(call).ConfigureAwait(false);
        if (replica?.TryRun(statements, call) is not { } results) return null;
        database.SchemaChanges.SeeReplica(replica.File, replica.SchemaVersion);
        return results;
    }

    private async Task<List<StatementResult>> SendAsync(Statement[] statements, Call call, SharedSnapshot? shared = null)
    {
        Statement[] settings = _baton is null ? [.. _state.Settings] : _unsent; // I3
        var fields = _snapshot.Fields with { SwitchesKeys = SwitchesKeys, Trace = LockSpans.CurrentTrace };
        var reply = await ExchangeAsync(settings, statements, fields, call).ConfigureAwait(false);
        _lockSpans.Note(reply.Lock);
        var results = reply.Results[Math.Min(settings.Length, reply.Results.Count)..];
        var done = statements.Take(results.Count);
        bool mayHaveCommitted = _state.MayCommit(done);
        var effective = reply.Error is { MayKeepRows: true } ? statements.Take(results.Count + 1) : done;
        reply.Error?.FollowsCommit = _state.MayCommit(effective);
        if (mayHaveCommitted) _snapshot.Shared?.HasWritten = true;
        (_baton, _isResting, _unsent) = (reply.Baton, reply.IsResting, []);
        _state.Ran(done, _baton is null ? null : reply.IsInTransaction);
        _snapshot.Follow(fields.Holds ? reply.Snapshot : null);
        if (!_snapshot.IsHeld && _baton is not null && !reply.IsInTransaction) _state.HasTemporary = !reply.IsResting;
        if (_baton is null || reply.Results.Count < settings.Length) Abandon(); // I3
        if (results.Count < statements.Length)
        {
            if (reply.Error is { SqliteErrorCode: SQLitePCL.raw.SQLITE_INTERRUPT }) call.Cancellation.ThrowIfCancellationRequested();
            reply.Error?.Earlier = results;
            reply.Error?.LeavesWrites = IsInTransaction && effective.Any(statement => statement.Kind == StatementKind.Write);
            throw reply.Error is { } error && !(error.IsTransient && mayHaveCommitted) // I1
                ? error
                : ClusterSqliteException.Unknown($"only {results.Count} of {statements.Length} statements ran. {reply.Error?.Message}");
        }

        // I5. No snapshot begins with a setting that an interceptor sends.
        bool isUnheld = shared is not null && !_snapshot.IsHeld
            && !Array.TrueForAll(statements, statement => statement.Kind == StatementKind.Setting);
        return isUnheld ? throw ClusterSqliteException.SnapshotLost(mayHaveCommitted) : results;
    }

    /// <summary>One request. After a failure or a cancellation, it gives up the stream unless that is certainly unchanged.</summary>
    private async Task<PipelineReply> ExchangeAsync(Statement[] settings, Statement[] statements, SessionFields fields, Call call)
    {
        bool onlyReads = !IsInTransaction && Array.TrueForAll(statements, statement => statement.Kind == StatementKind.Query);
        bool hasTransaction = _state.HasTransactionDuring(statements);
        var request = new StreamRequest(_baton, [.. settings, .. statements], fields)
        {
            Closes = onlyReads && _baton is null && !fields.Holds, MayCommit = _state.MayCommit(statements),
            HasTransaction = hasTransaction, Begins = hasTransaction && (_baton is null || _isResting),
        };
        _sentAt = Environment.TickCount64;
        try
        {
            var reply = await database.ExchangeAsync(request, call).ConfigureAwait(false);

            // A cancellation that comes after the commit has no effect.
            bool isUnfinished = hasTransaction && (reply.IsInTransaction || reply.Error is not null);
            if (!isUnfinished || !call.Cancellation.IsCancellationRequested) return reply;
            (_baton, _isResting) = (reply.Baton, reply.IsResting);
            throw new OperationCanceledException(call.Cancellation);
        }
        catch (Exception failure)
        {
            // A resting baton still holds the state from before a request that has changed nothing.
            var refusal = failure as ClusterSqliteException;
            if (_isResting && refusal is not { IsStreamExpired: true } && (onlyReads || refusal is { IsTransient: true })) throw;

            // A commit may have ended the transaction, so no later error may say that it was rolled back (I1).
            if (_state.MayCommit(statements) || statements is [.., { Kind: StatementKind.Rollback }]) _state.EndTransaction();
            Abandon();
            if (failure is OperationCanceledException) call.Cancellation.ThrowIfCancellationRequested();
            throw;
        }
    }

    private void Abandon()
    {
        _state.LoseStream();
        if (_baton is not null && !_isResting) database.Release(_baton, Interlocked.Exchange(ref _lane, null)); // I7
        (_baton, _isResting) = (null, false);
        _snapshot.Follow(held: null);
    }
}
