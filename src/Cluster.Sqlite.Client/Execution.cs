using System.Data;
using System.Data.Common;
using Microsoft.Data.Sqlite;

namespace Cluster.Sqlite.Client;

/// <summary>How a command or a batch runs its statements, and what it keeps of the last run.</summary>
internal sealed class Execution
{
    private volatile CancellationTokenSource? _running;
    private ResultReader? _reader;

    public bool WasLocal => _reader?.Results is [{ IsLocal: true }, ..];

    public static ClusterSqliteConnection CheckOpen(ClusterSqliteConnection? connection) =>
        connection is { State: ConnectionState.Open } ? connection : throw new InvalidOperationException("The connection is not open.");

    public static ClusterSqliteConnection CheckReady(ClusterSqliteConnection? connection, DbTransaction? transaction)
    {
        connection = CheckOpen(connection);
        if (transaction != connection.Transaction)
            throw new InvalidOperationException("The command's Transaction must be the open transaction of its connection.");
        connection.Transaction?.CheckOpen();
        return connection;
    }

    public static Statement[] Bind(string sql, SqliteParameterCollection parameters)
    {
        var statements = SqlText.Split(sql);
        var given = parameters.Cast<SqliteParameter>().ToLookup(parameter => parameter.ParameterName);
        if (given.Contains("")) throw new InvalidOperationException("Each parameter needs a name.");
        foreach (var statement in statements)
        {
            foreach (string name in statement.Arguments.Keys.ToArray())
            {
                var parameter = (SqliteParameter[])[.. given[name], .. given[name[1..]]] switch
                {
                    [var only] => only,
                    [] when statement.Verb == "EXPLAIN" => new(name, DBNull.Value),
                    [] => throw new InvalidOperationException($"The command lacks the parameter {name}."),
                    _ => throw new InvalidOperationException($"The command has the parameter {name} more than once."),
                };
                object stored = statement.Arguments[name] = StoredValues.Of(parameter);
                if (stored is string && parameter is { Value: decimal } or { DbType: DbType.Decimal }) statement.Decimals.Add(name);
            }
        }

        return statements;
    }

    public static SqliteParameterCollection NewParameters() => new ParameterCollection();

    public static int Changes(DbDataReader reader)
    {
        using (reader) return reader.RecordsAffected;
    }

    public static object? FirstValue(DbDataReader reader)
    {
        using (reader) return reader.Read() ? reader.GetValue(0) : null;
    }

    public void Cancel() => _running?.Cancel();

    /// <summary>As on a file, the reader gives up its snapshot. The rows stay readable.</summary>
    public void End() => _reader?.EndSnapshot();

    public async Task<ResultReader> RunAsync(
        ClusterSqliteConnection connection, Statement[] statements, int timeoutSeconds, CommandBehavior behavior, bool isAsync,
        bool isScalar, CancellationToken cancellation)
    {
        if (behavior.HasFlag(CommandBehavior.SchemaOnly) && Array.Exists(statements, statement => statement.Kind != StatementKind.Query))
            throw new NotSupportedException("CommandBehavior.SchemaOnly takes only queries, because every statement would run.");

        // Never disposed, so that Cancel is safe at any time. It has no timer and no handle.
        var running = _running = new();
        var session = connection.Session;
        using var link = cancellation.Register(running.Cancel);
        try
        {
            var call = new Call(isAsync, session.Timeout(timeoutSeconds), running.Token) { IsScalar = isScalar };
            var results = await session.ExecuteAsync(statements, call).ConfigureAwait(false);

            // The connection may have been closed meanwhile. That must not turn committed work into an error.
            return _reader = new ResultReader(results, connection, session, behavior.HasFlag(CommandBehavior.CloseConnection))
                .BeginSnapshot();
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

    private sealed class ParameterCollection : SqliteParameterCollection;
}
