using System.Diagnostics;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// The stream of one session on a <see cref="FileDatabase"/>. One request at a time; any thread may dispose it.
/// A state's name has the connection's data_version, which only the commits of others change.
/// </summary>
internal sealed class FileConnection : IDisposable
{
    private const long MemoryBytesMax = 32 << 20;
    private const int StepsPerCheck = 1000, LockPollMillis = 2, WaitMillisMin = 100;

    private readonly Lock _gate = new();
    private readonly FileRules _rules = new();
    private readonly SqliteConnection _connection;
    private readonly sqlite3 _db;
    private readonly OwnQueries _queries;
    private readonly SeenKeys _keys = new(new Dictionary<long, long>());
    private readonly ChangeCounts _counts;
    private volatile bool _isClosed;

    /// <summary>An unfinished statement that stands in for the session's open reader, and the name of its state.</summary>
    private (sqlite3_stmt Statement, string Name)? _held;
    private bool _isReadOnlyTransaction;
    private bool _hasLock;

    private FileConnection(string path, SqliteConnection connection)
    {
        Path = path;
        _connection = connection;
        _db = connection.Handle!;
        _queries = new(_db);
        sqlite3_db_config(_db, SQLITE_DBCONFIG_DEFENSIVE, 1, out _);
        EntityFunctions.Register(_db);
        _counts = new(_db);
        sqlite3_set_authorizer(_db, (strdelegate_authorizer)_rules.Authorize, null);
        sqlite3_progress_handler(_db, StepsPerCheck, _rules.Progress, null);
        sqlite3_commit_hook(_db, _rules.Commit, null);
    }

    public string Baton { get; } = Guid.NewGuid().ToString();

    public string Path { get; }

    public bool IsClosed => _isClosed;

    private bool IsInTransaction => !_isClosed && sqlite3_get_autocommit(_db) == 0;

    public static FileConnection Open(string path, bool creates, bool isTemporary)
    {
        var mode = creates ? SqliteOpenMode.ReadWriteCreate : SqliteOpenMode.ReadWrite;
        var options = new SqliteConnectionStringBuilder { DataSource = path, Mode = mode, Pooling = false, ForeignKeys = true };
        var connection = new SqliteConnection(options.ConnectionString);
        try
        {
            connection.Open();
            using var setup = connection.CreateCommand();
            setup.CommandText = $"PRAGMA synchronous = {(isTemporary ? "OFF" : "FULL")}; PRAGMA journal_mode = WAL";
            setup.ExecuteNonQuery();
        }
        catch (SqliteException error)
        {
            connection.Dispose();
            throw new ClusterSqliteException($"{path}: {error.Message}", error.SqliteExtendedErrorCode);
        }

        return new(path, connection);
    }

    public async Task<PipelineReply> RunAsync(StreamRequest request, Call call)
    {
        var rows = new RowBuffer(folder: null, bytes => bytes <= MemoryBytesMax);
        List<StatementResult> results = [];
        var waited = TimeSpan.Zero;
        _rules.BeginRequest(call);
        if (request.Fields is { Holds: false } or { Snapshot: null }) ReleaseSnapshot();
        try
        {
            foreach (var statement in request.Statements) results.Add(await UntilUnlockedAsync(statement).ConfigureAwait(false));
            return Reply(results, error: null, waited);
        }
        catch (ClusterSqliteException error)
        {
            rows.Dispose();
            return Reply(results, error, waited);
        }
        catch (RowBufferException error)
        {
            Dispose();
            throw request.MayCommit ? ClusterSqliteException.Unknown(error.Message) : new(error.Message, SQLITE_FULL);
        }

        async Task<StatementResult> UntilUnlockedAsync(Statement statement)
        {
            while (true)
            {
                if (TryRun(statement, request.Fields, call.IsScalar, rows) is { } result) return result;
                if (!call.HasTime && waited.TotalMilliseconds >= WaitMillisMin)
                    throw ClusterSqliteException.OfStatement(SQLITE_BUSY, "database is locked");
                long start = Stopwatch.GetTimestamp();
                if (call.IsAsync) await Task.Delay(LockPollMillis).ConfigureAwait(false);
                else Thread.Sleep(LockPollMillis);
                waited += Stopwatch.GetElapsedTime(start);
            }
        }
    }

    /// <summary>Rolls back.</summary>
    public void Dispose()
    {
        _rules.BeginClosing();
        lock (_gate)
        {
            ReleaseSnapshot();
            _isClosed = true;
            _queries.Dispose();
            _connection.Dispose();
        }
    }

    private static ClusterSqliteException SnapshotLost() =>
        ClusterSqliteException.OfStatement(SQLITE_BUSY_SNAPSHOT, StatementErrors.SnapshotLost, ClusterSqliteException.SnapshotLostKind);

    private static Column[] ColumnsOf(sqlite3_stmt handle) =>
    [
        .. Enumerable.Range(0, sqlite3_column_count(handle)).Select(i => new Column(
            sqlite3_column_name(handle, i).utf8_to_string() ?? "", sqlite3_column_decltype(handle, i).utf8_to_string(),
            sqlite3_column_table_name(handle, i).utf8_to_string(), sqlite3_column_origin_name(handle, i).utf8_to_string())),
    ];

    private static void Bind(sqlite3_stmt handle, Statement statement)
    {
        for (int i = 1; i <= sqlite3_bind_parameter_count(handle); i++)
        {
            string name = sqlite3_bind_parameter_name(handle, i).utf8_to_string() ?? $"?{i}";
            int code = statement.Arguments.GetValueOrDefault(name) switch
            {
                null => throw ClusterSqliteException.OfStatement(SQLITE_RANGE, $"{name} has no value"),
                long number => sqlite3_bind_int64(handle, i, number),
                double number => sqlite3_bind_double(handle, i, number),
                string text => sqlite3_bind_text(handle, i, text),
                byte[] bytes => sqlite3_bind_blob(handle, i, bytes),
                _ => sqlite3_bind_null(handle, i),
            };
            if (code != SQLITE_OK) throw ClusterSqliteException.OfStatement(code, sqlite3_errstr(code).utf8_to_string());
        }
    }

    private PipelineReply Reply(List<StatementResult> results, ClusterSqliteException? error, TimeSpan waited)
    {
        lock (_gate)
        {
            bool isResting = !_isClosed && !IsInTransaction && _held is null && !HasTemporaryObjects();
            var news = new LockNews(waited, Holder: null, IsHeld: _hasLock && IsInTransaction);
            return new(_isClosed ? null : Baton, Position: null, results, error, IsInTransaction, isResting, _held?.Name, news);
        }
    }

    /// <summary>Null if the file is locked, and the statement can be run again.</summary>
    private StatementResult? TryRun(Statement statement, SessionFields fields, bool isScalar, RowBuffer rows)
    {
        lock (_gate)
        {
            if (_rules.Interruption is { } cause) throw ClusterSqliteException.OfStatement(SQLITE_INTERRUPT, cause);
            bool wasInTransaction = IsInTransaction, writes = false;
            try
            {
                using var handle = Prepare(statement, fields.SwitchesKeys);
                Bind(handle, statement);
                CheckDecimals(handle, statement);
                writes = sqlite3_stmt_readonly(handle) == 0 && sqlite3_stmt_isexplain(handle) == 0;
                if (writes && _isReadOnlyTransaction)
                    throw ClusterSqliteException.OfStatement(SQLITE_READONLY, StatementErrors.ReadOnlyTransaction);

                // A new stream's settings come first, and SQLite ignores some while a statement is unfinished.
                if (fields.Holds && _held is null && statement.Kind != StatementKind.Setting) Hold(fields.Snapshot);
                bool changesRows = writes && statement.Verb is "INSERT" or "REPLACE" or "UPDATE" or "DELETE" or "WITH";
                bool movesKeys = writes && SeenKeys.Concerns(statement.Verb) && _rules.WritesDatabase && KeepsKeys();
                var result = movesKeys || (_keys.AwaitsCommit && statement.Kind is StatementKind.Commit or StatementKind.Release)
                    ? TryWithKeys(statement, movesKeys, () => Step(handle, statement, changesRows, stopsAtRow: false, rows))
                    : Step(handle, statement, changesRows, stopsAtRow: isScalar && !writes && _rules.Pragma is null, rows);
                if (result is null) return null;
                _hasLock |= writes;
                _isReadOnlyTransaction |= statement.BeginsReadOnly;
                return result;
            }
            catch (ClusterSqliteException error)
                when (error is { SqliteErrorCode: SQLITE_BUSY, SqliteExtendedErrorCode: not SQLITE_BUSY_SNAPSHOT })
            {
                return null;
            }
            catch (ClusterSqliteException error)
            {
                // Such a statement may have stayed in its transaction, or ended it. What follows must not commit on its own.
                bool isCutShort = error.SqliteErrorCode is SQLITE_INTERRUPT or SQLITE_TOOBIG or SQLITE_NOMEM or SQLITE_FULL or SQLITE_IOERR;
                if (isCutShort) ReleaseSnapshot();
                if (isCutShort && wasInTransaction && (writes || !IsInTransaction)) Dispose();
                if (error.SqliteExtendedErrorCode == SQLITE_BUSY_SNAPSHOT && fields.Holds && !wasInTransaction) throw SnapshotLost();
                throw;
            }
            finally
            {
                if (!IsInTransaction) _hasLock = _isReadOnlyTransaction = false;
                if (statement.Verb == "ROLLBACK" || !IsInTransaction) _keys.Undo();
                if (statement.Verb == "ROLLBACK" || (wasInTransaction && !IsInTransaction)) _keys.ForgetSchema();
            }
        }
    }

    private sqlite3_stmt Prepare(Statement statement, bool switchesKeys)
    {
        string sql = statement.BeginsReadOnly ? "BEGIN" : statement.Sql;

        // Inside the transaction, the check of decimals cannot look whether the database has got rules.
        if (statement.Kind == StatementKind.Begin && !IsInTransaction) BeginOwn("SELECT count(*) FROM sqlite_master").Dispose();
        _rules.BeginStatement(statement.Verb);
        int code = sqlite3_prepare_v2(_db, sql, out var handle);
        if (code == SQLITE_ERROR && _rules.Refusal is null)
        {
            // SQLite looks for a newer schema only after some errors.
            handle.Dispose();
            BeginOwn("SELECT count(*) FROM sqlite_master").Dispose();
            code = sqlite3_prepare_v2(_db, sql, out handle);
        }

        if (code == SQLITE_OK && _rules.Answer is [_, ..] answer)
        {
            handle.Dispose();
            code = sqlite3_prepare_v2(_db, answer, out handle);
        }

        if (code != SQLITE_OK) throw Error();
        if (switchesKeys && _rules.Pragma is ("foreign_keys", { } value))
            sqlite3_db_config(_db, SQLITE_DBCONFIG_ENABLE_FKEY, IdlePragmas.Parse(value) > 0 ? 1 : 0, out _);
        return handle;
    }

    private void CheckDecimals(sqlite3_stmt handle, Statement statement)
    {
        _rules.IsOwnSql = true;
        try
        {
            if (_rules.Decimals.Refusal(_db, handle, statement.DeclaredValueOf, statement.Rules) is { } refusal)
                throw ClusterSqliteException.OfStatement(SQLITE_AUTH, refusal);
        }
        finally
        {
            _rules.IsOwnSql = false;
        }
    }

    /// <summary>A database gets its key file with the first write to a table that has rules.</summary>
    private bool KeepsKeys()
    {
        _rules.IsOwnSql = true;
        try
        {
            return File.Exists(Path + KeyFile.Suffix) || _rules.Decimals.UsesRuledTable(_db);
        }
        catch (SqliteException error)
        {
            throw ClusterSqliteException.OfStatement(error.SqliteExtendedErrorCode, error.Message);
        }
        finally
        {
            _rules.IsOwnSql = false;
        }
    }

    /// <summary>Null if the file is locked. No other connection generates a key between its steps.</summary>
    private StatementResult? TryWithKeys(Statement statement, bool movesKeys, Func<StatementResult> run)
    {
        using var file = KeyFile.TryOpen(Path);
        if (file is null) return null;
        try
        {
            var stored = _keys.Highest = file.Read();
            _rules.IsOwnSql = true;
            if (movesKeys && !TryRaiseKeys()) return null;
            _rules.EndOwnCommit();
            var result = run();
            _rules.IsOwnSql = true;
            if (movesKeys) _keys.Note(_queries, SeenKeys.ChangesSchema(statement.Verb));
            if (!IsInTransaction) _keys.Commit();
            if (!_keys.Highest.SequenceEqual(stored)) file.Write(_keys.Highest);
            return result;
        }
        catch (IOException error)
        {
            throw IsInTransaction ? ClusterSqliteException.NotCommitted(error.Message) : ClusterSqliteException.Unknown(error.Message);
        }
        finally
        {
            _rules.IsOwnSql = false;
        }
    }

    private bool TryRaiseKeys()
    {
        var (changes, total) = (_counts.Changes, _counts.Total);
        try
        {
            return _keys.TryRaise(_queries, _hasLock);
        }
        finally
        {
            _counts.Load(changes, total);
        }
    }

    private StatementResult Step(sqlite3_stmt handle, Statement statement, bool changesRows, bool stopsAtRow, RowBuffer rows)
    {
        long start = rows.Length;
        int changesBefore = sqlite3_total_changes(_db);
        _rules.IsRunning = true;
        _counts.Follow(changesRows && _rules.CountsInTrigger);
        int code = _rules.Recompilation.Step(handle, statement.Verb, () => CheckDecimals(handle, statement));
        string? snapshot = code == SQLITE_ROW && _rules.ReadsTable ? NameOfState() : null;
        for (; code == SQLITE_ROW; code = stopsAtRow ? sqlite3_reset(handle) : sqlite3_step(handle)) PackedRows.Write(handle, rows);
        _counts.EndStatement(changesRows);
        if (code is not (SQLITE_DONE or SQLITE_OK)) throw Error(isUndone: sqlite3_total_changes(_db) == changesBefore);
        var columns = ColumnsOf(handle);
        bool isQuery = columns.Length > 0 && sqlite3_stmt_readonly(handle) != 0;
        long? changes = isQuery ? null : changesRows ? sqlite3_changes(_db) : 0;
        return new(columns, PackedRows.Read(rows, start, rows.Length, columns.Length), changes, rows, Snapshot: snapshot);
    }

    /// <param name="name">Null if the session has read no state yet.</param>
    private void Hold(string? name)
    {
        var statement = BeginOwn("PRAGMA main.schema_version");
        _held = (statement, NameOfState());
        if (name is null || name == _held.Value.Name) return;
        ReleaseSnapshot();
        throw SnapshotLost();
    }

    private void ReleaseSnapshot()
    {
        lock (_gate)
        {
            _held?.Statement.Dispose();
            _held = null;
        }
    }

    /// <summary>Call while a statement is reading.</summary>
    private string NameOfState() => $"{Baton}.{Number("PRAGMA main.data_version")}";

    private bool HasTemporaryObjects() =>
        _rules.HasUsedTemporary && Number("SELECT count(*) FROM temp.sqlite_master WHERE name NOT GLOB 'sqlite_*'") > 0;

    private long Number(string sql)
    {
        using var statement = BeginOwn(sql);
        return sqlite3_column_int64(statement, 0);
    }

    /// <summary>The result is on its first row.</summary>
    private sqlite3_stmt BeginOwn(string sql)
    {
        _rules.IsOwnSql = true;
        bool hasRow = sqlite3_prepare_v2(_db, sql, out var handle) == SQLITE_OK && sqlite3_step(handle) == SQLITE_ROW;
        _rules.IsOwnSql = false;
        if (hasRow) return handle;
        using (handle) throw Error();
    }

    private ClusterSqliteException Error(bool isUndone = false)
    {
        if (_rules.Refusal is { } refusal) return ClusterSqliteException.OfStatement(SQLITE_AUTH, refusal);
        int code = sqlite3_extended_errcode(_db);
        string? message = code == SQLITE_INTERRUPT ? _rules.Interruption : sqlite3_errmsg(_db).utf8_to_string();
        return ClusterSqliteException.OfStatement(code, message, isUndone: isUndone);
    }
}
