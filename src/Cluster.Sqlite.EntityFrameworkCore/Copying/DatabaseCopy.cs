using System.Data.Common;
using System.Globalization;
using Cluster.Sqlite.EntityFrameworkCore.Rules;
using static Cluster.Sqlite.Client.SqlText;

namespace Cluster.Sqlite.EntityFrameworkCore.Copying;

/// <summary>
/// Copies tables in batches, each with its own commit. It creates no entities, so no constructor, interceptor or default value changes a
/// row. Foreign keys are checked at the end, so the order of rows does not matter.
/// </summary>
internal sealed class DatabaseCopy(DbContext source, DbContext target, IProgress<CopyProgress>? progress, CancellationToken cancellation)
{
    private const int BatchValuesMax = 20_000, StatementValuesMax = 1000, BytesMax = 1 << 20, PageRows = 2000;

    public async Task<long> RunAsync(IEnumerable<string> leaveBehind)
    {
        var schema = new SourceSchema(source, cancellation);
        schema.RequireRulesIn(target);
        var tables = TablePair.All(source.Model, target.Model);
        await schema.RequireAllInModelAsync(leaveBehind).ConfigureAwait(false);
        int? timeout = source.Database.GetCommandTimeout();
        await target.Database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        try
        {
            source.Database.SetCommandTimeout(0);
            bool hadKeys = await NumberAsync("PRAGMA foreign_keys").ConfigureAwait(false) != 0;
            await target.Database.ExecuteSqlRawAsync("PRAGMA foreign_keys = OFF", cancellation).ConfigureAwait(false);
            try
            {
                return await CopyAsync(tables).ConfigureAwait(false);
            }
            finally
            {
                if (hadKeys) await target.Database.ExecuteSqlRawAsync("PRAGMA foreign_keys = ON").ConfigureAwait(false);
            }
        }
        finally
        {
            source.Database.SetCommandTimeout(timeout);
            await target.Database.CloseConnectionAsync().ConfigureAwait(false);
        }
    }

    private static string ListOf(List<ColumnPair> columns) => string.Join(", ", columns.Select(column => Quote(column.Name)));

    /// <summary>SQLite's time to find a named parameter grows with their number.</summary>
    private static IEnumerable<object?[][]> StatementsOf(TablePair table, List<object?[]> batch) =>
        batch.Chunk(Math.Max(1, StatementValuesMax / table.Written.Count));

    private static string ValuesOf(TablePair table, object?[][] rows)
    {
        var names = Enumerable.Range(0, rows.Length * table.Written.Count).Select(number => $"@p{number}");
        return "VALUES " + string.Join(", ", names.Chunk(table.Written.Count).Select(row => $"({string.Join(", ", row)})"));
    }

    private async Task<long> CopyAsync(List<TablePair> tables)
    {
        HashSet<TablePair> begun = [];
        foreach (var table in tables)
            if (await HasRowsOfSourceAsync(table).ConfigureAwait(false)) begun.Add(table);
        foreach (var table in tables) await FillAsync(table, begun.Contains(table)).ConfigureAwait(false);
        long rows = 0;
        foreach (var table in tables) rows += await VerifyAsync(table).ConfigureAwait(false);
        return rows;
    }

    /// <summary>Rows of HasData or of an earlier attempt may be there. Any other row means that this is the wrong database.</summary>
    private async Task<bool> HasRowsOfSourceAsync(TablePair table)
    {
        string name = Quote(table.Name);
        if (await NumberAsync($"SELECT count(*) FROM pragma_table_info('{table.Name.Replace("'", "''")}')").ConfigureAwait(false) == 0)
            throw new InvalidOperationException($"The target has no table {table.Name}. Call Migrate or EnsureCreated first.");
        long unmatched = await NumberAsync($"SELECT count(*) FROM {name}").ConfigureAwait(false);
        if (unmatched == 0) return false;
        if (table.Key is null)
            throw new InvalidOperationException($"Nothing was copied. The target's table {table.Name} has no key, so it must be empty.");
        string same = string.Join(" AND ", table.Written.Select((column, i) => $"t.{Quote(column.Name)} IS v.column{i + 1}"));
        await foreach (var batch in SourceBatchesAsync(table).ConfigureAwait(false))
        {
            foreach (var rows in StatementsOf(table, batch))
            {
                string sql = $"SELECT count(*) FROM ({ValuesOf(table, rows)}) v CROSS JOIN {name} t WHERE {same}";
                using var count = Command(sql, table, rows);
                unmatched -= (long)(await count.ExecuteScalarAsync(cancellation).ConfigureAwait(false))!;
            }

            if (unmatched <= 0) return true;
        }

        throw new InvalidOperationException(
            $"Nothing was copied. The target's table {table.Name} has {unmatched} rows that the source lacks or has with other values. "
            + "Copy into a new database. If they come from HasData or a seeder, delete them from the target first.");
    }

    private async Task FillAsync(TablePair table, bool hasRows)
    {
        string skip = hasRows ? $" ON CONFLICT ({table.Key}) DO NOTHING" : "";
        long copied = 0;
        await foreach (var batch in SourceBatchesAsync(table).ConfigureAwait(false))
        {
            await target.Database.CreateExecutionStrategy().ExecuteAsync(() => InsertAsync(table, batch, skip)).ConfigureAwait(false);
            copied += batch.Count;
            progress?.Report(new(table.Name, copied, IsVerified: false));
        }
    }

    private async Task InsertAsync(TablePair table, List<object?[]> batch, string skip)
    {
        var transaction = await target.Database.GetDbConnection().BeginTransactionAsync(cancellation).ConfigureAwait(false);
        await using var disposal = transaction.ConfigureAwait(false);
        foreach (var rows in StatementsOf(table, batch))
        {
            string sql = $"INSERT INTO {Quote(table.Name)} ({ListOf(table.Written)}) {ValuesOf(table, rows)}{skip}";
            using var insert = Command(sql, table, rows);
            await insert.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
        }

        await transaction.CommitAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>It reads the source again, and so also finds writes that it has had meanwhile.</summary>
    private async Task<long> VerifyAsync(TablePair table)
    {
        using RowDigest expected = new(), found = new();
        await foreach (var rows in SourceBatchesAsync(table).ConfigureAwait(false)) rows.ForEach(expected.Add);
        await ReadTargetAsync(table, found).ConfigureAwait(false);
        if (expected.Sum != found.Sum)
        {
            string computed = table.Computed is [] ? "" : $" Check that the SQL of {ListOf(table.Computed)} means the same in SQLite.";
            throw new InvalidOperationException(
                $"The table {table.Name} differs after the copy. The source has {expected.Count} rows, and the target {found.Count}"
                + $"{(expected.Count == found.Count ? $" with other values.{computed}" : ".")} "
                + "Stop all writers, and copy into a new database.");
        }

        string check = $"SELECT count(*) FROM pragma_foreign_key_check('{table.Name.Replace("'", "''")}')";
        if (await NumberAsync(check).ConfigureAwait(false) is > 0 and var orphans)
            throw new InvalidOperationException($"The table {table.Name} was copied, but {orphans} of its rows refer to missing rows.");
        progress?.Report(new(table.Name, found.Count, IsVerified: true));
        return found.Count;
    }

    /// <summary>In pages, because a node limits the time and the result of a statement.</summary>
    private async Task ReadTargetAsync(TablePair table, RowDigest digest)
    {
        for (string after = ""; ;)
        {
            using var page = Command(
                $"SELECT {ListOf(table.Columns)}, _rowid_ FROM {Quote(table.Name)} {after} ORDER BY _rowid_ LIMIT {PageRows}");
            using var reader = await page.ExecuteReaderAsync(cancellation).ConfigureAwait(false);
            if (!reader.HasRows) return;
            long last = 0;
            while (await reader.ReadAsync(cancellation).ConfigureAwait(false))
            {
                digest.Add([.. table.Columns.Select((column, i) => reader.IsDBNull(i) ? null : column.ReadTarget(reader, i))]);
                last = reader.GetInt64(table.Columns.Count);
            }

            after = FormattableString.Invariant($"WHERE _rowid_ > {last}");
        }
    }

    /// <summary>The values have the types that the target's provider takes.</summary>
    private async IAsyncEnumerable<List<object?[]>> SourceBatchesAsync(TablePair table)
    {
        var command = source.GetService<IRawSqlCommandBuilder>().Build(table.SelectFromSource(source.GetService<ISqlGenerationHelper>()));
        var arguments = new RelationalCommandParameterObject(source.GetService<IRelationalConnection>(), null, null, source, null);
        var result = await command.ExecuteReaderAsync(arguments, cancellation).ConfigureAwait(false);
        await using var disposal = result.ConfigureAwait(false);
        var reader = result.DbDataReader;
        List<object?[]> rows = [];
        long bytes = 0;
        while (await reader.ReadAsync(cancellation).ConfigureAwait(false))
        {
            rows.Add(table.ReadSource(reader));
            bytes += rows[^1].Sum(value => value switch { string text => text.Length, byte[] blob => blob.LongLength, _ => 0 });
            if (bytes < BytesMax && rows.Count * table.Columns.Count < BatchValuesMax) continue;
            yield return rows;
            (rows, bytes) = ([], 0);
        }

        if (rows.Count > 0) yield return rows;
    }

    private async Task<long> NumberAsync(string sql)
    {
        using var command = Command(sql);
        return (long)(await command.ExecuteScalarAsync(cancellation).ConfigureAwait(false))!;
    }

    private DbCommand Command(string sql)
    {
        var command = target.Database.GetDbConnection().CreateCommand();
        command.CommandText = sql;
        if (target.Database.GetCommandTimeout() is { } seconds) command.CommandTimeout = seconds;
        return command;
    }

    private DbCommand Command(string sql, TablePair table, object?[][] rows)
    {
        var command = Command(sql);
        foreach (var (value, column) in rows.SelectMany(row => row.Zip(table.Written)))
        {
            var parameter = command.CreateParameter();
            parameter.ParameterName = $"@p{command.Parameters.Count}";
            parameter.Value = value is decimal number && column.Type?.Kind == ValueKind.Decimal
                ? number.ToString(CultureInfo.InvariantCulture)
                : value ?? DBNull.Value;
            command.Parameters.Add(parameter);
        }

        return command;
    }
}
