namespace Cluster.Sqlite.Client;

/// <summary>
/// The life of a connection, across Open and Close. It gets a stream with its first statement that is no query.
/// Without a transaction or temporary objects that stream rests: its baton holds its state, and works on any later writer.
///
/// Invariants:
/// I1. A command is repeated, and an error is transient, only if nothing of that command was or can be committed.
/// I2. No statement of a transaction runs outside it. After the loss of its stream, all fail until the application ends it.
/// I3. A new stream gets the pragmas of the lost one. What cannot be brought back causes an error where it is needed.
/// I4. With Strict Readers, a statement under an open reader runs in the state of that reader's query and the connection's own commits,
///     or fails.
/// </summary>
internal sealed class Session(RemoteDatabase database) : IDisposable
{
    // The writer ends a transaction after 10 s without a request, which is how it learns that this process has died.
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(2);

    private readonly SessionState _state = new();
    private readonly SemaphoreSlim _turn = new(1);
    private Timer? _keepAlive;
    private string? _baton;
    private bool _isResting;
    private volatile bool _isOpen;

    /// <summary>Settings that precede the next command.</summary>
    private Statement[] _unsent = [];

    /// <summary>The readers that would keep a snapshot on a file, and the hash of the query that began it.</summary>
    private readonly HashSet<object> _readers = [];
    private int _outerQuery;
    private volatile string? _snapshot;

    /// <summary>Whether requests ask the writer to hold the snapshot, and whether it does.</summary>
    private volatile bool _holds, _isHeld;

    public bool IsInTransaction => _state.IsInTransaction;

    /// <summary>False if the last reply came from a writer of 0.3.0.</summary>
    public bool CanSwitchKeys { get; private set; }

    /// <summary>Lets PRAGMA foreign_keys act inside a transaction. Call <see cref="SetForeignKeys"/> after that has ended.</summary>
    public bool SwitchesKeys { get; set; }

    private bool NeedsStream => _baton is not null && (_state.IsInTransaction || _state.HasTemporary || _isHeld);

    public void Open()
    {
        _isOpen = true;
        if (database.Settings.ForeignKeys is { } isOn) SetForeignKeys(isOn);
    }

    /// <summary>The application may never come back, so the stream is left to the writer's idle limits.</summary>
    public void Close()
    {
        _isOpen = false;
        _ = InTurnAsync(() =>
        {
            _state.Close();
            if (_baton is not null && !_isResting && !NeedsStream) Abandon(pending: null); // It has a place on a writer of 0.3.0.
        });
    }

    public async Task<List<StatementResult>> ExecuteAsync(Statement[] statements, Call call)
    {
        if (statements.Length == 0) return [];
        if (call.IsAsync) await _turn.WaitAsync(call.Cancellation).ConfigureAwait(false);
        else _turn.Wait(call.Cancellation);
        try
        {
            if (database.Settings.StrictReaders && !call.IsAside) ChooseSnapshot(statements, call);
            return await RepeatAsync(statements, call).ConfigureAwait(false);
        }
        catch (ClusterSqliteException error) when (error.IsTransient && statements is [{ Kind: StatementKind.Rollback }])
        {
            return [new([], [], Changes: 0)]; // A transaction without its stream can never commit.
        }
        finally
        {
            if (NeedsStream) _keepAlive ??= new(KeepAlive, new WeakReference<Session>(this), KeepAliveInterval, KeepAliveInterval);
            _turn.Release();
        }
    }

    /// <summary>Returns the argument of <see cref="EndReader"/>.</summary>
    public object BeginReader(string snapshot)
    {
        object reader = new();
        lock (_readers)
        {
            if (_readers.Count == 0) _snapshot = snapshot;
            _readers.Add(reader);
        }

        return reader;
    }

    /// <param name="reader">Null after a command, which may have left none.</param>
    public void EndReader(object? reader)
    {
        lock (_readers)
            if ((reader is not null && !_readers.Remove(reader)) || _readers.Count > 0) return;
        _holds = false;
        if (_isHeld && !IsInTransaction) _ = ReleaseSnapshotAsync(); // A transaction's next request does that.
    }

    public void EndReaders()
    {
        lock (_readers) _readers.Clear();
        EndReader(null);
    }

    /// <summary>Between transactions. It cannot fail, so no error leaves a connection without its checks.</summary>
    public void SetForeignKeys(bool isOn) => _ = InTurnAsync(() =>
        _state.Ran(_unsent = SqlText.Split(isOn ? "PRAGMA foreign_keys = 1" : "PRAGMA foreign_keys = 0"), isInTransaction: null));

    /// <summary>As on a file, the longer of a command's timeout and busy_timeout holds.</summary>
    public int Timeout(int seconds) => seconds == 0 ? 0 : Math.Max(seconds, _state.BusySeconds);

    /// <summary>Ends a transaction and temporary objects, and returns the rest to the pool.</summary>
    public void Dispose() => _ = InTurnAsync(() =>
    {
        Interlocked.Exchange(ref _keepAlive, null)?.Dispose();
        if (_baton is not null && !_isResting) Abandon(pending: null);
        _state.EndTransaction();
        _state.AcceptLoss();
        database.Return(this);
    });

    // The reference is weak, so that a connection that the application has dropped stops holding the write lock.
    private static void KeepAlive(object? reference)
    {
        if (((WeakReference<Session>)reference!).TryGetTarget(out var session) && session._turn.Wait(0)) _ = session.KeepAliveAsync();
    }

    private static Call InBackground() => new(isAsync: true, ConnectionSettings.DefaultTimeoutSeconds);

    private async Task KeepAliveAsync()
    {
        // A failure is kept in the state, where the next command meets it.
        if (_isOpen && NeedsStream) await ((Task)SendAsync([], InBackground())).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _turn.Release();
    }

    private async Task ReleaseSnapshotAsync()
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        if (_isHeld && !_holds) await ((Task)SendAsync([], InBackground())).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _turn.Release();
    }

    /// <summary>
    /// I4. Most readers end before the next command, so the writer holds a snapshot only from that command on, which is too late if
    /// another has committed. A query that has had such a command is therefore held from its start.
    /// </summary>
    private void ChooseSnapshot(Statement[] statements, Call call)
    {
        lock (_readers) _holds = _readers.Count > 0;
        if (_holds)
        {
            database.AddOuterQuery(_outerQuery);
            return;
        }

        (_snapshot, _outerQuery) = (null, statements[0].Sql.GetHashCode(StringComparison.Ordinal));
        _holds = statements is [{ Kind: StatementKind.Query }] && !call.IsScalar && database.IsOuterQuery(_outerQuery);
    }

    /// <summary>At once, or after a request in the background and before the next command.</summary>
    private async Task InTurnAsync(Action change)
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        change();
        _turn.Release();
    }

    private async Task<List<StatementResult>> RepeatAsync(Statement[] statements, Call call)
    {
        bool wasInTransaction = IsInTransaction;
        bool mayCreate = database.Settings.Create && !wasInTransaction;
        while (true)
        {
            try
            {
                call.Cancellation.ThrowIfCancellationRequested();
                _state.Admit(statements); // I2, I3
                var local = !_holds && _state.IsPlain && Array.TrueForAll(statements, statement => statement.RunsAnywhere)
                    ? await database.TryReadLocallyAsync(statements, call).ConfigureAwait(false)
                    : null;
                return local ?? await SendAsync(statements, call).ConfigureAwait(false);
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

    private async Task<List<StatementResult>> SendAsync(Statement[] statements, Call call)
    {
        Statement[] settings = _baton is null ? [.. _state.Settings] : _unsent; // I3
        bool onlyReads = !IsInTransaction && Array.TrueForAll(statements, statement => statement.Kind == StatementKind.Query);
        bool holds = _holds, closes = onlyReads && _baton is null && !holds;
        var pipeline = Hrana.Write(_baton, [.. settings, .. statements], closes, call, SwitchesKeys, holds, _snapshot);

        // A cancelled request that may hold the write lock goes on, because only its reply has the baton that frees the lock.
        bool mayKeepLock = IsInTransaction || Array.Exists(statements, statement => statement.Verb is "BEGIN" or "SAVEPOINT");
        var abort = !mayKeepLock || !call.IsAsync ? call.Cancellation : CancellationToken.None;
        var pending = database.SendAsync(pipeline, _state.MayCommit(statements), call, abort);
        PipelineReply reply;
        try
        {
            reply = await pending.WaitAsync(call.Cancellation).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            // A resting baton still holds the state from before a request that has changed nothing.
            var refusal = failure as ClusterSqliteException;
            if (_isResting && refusal is not { IsStreamExpired: true } && (onlyReads || refusal is { IsTransient: true })) throw;

            // A commit may have ended the transaction, so no later error may say that it was rolled back (I1).
            if (_state.MayCommit(statements) || statements is [.., { Kind: StatementKind.Rollback }]) _state.EndTransaction();
            Abandon(pending);
            throw;
        }

        var results = reply.Results[Math.Min(settings.Length, reply.Results.Count)..];
        var done = statements.Take(results.Count);
        bool mayHaveCommitted = _state.MayCommit(done);
        (_baton, _isResting, CanSwitchKeys, _unsent) = (reply.Baton, reply.IsResting == true, reply.IsResting is not null, []);
        _state.Ran(done, _baton is null ? null : reply.IsInTransaction);
        _isHeld = holds && reply.Snapshot is not null;
        if (_isHeld) _snapshot = reply.Snapshot;
        else if (_baton is not null && !reply.IsInTransaction && reply.IsResting is { } rests) _state.HasTemporary = !rests;
        if (_baton is null || reply.Results.Count < settings.Length) Abandon(pending: null); // I3

        // A writer of 0.3.0 refuses some settings. The application gets that error once.
        if (reply.Error is { SqliteErrorCode: SQLitePCL.raw.SQLITE_AUTH } && settings.ElementAtOrDefault(reply.Results.Count) is { } bad)
            _state.Forget(bad);
        if (results.Count == statements.Length) return results;
        throw reply.Error is { } error && !(error.IsTransient && mayHaveCommitted) // I1
            ? error
            : ClusterSqliteException.Unknown($"only {results.Count} of {statements.Length} statements ran. {reply.Error?.Message}");
    }

    private void Abandon(Task<PipelineReply>? pending)
    {
        _state.LoseStream();
        _ = ReleaseAsync(_isResting ? null : _baton, pending);
        (_baton, _isResting, _isHeld) = (null, false, false);
    }

    /// <summary>If this fails, the writer ends the stream at its idle limit.</summary>
    private async Task ReleaseAsync(string? baton, Task<PipelineReply>? pending)
    {
        await (pending ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (pending is { IsCompletedSuccessfully: true }) baton = pending.Result.Baton;
        if (baton is null) return;
        var call = InBackground();
        Task closing = database.SendAsync(Hrana.Write(baton, [], closes: true, call), false, call, CancellationToken.None);
        await closing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
