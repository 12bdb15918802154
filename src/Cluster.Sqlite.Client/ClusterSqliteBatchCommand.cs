using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;

namespace Cluster.Sqlite.Client;

/// <summary>One or more statements of a <see cref="ClusterSqliteBatch"/>, with parameters of their own.</summary>
public sealed class ClusterSqliteBatchCommand : DbBatchCommand
{
    private int _recordsAffected = -1;

    public ClusterSqliteBatchCommand()
    {
    }

    public ClusterSqliteBatchCommand(string? commandText) => CommandText = commandText;

    [AllowNull]
    public override string CommandText { get; set => field = value ?? ""; } = "";

    public override CommandType CommandType
    {
        get => CommandType.Text;
        set
        {
            if (value != CommandType.Text) throw new ArgumentException($"SQLite has no commands of the type {value}.");
        }
    }

    /// <summary>By the last execution. It is -1 for a query, and for a command that has not run.</summary>
    public override int RecordsAffected => _recordsAffected;

    public new SqliteParameterCollection Parameters { get; } = Execution.NewParameters();

    public override bool CanCreateParameter => true;

    protected override DbParameterCollection DbParameterCollection => Parameters;

    public override SqliteParameter CreateParameter() => new();

    internal void Count(IEnumerable<StatementResult> results) => _recordsAffected = ResultReader.ChangesOf(results);
}
