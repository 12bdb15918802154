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

    public override RelationalDataReader ExecuteReader(RelationalCommandParameterObject parameterObject) =>
        Run(parameterObject, base.ExecuteReader);

    public override Task<int> ExecuteNonQueryAsync(
        RelationalCommandParameterObject parameterObject, CancellationToken cancellationToken = default) =>
        RunAsync(parameterObject, base.ExecuteNonQueryAsync, cancellationToken);

    public override Task<object?> ExecuteScalarAsync(
        RelationalCommandParameterObject parameterObject, CancellationToken cancellationToken = default) =>
        RunAsync(parameterObject, base.ExecuteScalarAsync, cancellationToken);

    public override Task<RelationalDataReader> ExecuteReaderAsync(
        RelationalCommandParameterObject parameterObject, CancellationToken cancellationToken = default) =>
        RunAsync(parameterObject, base.ExecuteReaderAsync, cancellationToken);

    /// <summary>EF Core maps the parameters of raw SQL without asking the model, so they get their stored form here.</summary>
    public override DbCommand CreateDbCommand(
        RelationalCommandParameterObject parameterObject, Guid commandId, DbCommandMethod commandMethod)
    {
        var command = base.CreateDbCommand(parameterObject, commandId, commandMethod);
        if (ServerRules.Of(parameterObject.Connection.Context.Model) is not { } server) return command;
        foreach (DbParameter parameter in command.Parameters)
        {
            if (parameter.Value is TimeSpan duration) parameter.Value = duration.Ticks;
            else if (parameter.Value is DateTimeOffset time && server == DatabaseServer.PostgreSql) parameter.Value = time.UtcDateTime;
        }

        return command;
    }

    /// <summary>The connection stays open between the check and the command, because a file's next one may be another.</summary>
    private static T Run<T>(RelationalCommandParameterObject given, Func<RelationalCommandParameterObject, T> execute)
    {
        if (SchemaCheck.HasPassed(given.Connection)) return execute(given);
        given.Connection.Open();
        try
        {
            var check = new SchemaCheck(given.Connection, isAsync: false, CancellationToken.None);
            check.RunAsync(given.CommandSource).GetAwaiter().GetResult();
            return execute(given);
        }
        finally
        {
            given.Connection.Close();
        }
    }

    private static Task<T> RunAsync<T>(
        RelationalCommandParameterObject given, Func<RelationalCommandParameterObject, CancellationToken, Task<T>> execute,
        CancellationToken cancellation)
    {
        return SchemaCheck.HasPassed(given.Connection) ? execute(given, cancellation) : CheckFirstAsync();

        async Task<T> CheckFirstAsync()
        {
            await given.Connection.OpenAsync(cancellation).ConfigureAwait(false);
            try
            {
                await new SchemaCheck(given.Connection, isAsync: true, cancellation).RunAsync(given.CommandSource).ConfigureAwait(false);
                return await execute(given, cancellation).ConfigureAwait(false);
            }
            finally
            {
                await given.Connection.CloseAsync().ConfigureAwait(false);
            }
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
