using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;

namespace Cluster.Sqlite.Client;

/// <summary>One or more statements with the parameters of Microsoft.Data.Sqlite. All have run when an Execute method returns.</summary>
public sealed class ClusterSqliteCommand : DbCommand
{
    private readonly Execution _execution = new();
    private ClusterSqliteConnection? _connection;
    private int? _timeout;

    public ClusterSqliteCommand()
    {
    }

    public ClusterSqliteCommand(string? commandText, ClusterSqliteConnection? connection = null, DbTransaction? transaction = null) =>
        (CommandText, _connection, Transaction) = (commandText, connection, transaction);

    [AllowNull]
    public override string CommandText { get; set => field = value ?? ""; } = "";

    /// <summary>For how many seconds the command is tried while nothing of it is committed. 0 is no limit.</summary>
    public override int CommandTimeout
    {
        get => _timeout ?? _connection?.DefaultTimeout ?? ConnectionSettings.DefaultTimeoutSeconds;
        set => _timeout = value >= 0 ? value : throw new ArgumentOutOfRangeException(nameof(value));
    }

    public override CommandType CommandType
    {
        get => CommandType.Text;
        set
        {
            if (value != CommandType.Text) throw new ArgumentException($"SQLite has no commands of the type {value}.");
        }
    }

    public override bool DesignTimeVisible { get; set; }

    public override UpdateRowSource UpdatedRowSource { get; set; }

    public new SqliteParameterCollection Parameters { get; } = Execution.NewParameters();

    /// <summary>Whether the replica file on this machine answered the last execution.</summary>
    public bool WasLocal => _execution.WasLocal;

    /// <summary>A context of EF Core sets it.</summary>
    internal Func<Statement, ModelRules>? RulesOf { get; set; }

    protected override DbConnection? DbConnection { get => _connection; set => _connection = (ClusterSqliteConnection?)value; }

    protected override DbParameterCollection DbParameterCollection => Parameters;

    protected override DbTransaction? DbTransaction { get; set; }

    /// <summary>Interrupts the statement, and ends an open transaction. A write outside a transaction may still commit.</summary>
    public override void Cancel() => _execution.Cancel();

    /// <summary>Only checks the connection. Statements are prepared where they run.</summary>
    public override void Prepare() => Execution.CheckOpen(_connection);

    public new SqliteParameter CreateParameter() => new();

    public override int ExecuteNonQuery() => Execution.Changes(ExecuteReader());

    public override async Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) =>
        Execution.Changes(await ExecuteReaderAsync(cancellationToken).ConfigureAwait(false));

    public override object? ExecuteScalar() =>
        Execution.FirstValue(RunAsync(default, isAsync: false, CancellationToken.None, isScalar: true).GetAwaiter().GetResult());

    public override async Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) =>
        Execution.FirstValue(await RunAsync(default, isAsync: true, cancellationToken, isScalar: true).ConfigureAwait(false));

    protected override DbParameter CreateDbParameter() => CreateParameter();

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        RunAsync(behavior, isAsync: false, CancellationToken.None).GetAwaiter().GetResult();

    protected override Task<DbDataReader> ExecuteDbDataReaderAsync(CommandBehavior behavior, CancellationToken cancellationToken) =>
        RunAsync(behavior, isAsync: true, cancellationToken);

    /// <summary>As on a file, its reader gives up its snapshot. The rows stay readable.</summary>
    protected override void Dispose(bool disposing)
    {
        if (disposing) _execution.End();
        base.Dispose(disposing);
    }

    private async Task<DbDataReader> RunAsync(CommandBehavior behavior, bool isAsync, CancellationToken cancellation, bool isScalar = false)
    {
        var connection = Execution.CheckReady(_connection, Transaction);
        var statements = Execution.Bind(CommandText, Parameters);
        foreach (var statement in statements) statement.Rules = RulesOf?.Invoke(statement);
        return await _execution.RunAsync(connection, statements, CommandTimeout, behavior, isAsync, isScalar, cancellation)
            .ConfigureAwait(false);
    }
}
