using System.Diagnostics;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// SQLite's callbacks for a <see cref="FileConnection"/>: they apply <see cref="SqlRules"/>, and stop a statement. SQLite keeps this
/// object alive, so it must not refer to its connection.
/// </summary>
internal sealed class FileRules
{
    private readonly Dictionary<string, long> _tuning = [];
    private volatile bool _isClosing;
    private bool _isCommitting;
    private Call? _call;
    private long _startedAt;
    private string _verb = "";

    public DecimalCheck Decimals { get; } = new();

    public Recompilation Recompilation { get; } = new();

    public bool IsOwnSql { get; set; }

    public bool IsRunning { get; set; }

    public bool HasUsedTemporary { get; private set; }

    // The next six describe the last statement.
    public string? Refusal { get; private set; }

    public (string Name, string? Value)? Pragma { get; private set; }

    /// <inheritdoc cref="IdlePragmas.Answer"/>
    public string? Answer { get; private set; }

    /// <summary>It reads a table that is not temporary.</summary>
    public bool ReadsTable { get; private set; }

    /// <summary>It writes a table that is not temporary.</summary>
    public bool WritesDatabase { get; private set; }

    /// <summary>A trigger calls changes(), which counts the rows of that trigger's last step.</summary>
    public bool CountsInTrigger { get; private set; }

    /// <summary>Null while statements may run.</summary>
    public string? Interruption => _isClosing ? "the connection has ended"
        : _call?.Cancellation.IsCancellationRequested == true ? StatementErrors.Cancelled
        : Stopwatch.GetElapsedTime(_startedAt) > _call?.Limits?.Run ? StatementErrors.TimeIsOver
        : null;

    /// <summary>Any thread.</summary>
    public void BeginClosing() => _isClosing = true;

    public void BeginRequest(Call call)
    {
        _call = call;
        _startedAt = Stopwatch.GetTimestamp();
    }

    public void BeginStatement(string verb)
    {
        _verb = verb;
        Decimals.Begin();
        (Refusal, Pragma, Answer) = (null, null, null);
        IsRunning = ReadsTable = WritesDatabase = CountsInTrigger = _isCommitting = false;
    }

    /// <summary>The statement that follows can be interrupted.</summary>
    public void EndOwnCommit() => IsOwnSql = _isCommitting = false;

    /// <summary>SQLite may call this once more after a commit. An interruption would then report a committed write as failed.</summary>
    public int Progress(object state) => IsOwnSql || _isCommitting || Interruption is null ? 0 : 1;

    public int Commit(object state)
    {
        _isCommitting = true;
        return SQLITE_OK;
    }

    public int Authorize(object state, int action, string? first, string? second, string? database, string? trigger)
    {
        Decimals.Note(action, first, second, database);
        if (IsOwnSql) return SQLITE_OK;
        if (Recompilation.Denies()) return SQLITE_DENY;
        bool isTemporary = SqlRules.Is(database, "temp");
        if (action == SQLITE_PRAGMA) first = first!.ToLowerInvariant();
        if (action == SQLITE_PRAGMA && _verb == "PRAGMA" && Pragma is null) // Any other comes from a virtual table.
        {
            Pragma = (first!, second);
            Answer = IdlePragmas.Answer(first!, second, _tuning);
            if (Answer is not null) return SQLITE_IGNORE;
        }

        ReadsTable |= action == SQLITE_READ && !isTemporary;
        WritesDatabase |= action is SQLITE_INSERT or SQLITE_UPDATE or SQLITE_DELETE && !isTemporary;
        CountsInTrigger |= action == SQLITE_FUNCTION && trigger is not null && second == "changes";
        HasUsedTemporary |= isTemporary && action != SQLITE_READ;
        string? refusal = SqlRules.Refusal(action, first, second, isVacuum: IsRunning && _verb == "VACUUM");
        Refusal = refusal ?? Refusal;
        return refusal is null ? SQLITE_OK : SQLITE_DENY;
    }
}
