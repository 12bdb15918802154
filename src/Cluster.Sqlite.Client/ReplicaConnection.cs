using System.Diagnostics;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>Runs queries on a replica file, for one caller at a time. Disposal returns it to its pool.</summary>
internal sealed class ReplicaConnection(ReplicaFile file, ReplicaPool pool) : IDisposable
{
    private const long ResultBytesMax = 1L << 30, MemoryBytesMax = 8 << 20;
    private const int StepsPerCheck = 1000;

    private readonly DecimalCheck _decimals = new();
    private SqliteConnection? _connection;
    private Call? _call;
    private long _startedAt;
    private bool _readsTable;

    public ReplicaFile File => file;

    /// <summary>Names the state that its results show, or an earlier one.</summary>
    public string? Snapshot { get; set; }

    /// <summary>Call after a run that has given results.</summary>
    public long SchemaVersion => SchemaChanges.VersionOf(_connection!.Handle!);

    /// <summary>Null after an error or at the limit. The writer then gives the answer, or the error that counts.</summary>
    public List<StatementResult>? TryRun(Statement[] queries, Call call)
    {
        var rows = new RowBuffer(folder: null, bytes => bytes <= MemoryBytesMax);
        (_call, _startedAt) = (call, Stopwatch.GetTimestamp());
        List<StatementResult>? results = null;
        try
        {
            return results = Run(_connection ?? Open(), queries, rows, call);
        }
        catch (Exception error) when (error is SqliteException or RowBufferException or InsufficientMemoryException)
        {
            call.Cancellation.ThrowIfCancellationRequested();
            return error is SqliteException { SqliteErrorCode: SQLITE_INTERRUPT }
                ? throw new ClusterSqliteException(
                    $"The query did not end within the command's timeout. {ClusterSqliteException.TimeoutAdvice}.", SQLITE_INTERRUPT)
                : null;
        }
        finally
        {
            _call = null;
            if (results is null)
            {
                rows.Dispose();
                Close();
            }
        }
    }

    public void Close() => Interlocked.Exchange(ref _connection, null)?.Dispose();

    public void Dispose()
    {
        if (_connection is not null) pool.Return(this);
    }

    private SqliteConnection Open()
    {
        var options = new SqliteConnectionStringBuilder
        {
            DataSource = file.Path, Mode = SqliteOpenMode.ReadOnly, Pooling = false, DefaultTimeout = 1,
        };
        var connection = _connection = new(options.ConnectionString);
        connection.Open();
        EntityFunctions.Register(connection.Handle!);
        sqlite3_progress_handler(connection.Handle, StepsPerCheck, _ => MustStop() ? 1 : 0, null);
        sqlite3_set_authorizer(connection.Handle, (strdelegate_authorizer)Authorize, null);
        return connection;
    }

    private bool MustStop() =>
        _call is { } call && (call.Cancellation.IsCancellationRequested || Stopwatch.GetElapsedTime(_startedAt) > call.Limits?.Run);

    /// <summary>A view can hide a question about the session, which only the writer has.</summary>
    private int Authorize(object state, int action, string? first, string? second, string? database, string? trigger)
    {
        _decimals.Note(action, first, second, database);
        _readsTable |= action == SQLITE_READ;
        return (action == SQLITE_FUNCTION && Statement.CounterOf(second!.ToUpperInvariant()) != Counters.None)
            || (action == SQLITE_READ && first!.StartsWith("pragma_", StringComparison.OrdinalIgnoreCase)) ? SQLITE_DENY : SQLITE_OK;
    }

    private List<StatementResult>? Run(SqliteConnection connection, Statement[] queries, RowBuffer rows, Call call)
    {
        var results = new List<StatementResult>();
        foreach (var query in queries)
        {
            _readsTable = false;
            _decimals.Begin();
            using var command = new SqliteCommand(query.Sql, connection);
            foreach (var (name, value) in query.Arguments) command.Parameters.AddWithValue(name, value);
            using var reader = command.ExecuteReader();
            var (row, start) = (reader.Handle!, rows.Length);
            bool readsTable = _readsTable;

            // The session compares the version of this file's schema, so the tables need no check here.
            var rules = query.Rules is { } model ? model with { Tables = [] } : null;
            if (_decimals.Refusal(connection.Handle!, row, query.DeclaredValueOf, rules) is not null) return null;
            var columns = Enumerable.Range(0, reader.FieldCount).Select(i => new Column(
                reader.GetName(i), sqlite3_column_decltype(row, i).utf8_to_string(),
                sqlite3_column_table_name(row, i).utf8_to_string(), sqlite3_column_origin_name(row, i).utf8_to_string())).ToArray();
            while (reader.Read())
            {
                PackedRows.Write(row, rows);
                if (rows.Length > ResultBytesMax) return null;
                if (call.IsScalar) break;
            }

            var packed = PackedRows.Read(rows, start, rows.Length, columns.Length);
            results.Add(new(columns, packed, Changes: null, rows, IsLocal: true, readsTable && rows.Length > start ? Snapshot : null));
        }

        return results;
    }
}
