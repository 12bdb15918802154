using Cluster.Platform;
using Cluster.Platform.Memory;
using Cluster.Server.Settings;
using Cluster.Storage;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// Ends a statement that takes too much time, memory or disk space. SQLite looks for an interruption only in loops. So another thread
/// also lowers the connection's limits, which fails the next large value or subquery.
/// Invariant: nothing changes after <see cref="End"/>, which precedes a commit. So what was computed under those limits is never stored.
/// </summary>
internal sealed class StatementWatch(sqlite3 db, string folder, SqlLimits limits)
{
    /// <summary>By default a node refuses writes at half of this.</summary>
    private const long DiskReserveBytes = 256 << 20;

    /// <summary>A statement may take this much of the reserve, so that rows can be deleted on a disk that is nearly full.</summary>
    public const long DiskGraceBytes = 32 << 20;

    /// <summary>A statement looks at the heap only in every so many calls of the progress handler, so a short one never does.</summary>
    private const int ChecksPerHeapCheck = 8;

    /// <summary>Where SQLite sorts, and keeps temporary tables.</summary>
    private static readonly string SortFolder = Array.Find(
        [Environment.GetEnvironmentVariable("SQLITE_TMPDIR"), Environment.GetEnvironmentVariable("TMPDIR"), "/var/tmp"], Directory.Exists)
        ?? Path.GetTempPath();

    private readonly Lock _gate = new();
    private Func<StatementException?>? _timeout;
    private (long Memory, long Free, long SortFree)? _first;
    private (int Length, int Columns)? _lowered;
    private volatile StatementException? _cause;
    private bool _mayForce;
    private int _checks;

    public StatementException? Cause => _cause;

    /// <summary>For SQLite's progress handler. It may wait for memory.</summary>
    public bool MustStop()
    {
        if (_timeout is not { } timeout) return false;
        var cause = _cause ?? timeout();
        if (cause is null && ++_checks % ChecksPerHeapCheck == 0) cause = SqlHeap.OfProcess.AwaitRoom(timeout);
        if (cause is not null) _cause = cause;
        return cause is not null;
    }

    /// <summary>Null if the folder has room.</summary>
    public static StatementException? CheckDisk(string folder, long freeBefore = long.MaxValue) =>
        FreeBytes(folder) < Math.Min(DiskReserveBytes, freeBefore - DiskGraceBytes)
            ? new(SQLITE_FULL, $"the statement would fill the node's disk: less than {DiskReserveBytes >> 20} MiB are free in {folder}")
            : null;

    /// <param name="timeout">The error once the time is over. Any thread.</param>
    /// <param name="mayForce">False for a statement that can take effect without a commit hook.</param>
    public void Begin(Func<StatementException?> timeout, bool mayForce)
    {
        lock (_gate) (_timeout, _mayForce, _first, _cause, _checks) = (timeout, mayForce, null, null, 0);
    }

    /// <summary>Returns why the statement was stopped.</summary>
    public StatementException? End()
    {
        lock (_gate)
        {
            if (_lowered is var (length, columns)) SetLimits(length, columns);
            (_timeout, _lowered) = (null, null);
            return _cause;
        }
    }

    /// <summary>Another thread calls this at short intervals.</summary>
    public void Check()
    {
        lock (_gate)
        {
            if (_timeout is null || (_cause ?? _timeout() ?? CheckGrowth()) is not { } cause) return;
            _cause = cause;
            if (!_mayForce) return;
            _lowered ??= SetLimits(0, 0);
            sqlite3_interrupt(db);
        }
    }

    private static long FreeBytes(string folder)
    {
        try
        {
            return CurrentPlatform.Files.FreeBytes(folder);
        }
        catch (Exception e) when (e is IOException or StorageException)
        {
            return long.MaxValue; // A statement that needs the folder reports what is wrong with it.
        }
    }

    private StatementException? CheckGrowth()
    {
        var first = _first ??= (sqlite3_memory_used(), FreeBytes(folder), FreeBytes(SortFolder));
        return sqlite3_memory_used() - first.Memory > MemoryBudget.Scale(limits.MemoryBytes)
            ? StatementException.NoMemory()
            : CheckDisk(folder, first.Free) ?? CheckDisk(SortFolder, first.SortFree);
    }

    private (int, int) SetLimits(int length, int columns) =>
        (sqlite3_limit(db, SQLITE_LIMIT_LENGTH, length), sqlite3_limit(db, SQLITE_LIMIT_COLUMN, columns));
}
