using System.Data;
using System.Data.Common;

namespace Cluster.Client.Subscriptions;

/// <summary>The row with the progress of one subscription into a database.</summary>
internal sealed class SqlProgress(DbDataSource database, string name)
{
    private const string Exists = $"SELECT 1 FROM sqlite_schema WHERE name = '{Progress.Place}'";
    private const string Read = $"SELECT progress FROM {Progress.Place} WHERE name = @name";
    private const string Replace = $"UPDATE {Progress.Place} SET progress = @next WHERE name = @name AND progress = @expected";

    private const string Insert = $"""
        CREATE TABLE IF NOT EXISTS {Progress.Place} (name TEXT PRIMARY KEY, progress TEXT NOT NULL);
        INSERT OR IGNORE INTO {Progress.Place} VALUES (@name, @next)
        """;

    /// <summary>With Max Staleness a query may see an older state. One in a transaction is current, and this kind takes no lock.</summary>
    public async Task<string?> ReadAsync(CancellationToken cancellation)
    {
        var connection = await database.OpenConnectionAsync(cancellation).ConfigureAwait(false);
        await using var closing = connection.ConfigureAwait(false);
        var transaction = await connection.BeginTransactionAsync(IsolationLevel.ReadUncommitted, cancellation).ConfigureAwait(false);
        await using var ending = transaction.ConfigureAwait(false);
        using DbCommand exists = CommandOf(transaction, Exists), read = CommandOf(transaction, Read);
        if (await exists.ExecuteScalarAsync(cancellation).ConfigureAwait(false) is null) return null;
        return (string?)await read.ExecuteScalarAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>It is the last write of the transaction. So no progress is stored if a handler has ended that too early.</summary>
    /// <returns>False if another progress is stored.</returns>
    public async Task<bool> TryReplaceAsync(DbTransaction transaction, string? expected, string next, CancellationToken cancellation)
    {
        using var command = CommandOf(transaction, expected is null ? Insert : Replace, ("@expected", expected ?? ""), ("@next", next));
        return await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false) == 1;
    }

    private DbCommand CommandOf(DbTransaction transaction, string sql, params (string Name, string Value)[] values)
    {
        var connection = transaction.Connection ?? throw new InvalidOperationException("A handler must not end its transaction.");
        var command = connection.CreateCommand();
        command.CommandText = sql;
        foreach (var (key, value) in values.Append(("@name", name)))
        {
            var parameter = command.CreateParameter();
            parameter.ParameterName = key;
            parameter.Value = value;
            command.Parameters.Add(parameter);
        }

        return command;
    }
}
