using System.Data.Common;
using Cluster.Sqlite.EntityFrameworkCore.Rules;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;
using SQLitePCL;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Every command of a context. It runs only after the <see cref="SchemaCheck"/>.</summary>
internal class CheckedCommand(
    RelationalCommandBuilderDependencies dependencies, string text, string logText, IReadOnlyList<IRelationalParameter> parameters)
    : RelationalCommand(dependencies, text, logText, parameters)
{
    public override int ExecuteNonQuery(RelationalCommandParameterObject parameterObject) => Run(parameterObject, base.ExecuteNonQuery);

    public override object? ExecuteScalar(RelationalCommandParameterObject parameterObject) => Run(parameterObject, base.ExecuteScalar);

    public override RelationalDataReader ExecuteReader(RelationalCommandParameterObject parameterObject)
    {
        var reader = Run(parameterObject, base.ExecuteReader);
        return CheckAgainAsync(reader, parameterObject.Connection, isAsync: false, CancellationToken.None).GetAwaiter().GetResult();
    }

    public override Task<int> ExecuteNonQueryAsync(
        RelationalCommandParameterObject parameterObject, CancellationToken cancellationToken = default) =>
        RunAsync(parameterObject, base.ExecuteNonQueryAsync, cancellationToken);

    public override Task<object?> ExecuteScalarAsync(
        RelationalCommandParameterObject parameterObject, CancellationToken cancellationToken = default) =>
        RunAsync(parameterObject, base.ExecuteScalarAsync, cancellationToken);

    public override async Task<RelationalDataReader> ExecuteReaderAsync(
        RelationalCommandParameterObject parameterObject, CancellationToken cancellationToken = default)
    {
        var reader = await RunAsync(parameterObject, base.ExecuteReaderAsync, cancellationToken).ConfigureAwait(false);
        return await CheckAgainAsync(reader, parameterObject.Connection, isAsync: true, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>EF Core passes raw SQL on without asking the model, so the rules reach its parameters here.</summary>
    public override DbCommand CreateDbCommand(
        RelationalCommandParameterObject parameterObject, Guid commandId, DbCommandMethod commandMethod)
    {
        var command = base.CreateDbCommand(parameterObject, commandId, commandMethod);
        if (ServerRules.Of(parameterObject.Connection.Context.Model) is not { } server) return command;
        foreach (DbParameter parameter in command.Parameters)
            if (parameter.Value is TimeSpan or DateTime or DateTimeOffset) parameter.Value = Stored(parameter.Value, server);
        if (command.Connection is SqliteConnection { Handle: { } file }) CheckDecimals(command, file);
        return command;
    }

    /// <summary>A node does this itself, but a file's connection is Microsoft's.</summary>
    private static void CheckDecimals(DbCommand command, sqlite3 file)
    {
        var given = command.Parameters.Cast<DbParameter>().ToLookup(parameter => parameter.ParameterName.TrimStart('@', ':', '$'));
        foreach (var statement in SqlText.Split(command.CommandText))
        {
            if (DecimalCheck.RefusalOf(statement.Sql, file, name => given[name[1..]].FirstOrDefault()?.Value) is { } refusal)
                throw new SqliteException(refusal, raw.SQLITE_AUTH);

            // Nothing has run yet, so the statements after this one would be judged by an outdated schema.
            if (statement.Verb is "CREATE" or "DROP" or "ALTER") return;
        }
    }

    private static object Stored(object value, DatabaseServer server) => (value, server) switch
    {
        (TimeSpan duration, DatabaseServer.PostgreSql) => Converters.Cut(duration.Ticks),
        (DateTime time, DatabaseServer.PostgreSql) => Converters.Cut(time),
        (DateTimeOffset time, DatabaseServer.PostgreSql) => Converters.Cut(time.UtcDateTime),
        (TimeSpan duration, _) => duration.Ticks,
        _ => value,
    };

    private T Run<T>(RelationalCommandParameterObject given, Func<RelationalCommandParameterObject, T> execute) =>
        SchemaCheck.Before(given.Connection, given.CommandSource, () =>
        {
            var noteKeys = FileKeys.Raise(given, CommandText);
            var result = execute(given);
            noteKeys?.Invoke();
            return result;
        });

    private Task<T> RunAsync<T>(
        RelationalCommandParameterObject given, Func<RelationalCommandParameterObject, CancellationToken, Task<T>> execute,
        CancellationToken cancellation)
    {
        return SchemaCheck.BeforeAsync(given.Connection, given.CommandSource, WithKeysAsync, cancellation);

        async Task<T> WithKeysAsync()
        {
            var noteKeys = FileKeys.Raise(given, CommandText);
            var result = await execute(given, cancellation).ConfigureAwait(false);
            noteKeys?.Invoke();
            return result;
        }
    }

    /// <summary>The rows may have come with the news of another schema. No error may follow a write, which may have committed.</summary>
    private async Task<RelationalDataReader> CheckAgainAsync(
        RelationalDataReader reader, IRelationalConnection connection, bool isAsync, CancellationToken cancellation)
    {
        if (!SchemaCheck.IsOutdated(connection)) return reader;
        if (!Array.TrueForAll(SqlText.Split(CommandText), statement => statement.Kind == StatementKind.Query)) return reader;
        try
        {
            await new SchemaCheck(connection, isAsync, cancellation).RunAsync(CommandSource.LinqQuery).ConfigureAwait(false);
            return reader;
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    internal sealed class Factory(RelationalCommandBuilderDependencies dependencies) : RelationalCommandBuilderFactory(dependencies)
    {
        public override IRelationalCommandBuilder Create() => new Builder(Dependencies);
    }

    private sealed class Builder(RelationalCommandBuilderDependencies dependencies) : RelationalCommandBuilder(dependencies)
    {
        public override IRelationalCommand Build()
        {
            var plain = base.Build();
            return new CheckedCommand(Dependencies, plain.CommandText, plain.LogCommandText, plain.Parameters);
        }
    }
}
