using Cluster.Server.Settings;
using Cluster.Sqlite.Client;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>What lasts between the calls of one client: a connection, its transaction, and stored SQL. One call at a time.</summary>
/// <param name="giveBack">Takes the connection in the end.</param>
internal sealed class SqlStream(
    SqlUser user, SqlConnection connection, WriteTurn turn, SchemaStamp schema, LockUsage usage, string folder, Action giveBack)
    : IDisposable
{
    private const int StoredTextsMax = 1000, StoredLengthMax = 1 << 20, RestingLengthMax = 2048;

    /// <summary>That of a W3C trace parent.</summary>
    private const int TraceLength = 55;

    private readonly Dictionary<int, string> _stored = connection.State.Stored;
    private int _storedLength = connection.State.Stored.Values.Sum(sql => sql.Length);
    private Upload? _upload;
    private bool _changesSchema;

    public Upload Upload => IsClosed ? throw Closed() : _upload ??= new(folder);

    public SqlUser User => user;

    public SqlConnection Connection => IsClosed ? throw Closed() : connection;

    /// <summary>Null once the connection may serve another stream.</summary>
    public ReaderSnapshot? Snapshot => IsClosed ? null : connection.Snapshot;

    public bool IsClosed { get; private set; }

    public bool IsInTransaction => !IsClosed && !connection.IsAutocommit;

    public bool HasTurn { get; private set; }

    public bool IsReadOnlyTransaction { get; set; }

    /// <summary>Its transaction has run a statement that writes to the database. Taking the lock is no write.</summary>
    public bool HasWritten { get; set; }

    /// <summary>The id of the resting baton with which its transaction began, until its next call.</summary>
    public long? BegunWith { get; set; }

    public long TransactionDeadline { get; private set; } = long.MaxValue;

    public bool TryTakeTurn(string? trace)
    {
        if (turn.TryTake()) BeginTurn(trace);
        return HasTurn;
    }

    /// <summary>Afterwards, <see cref="HasTurn"/> is false after the timeout or a cancellation.</summary>
    public async ValueTask<LockNews> AwaitTurnAsync(string? trace, TimeSpan timeout, CancellationToken cancellation)
    {
        string? holder = turn.Holder;
        var own = usage.Of(user.Name);
        long since = own.BeginWait();
        if (await turn.TryTakeAsync(timeout, cancellation).ConfigureAwait(false)) BeginTurn(trace);
        return new(own.EndWait(since), holder, HasTurn);
    }

    /// <summary>The stamp changes now for this stream's client, and again after the commit or rollback.</summary>
    public void BeginSchemaChange()
    {
        _changesSchema = true;
        schema.Change();
    }

    /// <summary>Call before a statement is prepared.</summary>
    public void FollowSchema() => Connection.FollowSchema(schema.Text);

    public void ReleaseTurn()
    {
        if (!HasTurn) return;
        if (_changesSchema) schema.Change();
        _changesSchema = false;
        usage.Of(user.Name).EndHold();
        turn.Release();
        HasTurn = false;
    }

    /// <summary>Call after each statement.</summary>
    public void FollowTransaction(TimeSpan limit)
    {
        if (IsInTransaction)
        {
            TransactionDeadline = Math.Min(TransactionDeadline, SqlLimits.After(limit));
            return;
        }

        (TransactionDeadline, IsReadOnlyTransaction, HasWritten) = (long.MaxValue, false, false);
        ReleaseTurn();
    }

    public void Store(int id, string sql)
    {
        if (_stored.Count >= StoredTextsMax || _storedLength + sql.Length > StoredLengthMax)
            throw new StatementException(SQLITE_TOOBIG, $"a stream stores {StoredTextsMax} texts with {StoredLengthMax} characters in all");
        if (!_stored.TryAdd(id, sql)) throw new StatementException(SQLITE_ERROR, $"sql_id {id} is in use", "SQL_EXISTS");
        _storedLength += sql.Length;
    }

    public void Forget(int id) => _storedLength -= _stored.Remove(id, out string? sql) ? sql.Length : 0;

    public SqlText TextOf(string? sql, int? id) => new(
        sql ?? _stored.GetValueOrDefault(id!.Value) ?? throw new StatementException(SQLITE_ERROR, $"no sql_id {id}", "SQL_NOT_FOUND"));

    /// <summary>Gives up the connection, if a baton can hold all the state. Returns that baton.</summary>
    public string? TryRest()
    {
        if (IsClosed || _upload is not null || _storedLength > RestingLengthMax || !connection.TrySaveState()) return null;
        connection.State.Id = Random.Shared.NextInt64();
        string baton = connection.State.ToBaton();
        Dispose();
        return baton;
    }

    public void Dispose()
    {
        if (IsClosed) return;
        IsClosed = true;
        connection.Snapshot.Release();
        giveBack();
        ReleaseTurn();
        _upload?.Dispose();
    }

    private void BeginTurn(string? trace)
    {
        HasTurn = true;
        turn.Holder = trace is { Length: TraceLength } ? trace : null;
        usage.Of(user.Name).BeginHold();
    }

    private static StatementException Closed() =>
        new(SQLITE_ABORT, "the stream is closed, and its open transaction was rolled back", "STREAM_CLOSED");
}
