using System.Diagnostics;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Runs queries on a replica file. No connection is kept: it would go on reading a file that the node has replaced, and on Windows it
/// would keep the node from deleting one.
/// </summary>
internal static class ReplicaQuery
{
    private const long ResultBytesMax = 1L << 30, MemoryBytesMax = 8 << 20;
    private const int StepsPerCheck = 1000;

    /// <summary>Null after an error or at the limit. The writer then gives the answer, or the error that counts.</summary>
    public static List<StatementResult>? TryRun(string path, string? snapshot, Statement[] queries, Call call)
    {
        var options = new SqliteConnectionStringBuilder
        {
            DataSource = path, Mode = SqliteOpenMode.ReadOnly, Pooling = false, DefaultTimeout = 1,
        };
        var rows = new RowBuffer(folder: null, bytes => bytes <= MemoryBytesMax);
        var (clock, limit) = (Stopwatch.StartNew(), call.Limits?.Run);
        List<StatementResult>? results = null;
        try
        {
            using var connection = new SqliteConnection(options.ConnectionString);
            connection.Open();
            EntityFunctions.Register(connection.Handle!);
            sqlite3_progress_handler(
                connection.Handle, StepsPerCheck, _ => clock.Elapsed > limit || call.Cancellation.IsCancellationRequested ? 1 : 0, null);
            return results = Run(connection, snapshot, queries, rows, call);
        }
        catch (Exception error) when (error is SqliteException or RowBufferException or InsufficientMemoryException)
        {
            call.Cancellation.ThrowIfCancellationRequested();
            return error is SqliteException { SqliteErrorCode: SQLITE_INTERRUPT }
                ? throw new ClusterSqliteException("The query did not end within the command's timeout.", SQLITE_INTERRUPT)
                : null;
        }
        finally
        {
            if (results is null) rows.Dispose();
        }
    }

    /// <summary>A view can hide a question about the session, which only the writer has.</summary>
    private static int Authorize(int action, string? first, string? second) =>
        (action == SQLITE_FUNCTION && Statement.CounterOf(second!.ToUpperInvariant()) != Counters.None)
        || (action == SQLITE_READ && first!.StartsWith("pragma_", StringComparison.OrdinalIgnoreCase)) ? SQLITE_DENY : SQLITE_OK;

    private static List<StatementResult>? Run(SqliteConnection connection, string? snapshot, Statement[] queries, RowBuffer rows, Call call)
    {
        var results = new List<StatementResult>();
        bool readsTable = false;
        sqlite3_set_authorizer(connection.Handle, (object _, int action, string? first, string? second, string? _, string? _) =>
        {
            readsTable |= action == SQLITE_READ;
            return Authorize(action, first, second);
        }, null);
        foreach (var query in queries)
        {
            readsTable = false;
            using var command = new SqliteCommand(query.Sql, connection);
            foreach (var (name, value) in query.Arguments) command.Parameters.AddWithValue(name, value);
            using var reader = command.ExecuteReader();
            var (row, start) = (reader.Handle!, rows.Length);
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
            results.Add(new(columns, packed, Changes: null, rows, IsLocal: true, readsTable && rows.Length > start ? snapshot : null));
        }

        return results;
    }
}
