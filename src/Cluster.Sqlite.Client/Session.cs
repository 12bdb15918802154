namespace Cluster.Sqlite.Client;

/// <summary>
/// The life of an open connection. It gets a stream on the writer with its first statement that is no query.
///
/// Invariants:
/// I1. A command is repeated, and an error is transient, only if nothing of that command was or can be committed.
/// I2. No statement of a transaction runs outside it. After the loss of its stream, all fail until the application ends it.
/// I3. A new stream gets the pragmas of the lost one. What cannot be brought back causes an error where it is needed.
/// </summary>
internal sealed class Session : IDisposable
{
    // The writer ends a transaction after 10 s without a request, which is how it learns that this process has died.
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(2);

    private readonly RemoteDatabase _database;
    private readonly SessionState _state = new();
    private readonly SemaphoreSlim _turn = new(1);
    private Timer? _keepAlive;
    private string? _baton;

    public Session(RemoteDatabase database)
    {
        _database = database;
        if (!database.Settings.ForeignKeys) _state.Ran(SqlText.Split("PRAGMA foreign_keys = 0"), isInTransaction: false);
    }

    public bool IsInTransaction => _state.IsInTransaction;

    private bool NeedsStream => _baton is not null && (_state.IsInTransaction || _state.HasTemporary);

    public async Task<List<StatementResult>> ExecuteAsync(Statement[] statements, Call call)
    {
        if (statements.Length == 0) return [];
        if (call.IsAsync) await _turn.WaitAsync(call.Cancellation).ConfigureAwait(false);
        else _turn.Wait(call.Cancellation);
        try
        {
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

    /// <summary>Between transactions. It holds even if it fails, so that no error leaves a connection without its checks.</summary>
    public async Task SetForeignKeysAsync(bool isOn, Call call)
    {
        var pragma = SqlText.Split(isOn ? "PRAGMA foreign_keys = 1" : "PRAGMA foreign_keys = 0");
        _state.Ran(pragma, isInTransaction: null);
        if (_baton is not null) await ExecuteAsync(pragma, new(call.IsAsync, _database.Settings.TimeoutSeconds)).ConfigureAwait(false);
    }

    public void Dispose()
    {
        _keepAlive?.Dispose();
        _ = CloseAsync();
    }

    // The reference is weak, so that a connection that the application has dropped stops holding the write lock.
    private static void KeepAlive(object? reference)
    {
        if (((WeakReference<Session>)reference!).TryGetTarget(out var session) && session._turn.Wait(0)) _ = session.KeepAliveAsync();
    }

    private static Call InBackground() => new(isAsync: true, ConnectionSettings.DefaultTimeoutSeconds);

    private async Task KeepAliveAsync()
    {
        // A failure is kept in the state, where the next command meets it.
        if (NeedsStream) await ((Task)SendAsync([], InBackground())).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _turn.Release();
    }

    private async Task CloseAsync()
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        Abandon(pending: null);
        _turn.Release();
    }

    private async Task<List<StatementResult>> RepeatAsync(Statement[] statements, Call call)
    {
        bool wasInTransaction = IsInTransaction;
        bool mayCreate = _database.Settings.Create && !wasInTransaction;
        while (true)
        {
            try
            {
                call.Cancellation.ThrowIfCancellationRequested();
                _state.Admit(statements); // I2, I3
                var local = _state.IsPlain && Array.TrueForAll(statements, statement => statement.RunsAnywhere)
                    ? await _database.TryReadLocallyAsync(statements, call).ConfigureAwait(false)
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
                await _database.CreateAsync(call).ConfigureAwait(false);
            }
        }
    }

    private async Task<List<StatementResult>> SendAsync(Statement[] statements, Call call)
    {
        Statement[] settings = _baton is null ? [.. _state.Settings] : []; // I3
        bool onlyReads = !IsInTransaction && Array.TrueForAll(statements, statement => statement.Kind == StatementKind.Query);
        bool closes = onlyReads && _baton is null;
        var pipeline = Hrana.Write(_baton, [.. settings, .. statements], closes);

        // A cancelled request that may hold the write lock goes on, because only its reply has the baton that frees the lock.
        var abort = onlyReads || !call.IsAsync ? call.Cancellation : CancellationToken.None;
        var pending = _database.SendAsync(pipeline, _state.MayCommit(statements), call, abort);
        PipelineReply reply;
        try
        {
            reply = await pending.WaitAsync(call.Cancellation).ConfigureAwait(false);
        }
        catch
        {
            // A commit may have ended the transaction, so no later error may say that it was rolled back (I1).
            if (_state.MayCommit(statements) || statements is [.., { Kind: StatementKind.Rollback }]) _state.EndTransaction();
            Abandon(pending);
            throw;
        }

        var results = reply.Results[Math.Min(settings.Length, reply.Results.Count)..];
        var done = statements.Take(results.Count);
        bool mayHaveCommitted = _state.MayCommit(done);
        _baton = reply.Baton;
        _state.Ran(done, _baton is null ? null : reply.IsInTransaction);
        if (_baton is null) _state.LoseStream();
        if (results.Count == statements.Length) return results;
        throw reply.Error is { } error && !(error.IsTransient && mayHaveCommitted) // I1
            ? error
            : ClusterSqliteException.Unknown($"only {results.Count} of {statements.Length} statements ran. {reply.Error?.Message}");
    }

    private void Abandon(Task<PipelineReply>? pending)
    {
        _state.LoseStream();
        _ = ReleaseAsync(Interlocked.Exchange(ref _baton, null), pending);
    }

    /// <summary>If this fails, the writer ends the stream at its idle limit.</summary>
    private async Task ReleaseAsync(string? baton, Task<PipelineReply>? pending)
    {
        await (pending ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (pending is { IsCompletedSuccessfully: true }) baton = pending.Result.Baton;
        if (baton is null) return;
        Task closing = _database.SendAsync(Hrana.Write(baton, [], closes: true), false, InBackground(), CancellationToken.None);
        await closing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
