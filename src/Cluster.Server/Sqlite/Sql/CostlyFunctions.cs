using System.Runtime.InteropServices;
using Cluster.Server.Settings;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Client;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// Some functions may compare each byte of one argument with each byte of another, and nothing interrupts them. They are replaced by ones
/// that refuse a call which could outlast the limit of a statement. All other calls go to SQLite's own, on a second connection.
/// </summary>
internal sealed unsafe class CostlyFunctions : IDisposable
{
    /// <summary>Pairs of bytes a second.</summary>
    private const double ByBlocks = 1e10, ByCharacters = 2e8;

    /// <summary>SQLite's own statements for ALTER TABLE have patterns too.</summary>
    private const int PatternBytesMin = 32;

    private static readonly nint
        Create = SqliteConnection.Export("sqlite3_create_function"), UserData = SqliteConnection.Export("sqlite3_user_data"),
        Type = SqliteConnection.Export("sqlite3_value_type"), Bytes = SqliteConnection.Export("sqlite3_value_bytes"),
        Bind = SqliteConnection.Export("sqlite3_bind_value"), Column = SqliteConnection.Export("sqlite3_column_value"),
        Result = SqliteConnection.Export("sqlite3_result_value"), Error = SqliteConnection.Export("sqlite3_result_error"),
        ErrorCode = SqliteConnection.Export("sqlite3_result_error_code");

    private readonly List<GCHandle<Function>> _functions = [];
    private readonly sqlite3 _db;
    private readonly SqlLimits _limits;
    private readonly StatementWatch _watch;
    private readonly SqliteConnection _own = SqliteConnection.Open(":memory:", TimeSpan.Zero, hasMutex: false);

    public CostlyFunctions(sqlite3 db, SqlLimits limits, StatementWatch watch)
    {
        (_db, _limits, _watch) = (db, limits, watch);
        sqlite3_limit(_own.Handle, SQLITE_LIMIT_LENGTH, limits.LengthMax);
        Replace("instr", 2, ByBlocks);
        Replace("replace", 3, ByBlocks);
        foreach (string name in (string[])["trim", "ltrim", "rtrim", "unhex"]) Replace(name, 2, ByCharacters);
        LimitPatterns();
    }

    public bool HasReplacedPatterns { get; private set; }

    /// <summary>Only SQLite's own LIKE and GLOB can use an index. They serve for patterns that are quick on the largest text.</summary>
    public void LimitPatterns()
    {
        HasReplacedPatterns = false;
        double length = ByCharacters * _limits.Statement.TotalSeconds / _limits.LengthMax;
        sqlite3_limit(_db, SQLITE_LIMIT_LIKE_PATTERN_LENGTH, (int)Math.Max(length, PatternBytesMin));
    }

    public void ReplacePatterns(bool isCaseSensitive)
    {
        HasReplacedPatterns = true;
        _own.Execute($"PRAGMA case_sensitive_like = {isCaseSensitive}");
        foreach (var (name, arity) in ((string, int)[])[("like", 2), ("like", 3), ("glob", 2)]) Replace(name, arity, ByCharacters);
    }

    public void Dispose()
    {
        foreach (var function in _functions)
        {
            function.Target.Query?.Dispose();
            function.Dispose();
        }

        _own.Dispose();
    }

    [UnmanagedCallersOnly]
    private static void Call(nint context, int count, nint* values)
    {
        var function = GCHandle<Function>.FromIntPtr(((delegate* unmanaged<nint, nint>)UserData)(context)).Target;
        function.Owner.Run(function, context, new(values, count));
    }

    private static long LengthOf(nint value) =>
        ((delegate* unmanaged<nint, int>)Type)(value) is SQLITE_TEXT or SQLITE_BLOB ? ((delegate* unmanaged<nint, int>)Bytes)(value) : 0;

    private static void Fail(nint context, int code, string message)
    {
        fixed (byte* text = utf8z.FromString(message)) ((delegate* unmanaged<nint, byte*, int, void>)Error)(context, text, -1);
        ((delegate* unmanaged<nint, int, void>)ErrorCode)(context, code);
    }

    private void Run(Function function, nint context, ReadOnlySpan<nint> values)
    {
        if (_watch.Cause is not null || LengthOf(values[0]) * LengthOf(values[1]) > function.Speed * _limits.Statement.TotalSeconds)
        {
            Fail(context, SQLITE_TOOBIG, $"{function.Name} on two values of these sizes could outlast cluster.sqlite.limits.statement");
            return;
        }

        int code = SQLITE_OK;
        if (function.Query is not { IsInvalid: false } query)
        {
            code = sqlite3_prepare_v2(_own.Handle, $"SELECT {function.Name}(?, ?{(values.Length > 2 ? ", ?" : "")})", out query);
            function.Query = query;
        }

        nint handle = query.DangerousGetHandle();
        for (int i = 0; i < values.Length && code == SQLITE_OK; i++)
            code = ((delegate* unmanaged<nint, int, nint, int>)Bind)(handle, i + 1, values[i]);
        if (code == SQLITE_OK) code = sqlite3_step(query);
        if (code != SQLITE_ROW) Fail(context, code, sqlite3_errmsg(_own.Handle).utf8_to_string());
        else ((delegate* unmanaged<nint, nint, void>)Result)(context, ((delegate* unmanaged<nint, int, nint>)Column)(handle, 0));
        if (query.IsInvalid) return;
        sqlite3_reset(query);
        sqlite3_clear_bindings(query);
    }

    private void Replace(string name, int arity, double speed)
    {
        _functions.Add(new(new(this, name, speed)));
        var create = (delegate* unmanaged<nint, byte*, int, int, nint, delegate* unmanaged<nint, int, nint*, void>, nint, nint, int>)Create;
        fixed (byte* text = utf8z.FromString(name))
        {
            nint state = GCHandle<Function>.ToIntPtr(_functions[^1]);
            if (create(_db.DangerousGetHandle(), text, arity, SQLITE_UTF8 | EntityFunctions.Pure, state, &Call, 0, 0) != SQLITE_OK)
                throw new IOException($"SQLite refused the function {name}: {sqlite3_errmsg(_db).utf8_to_string()}");
        }
    }

    private sealed record Function(CostlyFunctions Owner, string Name, double Speed)
    {
        public sqlite3_stmt? Query { get; set; }
    }
}
