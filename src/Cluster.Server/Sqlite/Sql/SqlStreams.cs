using Cluster.Server.Settings;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>The streams that have a connection. Each belongs to its call, or is parked under a baton. Thread-safe.</summary>
internal sealed class SqlStreams : IDisposable
{
    private const int SpareMax = 64;
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ClosePatience = TimeSpan.FromSeconds(5);

    private readonly object _gate = new();
    private readonly Dictionary<string, (SqlStream Stream, long Deadline, CallNames LeftBy)> _parked = [];
    private readonly List<(SqlConnection Connection, bool MayWrite, long Deadline)> _spare = [];
    private readonly HashSet<SqlConnection> _inUse = [];
    private readonly WriteTurn _turn = new();
    private readonly LockUsage _usage;
    private readonly SemaphoreSlim _places;
    private readonly string _path, _folder;
    private readonly SqlLimits _limits;
    private readonly Timer _sweeping;
    private bool _isSweeping;
    private bool _isClosed;

    public SqlStreams(string path, string folder, SqlLimits limits, LockUsage usage)
    {
        _usage = usage;
        (_path, _folder, _limits, _places) = (path, folder, limits, new SemaphoreSlim(limits.Streams));
        _sweeping = new Timer(_ => Sweep(), null, Timeout.Infinite, Timeout.Infinite);
    }

    /// <summary>Those that have a stream, or wait for one.</summary>
    public RunningCalls Calls { get; } = new();

    public bool HasWriter => _turn.IsTaken;

    public SchemaStamp Schema { get; } = new();

    public int Count => _limits.Streams - _places.CurrentCount;

    /// <summary>The <see cref="SqlAuthorizer.Questions"/> of the spare connections. It measures how much they have compiled.</summary>
    public long AuthorizerQuestions
    {
        get
        {
            lock (_gate) return _spare.Sum(spare => spare.Connection.AuthorizerQuestions);
        }
    }

    public async ValueTask<SqlStream> OpenAsync(SqlUser user, StreamState state, TimeSpan patience, CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_places.CurrentCount == 0 && _parked.Count > _limits.Streams / 2) EndLongestIdle();
        }

        if (!await _places.WaitAsync(patience, cancellation).ConfigureAwait(false))
            throw new SqlCallException(SqlCallException.NotCommitted, $"all {_limits.Streams} of cluster.sqlite.limits.streams are in use");
        try
        {
            await SqlThreads.Enter();
            var connection = TakeSpare(user.MayWrite, state) ?? new SqlConnection(_path, user.MayWrite, _limits, state.Settings);
            connection.Load(state);
            lock (_gate)
            {
                _inUse.Add(connection);
                SetSweeping(true);
            }

            return new SqlStream(user, connection, _turn, Schema, _usage, _folder, () => GiveBack(connection, user.MayWrite));
        }
        catch
        {
            FreePlace();
            throw;
        }
    }

    /// <summary>Returns when the streams that have the turn, or wait for it, have ended their transactions, or after that time.</summary>
    public async Task AwaitTurnsAsync(TimeSpan patience)
    {
        if (await _turn.TryTakeAsync(patience, CancellationToken.None).ConfigureAwait(false)) _turn.Release();

        // The turn comes on a thread for SQL.
        await Task.Yield();
    }

    /// <summary>A baton works once. Another user can neither use nor end its stream.</summary>
    public SqlStream Resume(string baton, SqlUser user)
    {
        lock (_gate)
        {
            if (_parked.TryGetValue(baton, out var found) && found.Stream.User == user && _parked.Remove(baton)) return found.Stream;
        }

        throw new SqlCallException(SqlCallException.Expired, "the stream has expired, and its open transaction was rolled back: "
            + "the writer has changed, a time in cluster.sqlite.limits has passed, its place was needed, or the baton is not valid");
    }

    public void Park(string baton, SqlStream stream, CallNames leftBy)
    {
        long idle = SqlLimits.After(stream.IsInTransaction ? _limits.IdleTransaction : _limits.IdleStream);

        // Temporary objects block nobody, so they outlast the presence of their client.
        if (!stream.IsInTransaction) leftBy = leftBy with { Client = null };
        lock (_gate)
        {
            if (_isClosed) stream.Dispose();
            else _parked.Add(baton, (stream, Math.Min(idle, stream.TransactionDeadline), leftBy));
        }
    }

    /// <summary>Ends the parked streams that calls of this name have left. Nobody has their batons.</summary>
    public void EndLeftBy(string user, Guid name) => EndLeftBy(names => names.Has(user, name));

    public void EndLeftBy(Func<CallNames, bool> isMeant)
    {
        lock (_gate)
        {
            foreach (var (baton, (stream, _, leftBy)) in _parked)
                if (isMeant(leftBy) && _parked.Remove(baton)) stream.Dispose();
        }
    }

    /// <summary>Blocks until the cancelled calls have closed the file too. A function that SQLite cannot stop is left.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
            _sweeping.Dispose();
            Sweep();
            for (long end = SqlLimits.After(ClosePatience); Count > 0 && !SqlLimits.IsPast(end);) Monitor.Wait(_gate, ClosePatience);
        }
    }

    /// <summary>After an import. A connection keeps the text encoding that it has found first.</summary>
    public void RetireConnections()
    {
        lock (_gate)
        {
            foreach (var connection in _inUse) connection.IsRetired = true;
            _spare.ForEach(spare => spare.Connection.Dispose());
            _spare.Clear();
        }
    }

    private void EndLongestIdle()
    {
        var idle = _parked.Where(parked => !parked.Value.Stream.IsInTransaction).OrderBy(parked => parked.Value.Deadline);
        if (idle.FirstOrDefault() is ({ } baton, var (stream, _, _)) && _parked.Remove(baton)) stream.Dispose();
    }

    private SqlConnection? TakeSpare(bool mayWrite, StreamState state)
    {
        lock (_gate)
        {
            if (_isClosed) throw new OperationCanceledException();
            int index = _spare.FindLastIndex(
                spare => spare.MayWrite == mayWrite && spare.Connection.State.Settings.SequenceEqual(state.Settings));
            if (index < 0) return null;
            var connection = _spare[index].Connection;
            _spare.RemoveAt(index);
            return connection;
        }
    }

    private void GiveBack(SqlConnection connection, bool mayWrite)
    {
        bool isKept = connection.TrySaveState();
        lock (_gate)
        {
            _inUse.Remove(connection);
            isKept &= !_isClosed && !connection.IsRetired;
            if (isKept) _spare.Add((connection, mayWrite, SqlLimits.After(_limits.IdleStream)));
            for (; _spare.Count > SpareMax; _spare.RemoveAt(0)) _spare[0].Connection.Dispose();
        }

        if (!isKept) connection.Dispose();
        FreePlace();
    }

    private void FreePlace()
    {
        _places.Release();
        lock (_gate)
            if (_isClosed) Monitor.Pulse(_gate);
    }

    /// <summary>Without streams, the timer waits only for the end of the oldest spare connection.</summary>
    private void SetSweeping(bool isNeeded)
    {
        if (_isClosed || (isNeeded && _isSweeping)) return;
        _isSweeping = isNeeded;
        if (isNeeded) _sweeping.Change(SweepInterval, SweepInterval);
        else _sweeping.Change(_spare is [var oldest, ..] ? Math.Max(1, oldest.Deadline - Environment.TickCount64) : -1, Timeout.Infinite);
    }

    private void Sweep()
    {
        lock (_gate)
        {
            foreach (var connection in _inUse) connection.Watch.Check();
            foreach (var (baton, (stream, deadline, leftBy)) in _parked)
            {
                if (!IsDue(deadline)) continue;
                if (stream.HasTurn && deadline < stream.TransactionDeadline) Calls.NoteSilence(leftBy);
                _parked.Remove(baton);
                stream.Dispose();
            }

            for (; _spare is [var oldest, ..] && IsDue(oldest.Deadline); _spare.RemoveAt(0)) oldest.Connection.Dispose();
            SetSweeping(_inUse.Count > 0);
        }

        bool IsDue(long deadline) => _isClosed || SqlLimits.IsPast(deadline);
    }
}
