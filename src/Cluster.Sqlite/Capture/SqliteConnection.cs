using System.Runtime.InteropServices;
using Cluster.Platform;
using SQLitePCL;

namespace Cluster.Sqlite.Capture;

internal sealed class SqliteException(string path, int code, string reason) : IOException($"{path}: {reason}")
{
    /// <summary>SQLite's result code.</summary>
    public int Code { get; } = code;

    /// <summary>SQLite's own words, without the path.</summary>
    public string Reason { get; } = reason;

    public bool IsBusy => Code == raw.SQLITE_BUSY;

    public bool IsMalformed => Code is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB;

    public bool IsDamage => IsMalformed || Code == raw.SQLITE_IOERR;
}

/// <summary>A connection through the process's one SQLite library. Two libraries in a process would release each other's locks.</summary>
internal sealed unsafe class SqliteConnection : IDisposable
{
    private const int FilePointerControl = 7;
    private const string UnknownCollation = "no such collation sequence: ";
    private const string UnknownFunction = "unknown function: ";

    private static readonly Lazy<nint> FileControl = new(() => Export("sqlite3_file_control"));

    private readonly sqlite3 _handle;
    private readonly string _path;

    /// <summary>A capture runs these for each commit, so they stay compiled.</summary>
    private sqlite3_stmt? _begin, _takeLock, _rollback;

    static SqliteConnection()
    {
        try
        {
            _ = raw.GetNativeLibraryName();
        }
        catch (Exception)
        {
            // A plain Exception is the only sign that the application has not chosen a provider.
            Batteries_V2.Init();
        }
    }

    private SqliteConnection(sqlite3 handle, string path) => (_handle, _path) = (handle, path);

    public sqlite3 Handle => _handle;

    /// <summary>The path with symbolic links resolved. The -wal and -shm files are next to it.</summary>
    public string FilePath => raw.sqlite3_db_filename(_handle, "main").utf8_to_string();

    /// <summary>Valid until the connection is closed.</summary>
    public DatabaseFile File
    {
        get
        {
            nint file;
            Control(FilePointerControl, &file);
            return new DatabaseFile(file, _path);
        }
    }

    /// <summary>A function that SQLitePCLRaw does not wrap.</summary>
    public static nint Export(string name) =>
        NativeLibrary.GetExport(NativeLibrary.Load(raw.GetNativeLibraryName(), typeof(raw).Assembly, null), name);

    public static SqliteConnection Open(string path, TimeSpan busyTimeout, bool create = false, bool hasMutex = true, string? vfs = null)
    {
        int flags = raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_PRIVATECACHE | (create ? raw.SQLITE_OPEN_CREATE : 0);
        int code = raw.sqlite3_open_v2(path, out var handle, flags | (hasMutex ? 0 : raw.SQLITE_OPEN_NOMUTEX), vfs);
        var connection = new SqliteConnection(handle, path);
        if (code != raw.SQLITE_OK)
        {
            using (connection) throw connection.Error(code);
        }

        connection.SetBusyTimeout(busyTimeout);
        return connection;
    }

    /// <summary>
    /// For a file that nobody else uses. It needs neither locks nor shared memory. SQLite's own options would not do:
    /// <c>nolock</c> refuses a file in WAL mode, and <c>immutable</c> drops the CHECK constraints.
    /// </summary>
    public static SqliteConnection OpenWithoutLocks(string path)
    {
        var connection = Open(path, TimeSpan.Zero, vfs: OperatingSystem.IsWindows() ? "win32-none" : "unix-none");
        try
        {
            connection.Execute("PRAGMA locking_mode = EXCLUSIVE");
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Switches the database to WAL mode. Closing the connection leaves the WAL as it is.</summary>
    /// <param name="runsQueries">Otherwise it only takes locks and makes checkpoints, and keeps neither a schema nor caches.</param>
    public static SqliteConnection OpenWal(string path, TimeSpan busyTimeout, bool hasMutex = true, bool runsQueries = false)
    {
        var connection = Open(path, busyTimeout, hasMutex: hasMutex);
        try
        {
            if (!runsQueries) raw.sqlite3_db_config(connection._handle, raw.SQLITE_DBCONFIG_LOOKASIDE, IntPtr.Zero, 0, 0);
            raw.sqlite3_db_config(connection._handle, raw.SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, out _);
            if (connection.Execute("PRAGMA journal_mode=wal") != "wal") throw new IOException($"{path} cannot be switched to WAL mode");

            // The first read opens the WAL and its index.
            connection.Execute("PRAGMA schema_version");
            if (!runsQueries) connection.Shrink();
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Checks the file's magic. It takes no lock, and leaves the locks of this process's other connections intact.</summary>
    public static bool IsDatabase(string path)
    {
        using var connection = Open(path, TimeSpan.Zero);
        Span<byte> magic = stackalloc byte[16];
        connection.File.Read(magic, 0);
        return magic.SequenceEqual("SQLite format 3\0"u8);
    }

    /// <summary>A file that is mounted by itself has its -wal and -shm files in another folder for each process that sees it.</summary>
    public static bool IsMountPoint(string path)
    {
        if (OperatingSystem.IsWindows() || !SqliteRestore.Exists(path)) return false;
        using var connection = Open(path, TimeSpan.Zero);

        // Linux lists these characters as octal escapes, and .NET passes them on.
        string file = connection.FilePath;
        string escaped = file.Replace(@"\", @"\134").Replace(" ", @"\040").Replace("\t", @"\011").Replace("\n", @"\012");
        return Environment.GetLogicalDrives().Any(mount => mount == file || mount == escaped);
    }

    /// <summary>
    /// Reads the whole database, and describes the first damage to its b-trees. Null if there is none.
    /// Rows that break a constraint do not count, so the connection gets a function that returns NULL for each that it lacks.
    /// The order of keys is not checked, so the connection gets a collation without an order for each that it lacks.
    /// </summary>
    /// <param name="warn">Is told if SQLite could not finish the check. The result is then null.</param>
    public string? FindBrokenTree(Action<string>? warn, CancellationToken cancellation) => FindBrokenTree([], warn, cancellation);

    private string? FindBrokenTree(HashSet<string> stubs, Action<string>? warn, CancellationToken cancellation)
    {
        using var interrupt = cancellation.Register(() => raw.sqlite3_interrupt(_handle));
        try
        {
            string result = Execute("PRAGMA quick_check(1)")!;
            // A leaked page harms no data. SQLite looks for those after the trees.
            if (result.EndsWith("never used", StringComparison.Ordinal)) return null;
            return result.StartsWith("***", StringComparison.Ordinal) || result.StartsWith("wrong # of entries", StringComparison.Ordinal)
                ? result.ReplaceLineEndings(" ")
                : null;
        }
        catch (SqliteException e) when (e.Reason.StartsWith(UnknownCollation, StringComparison.Ordinal))
        {
            string name = e.Reason[UnknownCollation.Length..];
            int code = raw.sqlite3_create_collation(_handle, name, null, (object _, string _, string _) => 0);
            return code == raw.SQLITE_OK ? FindBrokenTree(stubs, warn, cancellation) : throw Error(code);
        }
        catch (SqliteException e) when (e.Reason.StartsWith(UnknownFunction, StringComparison.Ordinal) && !stubs.Contains(e.Reason))
        {
            // If the stub does not help, the same error comes again and ends in the warning.
            stubs.Add(e.Reason);
            string name = e.Reason[UnknownFunction.Length..^"()".Length];
            raw.sqlite3_create_function(
                _handle, name, -1, raw.SQLITE_DETERMINISTIC, null, (context, _, _) => raw.sqlite3_result_null(context));
            return FindBrokenTree(stubs, warn, cancellation);
        }
        catch (SqliteException e) when (e.IsMalformed || e.Code is raw.SQLITE_ERROR or raw.SQLITE_INTERRUPT)
        {
            cancellation.ThrowIfCancellationRequested();
            if (e.IsMalformed) return e.Message;
            warn?.Invoke($"the check for broken b-trees could not run to its end: {e.Reason}");
            return null;
        }
    }

    /// <summary>Of the files that now have the database's names. An inode is not reused while its file is open.</summary>
    public (ulong Database, ulong Wal, ulong Index) ReadInodes(string path) =>
        (FileStatus.Of(path).Inode, FileStatus.Of(FilePath + "-wal").Inode, FileStatus.Of(FilePath + "-shm").Inode);

    public void SetBusyTimeout(TimeSpan timeout) => raw.sqlite3_busy_timeout(_handle, (int)timeout.TotalMilliseconds);

    /// <summary>Runs one statement and returns the first value of its result.</summary>
    public string? Execute(string sql) => Run(sql, out string? value) ? value : throw Error(raw.SQLITE_BUSY);

    /// <summary>False if the database is locked.</summary>
    public bool TryExecute(string sql) => Run(sql, out _);

    /// <summary>Starts a read transaction at the newest commit. The pragma takes the lock without parsing the schema.</summary>
    public void BeginRead()
    {
        Rollback();
        ExecuteKept("BEGIN", ref _begin);
        ExecuteKept("PRAGMA schema_version", ref _takeLock);
    }

    public void Rollback()
    {
        if (raw.sqlite3_get_autocommit(_handle) == 0) ExecuteKept("ROLLBACK", ref _rollback);
    }

    /// <summary>A passive checkpoint. False while another connection runs one.</summary>
    public bool Backfill()
    {
        int code = raw.sqlite3_wal_checkpoint_v2(_handle, "main", raw.SQLITE_CHECKPOINT_PASSIVE, out _, out _);
        return code is raw.SQLITE_OK or raw.SQLITE_BUSY ? code == raw.SQLITE_OK : throw Error(code);
    }

    /// <summary>SQLite closes the file only when its last statement has ended.</summary>
    public void Dispose()
    {
        _begin?.Dispose();
        _takeLock?.Dispose();
        _rollback?.Dispose();
        _handle.Dispose();
    }

    /// <summary>From three pages on, a cache would allocate twenty at once.</summary>
    private void Shrink()
    {
        foreach (string pragma in (string[])["cache_size=2", "writable_schema=RESET", "shrink_memory"]) Execute("PRAGMA " + pragma);
    }

    private void ExecuteKept(string sql, ref sqlite3_stmt? kept)
    {
        if (kept is not { IsInvalid: false } && raw.sqlite3_prepare_v2(_handle, sql, out kept) is not raw.SQLITE_OK and var refusal)
            throw Error(refusal);
        int code = raw.sqlite3_step(kept);
        var error = code is raw.SQLITE_ROW or raw.SQLITE_DONE ? null : Error(code);
        raw.sqlite3_reset(kept);
        if (error is not null) throw error;
    }

    private bool Run(string sql, out string? value)
    {
        value = null;
        int code = raw.sqlite3_prepare_v2(_handle, sql, out var statement);
        using (statement)
        {
            if (code == raw.SQLITE_OK)
            {
                while ((code = raw.sqlite3_step(statement)) == raw.SQLITE_ROW)
                    value ??= raw.sqlite3_column_text(statement, 0).utf8_to_string();
            }

            return code is raw.SQLITE_DONE or raw.SQLITE_BUSY ? code == raw.SQLITE_DONE : throw Error(code);
        }
    }

    private void Control(int operation, void* argument)
    {
        int code = ((delegate* unmanaged<nint, byte*, int, void*, int>)FileControl.Value)(
            _handle.DangerousGetHandle(), null, operation, argument);
        if (code != raw.SQLITE_OK) throw new SqliteException(_path, code, $"SQLite rejects file control {operation}");
    }

    private SqliteException Error(int code) => new(_path, code, raw.sqlite3_errmsg(_handle).utf8_to_string());
}
