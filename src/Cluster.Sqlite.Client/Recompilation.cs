using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// SQLite compiles a statement again in its first step if the schema has changed, and then runs a program that nobody has checked.
/// Invariant: no such program writes, or shows a row, before it has passed the check. One for each connection.
/// </summary>
internal sealed class Recompilation
{
    private const int CompilationsCounter = 5;

    private sqlite3_stmt? _write;

    /// <summary>The write's counter when it was checked again. SQLite may then compile it once.</summary>
    private int? _checkedAt;
    private bool _wasDenied;

    /// <summary>The authorizer asks this, and denies the action if it is true. A running statement may compile others.</summary>
    public bool Denies()
    {
        bool denies = _write is { } write && sqlite3_stmt_busy(write) == 0 && CountOf(write) != _checkedAt;
        _wasDenied |= denies;
        return denies;
    }

    /// <summary>Takes the first step, and returns SQLite's result code.</summary>
    /// <param name="verb">Its first word.</param>
    /// <param name="checkAgain">Checks it with the schema that the connection has parsed now, and throws if it is refused.</param>
    public int Step(sqlite3_stmt statement, string verb, Action checkAgain)
    {
        if (verb is not ("SELECT" or "VALUES") && !SeenKeys.Concerns(verb)) return sqlite3_step(statement);
        return sqlite3_stmt_readonly(statement) == 0 ? StepWrite(statement, checkAgain) : StepQuery(statement, checkAgain);
    }

    private static int CountOf(sqlite3_stmt statement) => sqlite3_stmt_status(statement, CompilationsCounter, 0);

    /// <summary>A query has no effect, so its check can follow.</summary>
    private static int StepQuery(sqlite3_stmt query, Action checkAgain)
    {
        int before = CountOf(query);
        int code = sqlite3_step(query);
        if (code is SQLITE_ROW or SQLITE_DONE && CountOf(query) != before) checkAgain();
        return code;
    }

    /// <summary>A denied compilation has read the new schema, and has run nothing. It has shown the authorizer too little.</summary>
    private int StepWrite(sqlite3_stmt write, Action checkAgain)
    {
        for (_checkedAt = null; ; _checkedAt = CountOf(write))
        {
            (_write, _wasDenied) = (write, false);
            int code = sqlite3_step(write);
            _write = null;
            if (!_wasDenied) return code;
            code = sqlite3_prepare_v2(sqlite3_db_handle(write), sqlite3_sql(write).utf8_to_string(), out var whole);
            whole.Dispose();
            if (code != SQLITE_OK) return code;
            checkAgain();
        }
    }
}
