using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;

namespace Cluster.Sqlite.Client;

/// <summary>One or more statements with the parameters of Microsoft.Data.Sqlite. All have run when an Execute method returns.</summary>
public sealed class ClusterSqliteCommand : DbCommand
{
    private ClusterSqliteConnection? _connection;
    private volatile CancellationTokenSource? _running;
    private ResultReader? _reader;
    private int? _timeout;

    public ClusterSqliteCommand()
    {
    }

    public ClusterSqliteCommand(string? commandText, ClusterSqliteConnection? connection = null, DbTransaction? transaction = null) =>
        (CommandText, _connection, Transaction) = (commandText, connection, transaction);

    [AllowNull]
    public override string CommandText { get; set => field = value ?? ""; } = "";

    /// <summary>For how many seconds the command is tried while nothing of it is committed. 0 is no limit.</summary>
    public override int CommandTimeout
    {
        get => _timeout ?? _connection?.DefaultTimeout ?? ConnectionSettings.DefaultTimeoutSeconds;
        set => _timeout = value >= 0 ? value : throw new ArgumentOutOfRangeException(nameof(value));
    }

    public override CommandType CommandType
    {
        get => CommandType.Text;
        set
        {
            if (value != CommandType.Text) throw new ArgumentException($"SQLite has no commands of the type {value}.");
        }
    }

    public override bool DesignTimeVisible { get; set; }

    public override UpdateRowSource UpdatedRowSource { get; set; }

    public new SqliteParameterCollection Parameters { get; } = new ParameterCollection();

    /// <summary>Whether the replica file on this machine answered the last execution.</summary>
    public bool WasLocal { get; private set; }

    protected override DbConnection? DbConnection { get => _connection; set => _connection = (ClusterSqliteConnection?)value; }

    protected override DbParameterCollection DbParameterCollection => Parameters;

    protected override DbTransaction? DbTransaction { get; set; }

    private ClusterSqliteConnection OpenConnection =>
        _connection is { State: ConnectionState.Open } ? _connection : throw new InvalidOperationException("The connection is not open.");

    /// <summary>Ends the wait, and an open transaction. A write outside a transaction may still commit.</summary>
    public override void Cancel() => _running?.Cancel();

    /// <summary>Only checks the connection. Statements are prepared where they run.</summary>
    public override void Prepare() => _ = OpenConnection;

    public new SqliteParameter CreateParameter() => new();

    public override int ExecuteNonQuery() => Changes(ExecuteReader());

    public override async Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) =>
        Changes(await ExecuteReaderAsync(cancellationToken).ConfigureAwait(false));

    public override object? ExecuteScalar() =>
        FirstValue(RunAsync(default, isAsync: false, CancellationToken.None, isScalar: true).GetAwaiter().GetResult());

    public override async Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) =>
        FirstValue(await RunAsync(default, isAsync: true, cancellationToken, isScalar: true).ConfigureAwait(false));

    protected override DbParameter CreateDbParameter() => CreateParameter();

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        RunAsync(behavior, isAsync: false, CancellationToken.None).GetAwaiter().GetResult();

    protected override Task<DbDataReader> ExecuteDbDataReaderAsync(CommandBehavior behavior, CancellationToken cancellationToken) =>
        RunAsync(behavior, isAsync: true, cancellationToken);

    /// <summary>As on a file, its reader gives up its snapshot. The rows stay readable.</summary>
    protected override void Dispose(bool disposing)
    {
        if (disposing) _reader?.EndSnapshot();
        base.Dispose(disposing);
    }

    private static int Changes(DbDataReader reader)
    {
        using (reader) return reader.RecordsAffected;
    }

    private static object? FirstValue(DbDataReader reader)
    {
        using (reader) return reader.Read() ? reader.GetValue(0) : null;
    }

    private async Task<DbDataReader> RunAsync(CommandBehavior behavior, bool isAsync, CancellationToken cancellation, bool isScalar = false)
    {
        var connection = OpenConnection;
        if (Transaction != connection.Transaction)
            throw new InvalidOperationException("The command's Transaction must be the open transaction of its connection.");
        connection.Transaction?.CheckOpen();
        var statements = SqlText.Split(CommandText);
        Bind(statements);

        // Never disposed, so that Cancel is safe at any time. It has no timer and no handle.
        var running = _running = new();
        var session = connection.Session;
        using var link = cancellation.Register(running.Cancel);
        try
        {
            var call = new Call(isAsync, session.Timeout(CommandTimeout), running.Token) { IsScalar = isScalar };
            var results = await session.ExecuteAsync(statements, call).ConfigureAwait(false);
            WasLocal = results is [{ IsLocal: true }, ..];
            return _reader = new ResultReader(results, connection, behavior.HasFlag(CommandBehavior.CloseConnection)).BeginSnapshot();
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            throw new TaskCanceledException(null, null, cancellation);
        }
        finally
        {
            session.EndReader(null);
        }
    }

    private void Bind(Statement[] statements)
    {
        var given = Parameters.Cast<SqliteParameter>().ToLookup(parameter => parameter.ParameterName);
        if (given.Contains("")) throw new InvalidOperationException("Each parameter needs a name.");
        foreach (var statement in statements)
        {
            foreach (string name in statement.Arguments.Keys.ToArray())
            {
                statement.Arguments[name] = (SqliteParameter[])[.. given[name], .. given[name[1..]]] switch
                {
                    [var parameter] => StoredValues.Of(parameter),
                    [] when statement.Verb == "EXPLAIN" => DBNull.Value,
                    [] => throw new InvalidOperationException($"The command lacks the parameter {name}."),
                    _ => throw new InvalidOperationException($"The command has the parameter {name} more than once."),
                };
            }
        }
    }

    private sealed class ParameterCollection : SqliteParameterCollection;
}
