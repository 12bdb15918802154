using Cluster.Server.Sqlite.Rows;
using Cluster.Sqlite.Client;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>What <see cref="SqlAuthorizer"/> has noted of a statement that it has allowed, and that changes no schema or setting.</summary>
internal sealed record StatementNotes(bool ReadsTable, bool CountsInTrigger, string? Savepoint, DecimalCheck.Notes Decimals);

/// <summary>Applies <see cref="SqlRules"/> while SQLite compiles, and notes what a statement does to its connection.</summary>
internal sealed class SqlAuthorizer(bool mayWrite)
{
    private string _keyword = "";
    private bool _isRunning;
    private bool _hasZone;
    private nint _stackStart;

    public StreamState State { get; set; } = new();

    public DecimalCheck Decimals { get; } = new();

    public Recompilation Recompilation { get; } = new();

    public bool IsOwnSql { get; set; }

    /// <summary>How often SQLite has asked. It asks only while it compiles, also for the node's own SQL.</summary>
    public long Questions { get; private set; }

    public bool HasUsedTemporary { get; private set; }

    /// <summary>The stream depends on this very connection from now on.</summary>
    public bool IsBound { get; private set; }

    // The rest describes the last statement.
    public string? Refusal { get; private set; }

    public (string Name, string? Value)? Pragma { get; private set; }

    /// <inheritdoc cref="IdlePragmas.Answer"/>
    public string? Answer { get; private set; }

    /// <summary>Whether all tables that it changes are temporary. Null without any.</summary>
    public bool? IsTemporary { get; private set; }

    public bool ReadsTable { get; private set; }

    public bool CreatesTemporary { get; private set; }

    public bool CreatesView { get; private set; }

    /// <summary>A trigger calls changes(), which counts the rows of that trigger's last step.</summary>
    public bool CountsInTrigger { get; private set; }

    /// <summary>The one that it sets, releases or rolls back to.</summary>
    public string? Savepoint { get; private set; }

    public SchemaTarget? Target { get; private set; }

    public void BeginCompiling(string keyword, bool hasZone)
    {
        (_keyword, _hasZone, _isRunning, _stackStart) = (keyword, hasZone, false, StackPosition());
        (Refusal, Pragma, Answer, IsTemporary) = (null, null, null, null);
        CreatesTemporary = CreatesView = CountsInTrigger = ReadsTable = false;
        Savepoint = null;
        Target = null;
        Decimals.Begin();
    }

    /// <summary>Call right after a statement is compiled.</summary>
    public StatementNotes Save() => new(ReadsTable, CountsInTrigger, Savepoint, Decimals.Save());

    /// <summary>Call after <see cref="BeginCompiling"/>, in place of compiling that statement again.</summary>
    public void Restore(StatementNotes notes)
    {
        (ReadsTable, CountsInTrigger, Savepoint) = (notes.ReadsTable, notes.CountsInTrigger, notes.Savepoint);
        Decimals.Restore(notes.Decimals);
    }

    public void BeginRunning() => (Refusal, _isRunning, _stackStart) = (null, true, StackPosition());

    public int Authorize(object state, int action, string? first, string? second, string? database, string? trigger)
    {
        Questions++;
        Decimals.Note(action, first, second, database);
        if (IsOwnSql) return SQLITE_OK;
        if (Recompilation.Denies()) return SQLITE_DENY;
        bool isTemporary = SqlRules.Is(database, "temp");
        if (action == SQLITE_PRAGMA)
        {
            first = first!.ToLowerInvariant();
            if (_keyword == "PRAGMA" && Pragma is null) // Any other comes from a virtual table.
            {
                (Pragma, Answer) = ((first, second), IdlePragmas.Answer(first, second, State.Tuning));
                if (Answer is not null) return SQLITE_IGNORE;
                IsBound |= first == "data_version" || (isTemporary && second is not null);
            }

            if (second is not null && SqlRules.Settings.ContainsKey(first)) State.Settings.TryAdd(first, 0); // It is read back later.
        }

        IsBound |= action == SQLITE_READ && SqlRules.Is(first, "pragma_data_version");
        ReadsTable |= action is SQLITE_READ or SQLITE_PRAGMA;
        HasUsedTemporary |= isTemporary && action != SQLITE_READ;
        if (action is SQLITE_INSERT or SQLITE_UPDATE or SQLITE_DELETE) IsTemporary = isTemporary && IsTemporary != false;
        CreatesTemporary |= action == SQLITE_INSERT && isTemporary && _keyword == "CREATE";
        CreatesView |= action is SQLITE_CREATE_VIEW or SQLITE_CREATE_TEMP_VIEW;
        CountsInTrigger |= action == SQLITE_FUNCTION && trigger is not null && second == "changes";
        if (action == SQLITE_SAVEPOINT) Savepoint = second;
        Target ??= SchemaTarget.Of(action, first, second, database);
        string? refusal = (action, first, second) switch
        {
            _ when _stackStart - StackPosition() > SqlThreads.StackBytes / 4 => "the statement nests too deeply",
            (SQLITE_PRAGMA, "query_only", not null) when !mayWrite && second.ToLowerInvariant() is not ("1" or "on" or "true" or "yes") =>
                "this user may only read",
            (SQLITE_PRAGMA, _, null) when State.Tuning.ContainsKey(first!) => $"only PRAGMA {first} knows the value that was set",
            (SQLITE_FUNCTION, _, "date" or "time" or "datetime" or "julianday" or "strftime" or "unixepoch") when !_hasZone =>
                "the node's SQLite library cannot use the client's time zone; run both in one zone",
            _ => SqlRules.Refusal(action, first, second, isVacuum: _isRunning && _keyword == "VACUUM"),
        };
        Refusal = refusal ?? Refusal;
        return refusal is null ? SQLITE_OK : SQLITE_DENY;
    }

    private static unsafe nint StackPosition()
    {
        byte here = 0;
        return (nint)(&here);
    }
}
