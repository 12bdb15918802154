using Microsoft.Data.Sqlite;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Runs queries on a replica file. No connection is kept: it would go on reading a file that the node has replaced, and on Windows it
/// would keep the node from deleting one.
/// </summary>
internal static class ReplicaQuery
{
    private const long ResultBytesMax = 64 << 20;
    private const int StepsPerCheck = 1000;

    /// <summary>Null after an error or at the limit. The writer then gives the answer, or the error that counts.</summary>
    public static List<StatementResult>? TryRun(string path, Statement[] queries, Call call)
    {
        var options = new SqliteConnectionStringBuilder
        {
            DataSource = path, Mode = SqliteOpenMode.ReadOnly, Pooling = false, DefaultTimeout = 1,
        };
        try
        {
            using var connection = new SqliteConnection(options.ConnectionString);
            connection.Open();
            EntityFunctions.Register(connection.Handle!);
            sqlite3_progress_handler(
                connection.Handle, StepsPerCheck, _ => call.HasTime && !call.Cancellation.IsCancellationRequested ? 0 : 1, null);
            return Run(connection, queries);
        }
        catch (SqliteException error)
        {
            call.Cancellation.ThrowIfCancellationRequested();
            return error.SqliteErrorCode == SQLITE_INTERRUPT
                ? throw new ClusterSqliteException("The query did not end within the command's timeout.", SQLITE_INTERRUPT)
                : null;
        }
    }

    private static List<StatementResult>? Run(SqliteConnection connection, Statement[] queries)
    {
        var results = new List<StatementResult>();
        long bytes = 0;
        foreach (var query in queries)
        {
            using var command = new SqliteCommand(query.Sql, connection);
            foreach (var (name, value) in query.Arguments) command.Parameters.AddWithValue(name, value);
            using var reader = command.ExecuteReader();
            var columns = new Column[reader.FieldCount];
            for (int i = 0; i < columns.Length; i++)
                columns[i] = new(reader.GetName(i), sqlite3_column_decltype(reader.Handle, i).utf8_to_string());
            results.Add(new(columns, [], Changes: null, IsLocal: true));
            while (reader.Read())
            {
                var row = new object[columns.Length];
                reader.GetValues(row);
                foreach (object value in row) bytes += 32 + ((value as string)?.Length ?? (value as byte[])?.Length ?? 0);
                if (bytes > ResultBytesMax) return null;
                results[^1].Rows.Add(row);
            }
        }

        return results;
    }
}
