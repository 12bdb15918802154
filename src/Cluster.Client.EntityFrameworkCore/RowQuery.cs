using System.Data.Common;
using Cluster.Client.Subscriptions;
using Cluster.Feed;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Cluster.Client.EntityFrameworkCore;

/// <summary>
/// Answers a context's query from one row of a feed. It runs the SQL on an empty database in memory, where a WITH clause with the row's
/// values stands for the table. One thread at a time.
/// </summary>
internal sealed class RowQuery(EntityTable table) : DbCommandInterceptor
{
    private SqliteCommand? _command;
    private FeedRow? _row;
    private IReadOnlyList<string>? _columns;
    private string _with = "";

    /// <summary>For each parameter of the clause, its column in the row.</summary>
    private int[] _indexes = [];

    /// <summary>The queries run on this connection, until the caller disposes it.</summary>
    public SqliteConnection Open()
    {
        var connection = new SqliteConnection("Data Source=:memory:");
        connection.Open();
        _command = connection.CreateCommand();
        _columns = null;
        return connection;
    }

    /// <summary>Chooses the row for the next query.</summary>
    /// <param name="database">Is asked only if the row lacks a column.</param>
    public async Task SelectAsync(FeedRow row, DbDataSource database, CancellationToken cancellation)
    {
        _row = row;
        if (ReferenceEquals(row.Columns, _columns)) return;
        string[] missing = Array.FindAll(table.Columns, column => row.IndexOf(column) < 0), present = [.. table.Columns.Except(missing)];
        var defaults = missing is [] ? [] : await DefaultsAsync(row, missing, database, cancellation).ConfigureAwait(false);
        var values = present.Select((_, number) => $"$value{number}").Concat(defaults);
        _with = $"WITH {Quote(table.Name)} ({string.Join(", ", present.Concat(missing).Select(Quote))}) "
            + $"AS (VALUES ({string.Join(", ", values)}))\n";
        _indexes = Array.ConvertAll(present, row.IndexOf);
        _columns = row.Columns;
    }

    public override async ValueTask<InterceptionResult<DbDataReader>> ReaderExecutingAsync(
        DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result,
        CancellationToken cancellationToken = default)
    {
        if (eventData.CommandSource != CommandSource.LinqQuery || _row is not { } row) return result;
        _row = null;
        _command!.CommandText = _with + command.CommandText;
        _command.Parameters.Clear();
        foreach (var (number, index) in _indexes.Index()) _command.Parameters.AddWithValue($"$value{number}", row[index] ?? DBNull.Value);
        var reader = await _command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        return InterceptionResult<DbDataReader>.SuppressWithResult(reader);
    }

    private static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>A row that is older than a column has had its default since ADD COLUMN. SQLite allows only a constant there.</summary>
    private async Task<string[]> DefaultsAsync(FeedRow row, string[] missing, DbDataSource database, CancellationToken cancellation)
    {
        var defaults = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        using (var command = database.CreateCommand("SELECT name, dflt_value FROM pragma_table_info(@table)"))
        {
            command.Parameters.Add(new SqliteParameter("@table", table.Name));
            using var reader = await command.ExecuteReaderAsync(cancellation).ConfigureAwait(false);
            while (await reader.ReadAsync(cancellation).ConfigureAwait(false))
                defaults[reader.GetString(0)] = reader.GetValue(1) as string;
        }

        if (Array.Find(missing, column => !defaults.ContainsKey(column)) is { } absent)
            throw new InvalidOperationException($"The table {table.Name} has no column {absent}. Has its migration run?");
        if (!row.Columns.All(defaults.ContainsKey)) throw new StartOverException($"a column of {table.Name} was renamed or dropped");
        return Array.ConvertAll(missing, column => $"({defaults[column] ?? "NULL"})");
    }
}
