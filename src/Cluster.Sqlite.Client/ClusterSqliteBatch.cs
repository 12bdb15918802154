using System.Data;
using System.Data.Common;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Commands that travel in one request. They run in order, and the first error ends them. A batch is no transaction by itself.
/// </summary>
public sealed class ClusterSqliteBatch : DbBatch
{
    private readonly BatchCommands _commands = new();
    private readonly Execution _execution = new();
    private ClusterSqliteConnection? _connection;
    private int? _timeout;

    public ClusterSqliteBatch()
    {
    }

    public ClusterSqliteBatch(ClusterSqliteConnection? connection, DbTransaction? transaction = null) =>
        (_connection, Transaction) = (connection, transaction);

    /// <inheritdoc cref="ClusterSqliteCommand.CommandTimeout"/>
    public override int Timeout
    {
        get => _timeout ?? _connection?.DefaultTimeout ?? ConnectionSettings.DefaultTimeoutSeconds;
        set => _timeout = value >= 0 ? value : throw new ArgumentOutOfRangeException(nameof(value));
    }

    protected override DbBatchCommandCollection DbBatchCommands => _commands;

    protected override DbConnection? DbConnection { get => _connection; set => _connection = (ClusterSqliteConnection?)value; }

    protected override DbTransaction? DbTransaction { get; set; }

    /// <inheritdoc cref="ClusterSqliteCommand.Cancel"/>
    public override void Cancel() => _execution.Cancel();

    /// <inheritdoc cref="ClusterSqliteCommand.Prepare"/>
    public override void Prepare() => Execution.CheckOpen(_connection);

    public override Task PrepareAsync(CancellationToken cancellationToken = default)
    {
        Prepare();
        return Task.CompletedTask;
    }

    public override int ExecuteNonQuery() => Execution.Changes(ExecuteReader());

    public override async Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken = default) =>
        Execution.Changes(await ExecuteReaderAsync(cancellationToken).ConfigureAwait(false));

    public override object? ExecuteScalar() => Execution.FirstValue(ExecuteReader());

    public override async Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken = default) =>
        Execution.FirstValue(await ExecuteReaderAsync(cancellationToken).ConfigureAwait(false));

    public override void Dispose()
    {
        _execution.End();
        base.Dispose();
    }

    protected override DbBatchCommand CreateDbBatchCommand() => new ClusterSqliteBatchCommand();

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        RunAsync(behavior, isAsync: false, CancellationToken.None).GetAwaiter().GetResult();

    protected override Task<DbDataReader> ExecuteDbDataReaderAsync(CommandBehavior behavior, CancellationToken cancellationToken) =>
        RunAsync(behavior, isAsync: true, cancellationToken);

    private async Task<DbDataReader> RunAsync(CommandBehavior behavior, bool isAsync, CancellationToken cancellation)
    {
        var connection = Execution.CheckReady(_connection, Transaction);
        var parts = _commands.Items.ConvertAll(command => (command, statements: Execution.Bind(command.CommandText, command.Parameters)));
        Count([]);
        try
        {
            Statement[] all = [.. parts.SelectMany(part => part.statements)];
            var reader = await _execution.RunAsync(connection, all, Timeout, behavior, isAsync, false, cancellation).ConfigureAwait(false);
            Count(reader.Results);
            return reader;
        }
        catch (ClusterSqliteException error) when (error.Earlier is { } earlier)
        {
            error.FailedCommand = Count(earlier);
            throw;
        }

        // Returns the first command that lacks a result.
        DbBatchCommand? Count(List<StatementResult> results)
        {
            DbBatchCommand? unfinished = null;
            int start = 0;
            foreach (var (command, statements) in parts)
            {
                command.Count(results.Skip(start).Take(statements.Length));
                start += statements.Length;
                if (start > results.Count) unfinished ??= command;
            }

            return unfinished;
        }
    }
}
