using System.Data.Common;
using Cluster.Sqlite.EntityFrameworkCore.Rules;
using Microsoft.EntityFrameworkCore.Diagnostics;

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
        var model = parameterObject.Connection.Context.Model;
        if (command is ClusterSqliteCommand own) own.RulesOf = ModelTables.Of(model).RulesOf;
        if (ServerRules.Of(model) is not { } server) return command;
        foreach (DbParameter parameter in command.Parameters)
            if (parameter.Value is TimeSpan or DateTime or DateTimeOffset) parameter.Value = Stored(parameter.Value, server);
        return command;
    }

    private static object Stored(object value, DatabaseServer server) => (value, server) switch
    {
        (TimeSpan duration, DatabaseServer.PostgreSql) => Converters.Cut(duration.Ticks),
        (DateTime time, DatabaseServer.PostgreSql) => Converters.Cut(time),
        (DateTimeOffset time, DatabaseServer.PostgreSql) => Converters.Cut(time.UtcDateTime),
        (TimeSpan duration, _) => duration.Ticks,
        _ => value,
    };

    private static T Run<T>(RelationalCommandParameterObject given, Func<RelationalCommandParameterObject, T> execute) =>
        SchemaCheck.Before(given.Connection, given.CommandSource, () => execute(given));

    private static Task<T> RunAsync<T>(
        RelationalCommandParameterObject given, Func<RelationalCommandParameterObject, CancellationToken, Task<T>> execute,
        CancellationToken cancellation) =>
        SchemaCheck.BeforeAsync(given.Connection, given.CommandSource, () => execute(given, cancellation), cancellation);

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
