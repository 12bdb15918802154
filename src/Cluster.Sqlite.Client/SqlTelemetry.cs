using ClusterConnections;

namespace Cluster.Sqlite.Client;

/// <summary>What an <see cref="Operation"/> learns of a command.</summary>
internal static class SqlTelemetry
{
    private const int StatementsMax = 10, LengthMax = 4096;

    /// <summary>Any other first word is a mistake, and may be a value.</summary>
    private static readonly HashSet<string> Verbs =
    [
        "ALTER", "ANALYZE", "BEGIN", "COMMIT", "CREATE", "DELETE", "DROP", "END", "EXPLAIN", "INSERT", "PRAGMA", "REINDEX", "RELEASE",
        "REPLACE", "ROLLBACK", "SAVEPOINT", "SELECT", "UPDATE", "VACUUM", "VALUES", "WITH",
    ];

    public static Operation? Start(string database, Statement[] statements)
    {
        if (!Operation.IsObserved) return null;
        string name = statements is not [{ Verb: var verb }] ? "BATCH" : Verbs.Contains(verb) ? verb : "OTHER";
        var operation = Operation.Start("sqlite", database, name);
        if (operation is not { IsSampled: true }) return operation;
        string text = string.Join("; ", statements.Take(StatementsMax).Select(statement => SqlText.WithoutLiterals(statement.Sql)));
        operation.SetQuery(text[..Math.Min(text.Length, LengthMax)]);
        return operation;
    }

    public static void Fail(Operation operation, Exception error) =>
        operation.Fail(error, error is ClusterSqliteException { SqliteExtendedErrorCode: var code } ? $"{code}" : null);
}
