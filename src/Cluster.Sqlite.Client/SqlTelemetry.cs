using System.Globalization;
using ClusterConnections;
using static SQLitePCL.raw;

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

    public static Operation? Start(string database, Statement[] statements) => Operation.IsObserved
        ? Operation.Start("sqlite", database, statements is [var only] ? VerbOf(only) : "BATCH")
        : null;

    /// <param name="failure">Null if all statements have run.</param>
    public static void End(Operation operation, Statement[] statements, Exception? failure)
    {
        string? code = (failure as ClusterSqliteException)?.SqliteExtendedErrorCode.ToString(CultureInfo.InvariantCulture);
        if (failure is not null) operation.Fail(failure, code);
        if (!operation.IsSampled) return;
        int compiled = failure is null ? statements.Length : CompiledBefore(failure);
        var shown = statements.Take(StatementsMax).Select((statement, index) => TextOf(statement, isCompiled: index < compiled));
        string text = string.Join("; ", shown);
        operation.SetQuery(text[..Math.Min(text.Length, LengthMax)]);
    }

    private static string VerbOf(Statement statement) => Verbs.Contains(statement.Verb) ? statement.Verb : "OTHER";

    /// <summary>How many statements SQLite has certainly compiled.</summary>
    private static int CompiledBefore(Exception failure) => failure is ClusterSqliteException { Earlier: { } done } error
        ? done.Count + (error.SqliteErrorCode is SQLITE_CONSTRAINT or SQLITE_BUSY ? 1 : 0)
        : 0;

    /// <summary>
    /// Only SQLite's compiler proves that a word is a name. In a wrong statement it may be a value in double quotes, or the rest of a text
    /// with an apostrophe. Pragmas and definitions take such words as values without an error.
    /// </summary>
    private static string TextOf(Statement statement, bool isCompiled) =>
        isCompiled && statement.Verb is not ("PRAGMA" or "CREATE" or "ALTER" or "EXPLAIN")
            ? SqlText.WithoutLiterals(statement.Sql)
            : VerbOf(statement);
}
