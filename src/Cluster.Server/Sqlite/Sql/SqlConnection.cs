using System.Globalization;
using Cluster.Platform.Memory;
using Cluster.Server.Settings;
using Cluster.Server.Sqlite.Rows;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Client;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// A connection to the writer file that runs the SQL of clients under <see cref="SqlRules"/>. It never waits for a lock. One thread at a
/// time. Invariant: a statement that reports a limit has not committed.
/// </summary>
internal sealed class SqlConnection : IDisposable
{
    private const int StepsPerCheck = 200;
    private const int MessageLengthMax = 1000;

    /// <summary>A view that is stored must also be parsed by threads with an ordinary stack.</summary>
    private const int ParserDepthLimit = 12, ParserDepthMax = 300;

    private readonly SqliteConnection _connection;
    private readonly sqlite3 _db;
    private readonly SqlAuthorizer _authorizer;
    private readonly ChangeCounters _counters;
    private readonly CostlyFunctions _functions;
    private readonly KeptStatements _kept = new();
    private readonly OwnQueries _queries;
    private PipelineRun? _committer;
    private RowHook? _rows;
    private bool _servesRewrite;
    private string? _schemaStamp;
    private bool _hasFollowedSchema;

    public SqlConnection(string path, bool mayWrite, SqlLimits limits, SortedDictionary<string, long> settings)
    {
        _connection = SqliteConnection.OpenWal(path, TimeSpan.FromSeconds(1), hasMutex: false, runsQueries: true);
        _db = _connection.Handle;
        _queries = new(_db);
        Snapshot = new(this, _db);
        try
        {
            // These limits hold for the whole process. In an application's process the watch alone limits the memory of SQL.
            if (MemoryBudget.OfProcess.Resident is not null)
            {
                sqlite3_hard_heap_limit64(MemoryBudget.Scale(limits.MemoryBytes));

                // From here on caches reuse their pages, which leaves the other half to statements and to replication.
                sqlite3_soft_heap_limit64(MemoryBudget.Scale(limits.MemoryBytes) / 2);
            }

            if (sqlite3_db_config(_db, SQLITE_DBCONFIG_DEFENSIVE, 1, out _) != SQLITE_OK)
                throw new IOException("this SQLite library has no defensive mode");
            sqlite3_limit(_db, SQLITE_LIMIT_LENGTH, limits.LengthMax);
            sqlite3_limit(_db, ParserDepthLimit, ParserDepthMax);
            Watch = new(_db, Path.GetDirectoryName(path)!, limits);
            (_authorizer, _counters, _functions) = (new(mayWrite), new(_db), new(_db, limits, Watch));
            EntityFunctions.Register(_db);

            // The quorum gives durability, and the writer makes the checkpoints.
            foreach (string pragma in (string[])["synchronous=OFF", "wal_autocheckpoint=0", "foreign_keys=ON"])
                _connection.Execute("PRAGMA " + pragma);
            foreach (var (name, value) in settings) _connection.Execute(FormattableString.Invariant($"PRAGMA {name}={Word(name, value)}"));
            if (!mayWrite) _connection.Execute("PRAGMA query_only=ON");
            _connection.SetBusyTimeout(TimeSpan.Zero);
            sqlite3_set_authorizer(_db, (strdelegate_authorizer)_authorizer.Authorize, null);
            sqlite3_progress_handler(_db, StepsPerCheck, _ => Watch.MustStop() ? 1 : 0, null);
            sqlite3_commit_hook(_db, _ => Watch.End() is null && _committer?.MayCommit() == true ? 0 : 1, null);
        }
        catch
        {
            Dispose();
            throw;
        }

        static object Word(string name, long value) => (name, value) is ("secure_delete", 2) ? "fast" : value;
    }

    public bool IsAutocommit => sqlite3_get_autocommit(_db) != 0;

    public StatementWatch Watch { get; }

    public ReaderSnapshot Snapshot { get; }

    public StreamState State => _authorizer.State;

    public bool HasUsedTemporary => _authorizer.HasUsedTemporary;

    /// <inheritdoc cref="SqlAuthorizer.Questions"/>
    public long AuthorizerQuestions => _authorizer.Questions;

    /// <inheritdoc cref="SqlAuthorizer.Savepoint"/>
    public string? Savepoint => _authorizer.Savepoint;

    /// <summary>Of the statement that was prepared last.</summary>
    public SchemaTarget? SchemaTarget => _authorizer.Target;

    /// <summary>It must not serve another stream.</summary>
    public bool IsRetired { get => field || _authorizer.HasUsedTemporary || _functions.HasReplacedPatterns; set; }

    /// <summary>A rollback changes temporary objects, and a commit ends defer_foreign_keys. No stamp or pragma tells of either.</summary>
    private bool MayKeepStatements => _hasFollowedSchema && !IsRetired && !State.Settings.ContainsKey("defer_foreign_keys");

    /// <param name="state">Has this connection's settings.</param>
    public void Load(StreamState state) => _counters.Load(_authorizer.State = state);

    /// <summary>Updates <see cref="State"/>. False if the connection has more than that can hold.</summary>
    public bool TrySaveState()
    {
        if (!IsAutocommit || _authorizer.IsBound || Snapshot.IsHeld) return false;
        try
        {
            if (_authorizer.HasUsedTemporary && Number("SELECT count(*) FROM temp.sqlite_master WHERE name NOT GLOB 'sqlite_*'") > 0)
                return false;
            foreach (string name in State.Settings.Keys.ToArray())
                if ((State.Settings[name] = Setting(name)) == SqlRules.Settings[name]) State.Settings.Remove(name);
        }
        catch (StatementException)
        {
            return false; // The stream keeps the connection, and its next statement meets the cause.
        }

        _counters.Save(State);
        return true;
    }

    /// <summary>Takes the next statement from the text.</summary>
    public SqlStatement Prepare(SqlText text, PipelineRun run)
    {
        string keyword = text.Keyword;
        sqlite3_limit(_db, SQLITE_LIMIT_SQL_LENGTH, text.MayChainTooFar ? SqlThreads.ChainBytesMax : int.MaxValue);
        bool hasZone = ClientZone.TryUse(run.Session.Zone);
        _authorizer.BeginCompiling(keyword, hasZone);
        if (!hasZone || !MayKeepStatements || !KeptStatements.Takes(keyword))
        {
            _kept.Clear();
            return Compile(text, keyword, run);
        }

        var whole = text.Rest;
        if (_kept.Find(whole) is { } kept)
        {
            _authorizer.Restore(kept.Notes);
            text.Advance(kept.Length);
            return kept.Statement;
        }

        var statement = Compile(text, keyword, run);
        _kept.Offer(whole, whole.Length - text.Rest.Length, statement, _authorizer);
        return statement;
    }

    /// <summary>Call for the statement that was prepared last, once it has its arguments and its rules.</summary>
    public void CheckDecimals(SqlStatement statement)
    {
        // A rewrite compares and copies stored values byte for byte.
        if (_servesRewrite) return;
        Func<int, object?> argument = number => statement.Arguments[number - 1];
        string? kinds = statement.IsKept ? $"{DecimalCheck.KindsOf(statement.Handle, argument)} {statement.Rules}" : null;
        if (kinds is not null && kinds == statement.PassedKinds) return;
        _authorizer.IsOwnSql = true;
        try
        {
            if (_authorizer.Decimals.Refusal(_db, statement.Handle, argument, statement.Rules) is { } refusal)
                throw new StatementException(SQLITE_AUTH, refusal);
            statement.PassedKinds = kinds;
        }
        finally
        {
            _authorizer.IsOwnSql = false;
        }
    }

    /// <summary>Repeats a statement that SQLite has undone for the length of a pattern.</summary>
    /// <param name="attempt">Includes all that must learn of the first failure, such as the list of changed rows.</param>
    public bool AllowLongPatterns(Func<bool> attempt)
    {
        try
        {
            return attempt();
        }
        catch (StatementException e) when (e is { ExtendedCode: SQLITE_ERROR, Message: "LIKE or GLOB pattern too complex" })
        {
            if (_functions.HasReplacedPatterns) throw;
        }

        Snapshot.Suspend(() => _functions.ReplacePatterns(Setting(SqlRules.CaseSensitiveLike) == 1));
        return attempt();
    }

    /// <summary>Null if the file is locked, and the statement can be run again.</summary>
    public StatementResult? TryRun(SqlStatement statement, bool wantsRows, ResultBudget budget, PipelineRun run)
    {
        var (before, start) = (budget.Bytes, budget.Rows.Length);
        int changesBefore = sqlite3_total_changes(_db);
        _authorizer.BeginRunning();
        _committer = run;

        // It commits without the hook.
        if (statement.Keyword == "VACUUM" && !run.MayCommit()) throw new StatementException(SQLITE_READONLY, "VACUUM may not commit");
        _counters.Follow(statement.ChangesRows && _authorizer.CountsInTrigger);
        ClientZone.TryUse(run.Session.Zone);
        Watch.Begin(run.Timeout, statement.IsUndoable);
        try
        {
            // Counted first, because the statement may commit in its first step. That step may also find another schema.
            var columns = statement.Columns(budget);
            int code = _authorizer.Recompilation.Step(statement.Handle, statement.Keyword, () => CheckAgain(statement));
            if ((code & 0xff) == SQLITE_BUSY && sqlite3_extended_errcode(_db) != SQLITE_BUSY_SNAPSHOT)
            {
                budget.Bytes = before;
                return null;
            }

            bool isReader = code == SQLITE_ROW && _authorizer.ReadsTable;
            bool? holds = isReader && (Snapshot.IsReading || Snapshot.IsReadingTemporary) ? Snapshot.IsReading : null;
            bool stops = run.Session.IsScalar && statement is { IsReadOnly: true, Pragma: null };
            for (; code == SQLITE_ROW; code = stops ? sqlite3_reset(statement.Handle) : sqlite3_step(statement.Handle))
                if (wantsRows && columns is not []) budget.AddRow(statement.Handle, isFirst: budget.Rows.Length == start);
            _counters.EndStatement(statement.ChangesRows);
            if ((Watch.End() is not null && statement.IsUndoable) || code is not (SQLITE_DONE or SQLITE_OK)) throw Error();
            if (statement.WasPreparedAgain) columns = statement.Columns(null);
            long? rowid = statement.ChangesRows ? sqlite3_last_insert_rowid(_db) : null;
            int changes = rowid is null ? 0 : sqlite3_changes(_db);
            return new(columns, new(start, budget.Rows.Length), changes, rowid, statement.IsReadOnly, holds);
        }
        catch (StatementException e)
        {
            e.IsUndone = e.PrimaryCode == SQLITE_CONSTRAINT && sqlite3_total_changes(_db) == changesBefore;
            budget.Bytes = before;
            budget.Rows.Truncate(start);
            throw;
        }
        finally
        {
            // Resetting an unfinished statement with RETURNING would commit it. Now the hook refuses that.
            _committer = null;
            Watch.End();
            sqlite3_reset(statement.Handle);
        }
    }

    /// <inheritdoc cref="SeenKeys.TryRaise"/>
    public bool TryRaiseKeys(SeenKeys keys, PipelineRun run)
    {
        StreamState counts = new();
        _counters.Save(counts);
        _committer = run;
        _authorizer.IsOwnSql = true;
        try
        {
            return keys.TryRaise(_queries, hasLock: Snapshot.IsWriting);
        }
        catch (ClusterSqliteException e)
        {
            throw new StatementException(e.SqliteExtendedErrorCode, sqlite3_errstr(e.SqliteExtendedErrorCode).utf8_to_string());
        }
        finally
        {
            _committer = null;
            _authorizer.IsOwnSql = false;
            _counters.Load(counts);
        }
    }

    /// <summary>The write has taken effect, so a failure must end its transaction.</summary>
    public void NoteKeys(SeenKeys keys, bool changesSchema) => ReadKeys(() => keys.Note(_queries, changesSchema));

    /// <inheritdoc cref="SeenKeys.Keep"/>
    public void KeepKeys(SeenKeys keys) => ReadKeys(() => keys.Keep(_queries));

    /// <summary>Preparing alone does not notice what other connections have changed.</summary>
    public void RefreshSchema()
    {
        _authorizer.IsOwnSql = true;
        sqlite3_exec(_db, "SELECT 1 FROM sqlite_master LIMIT 0");
        _authorizer.IsOwnSql = false;
    }

    /// <summary>Inside a transaction, the check of decimals cannot look whether the database has got rules.</summary>
    public void FollowSchema(string stamp)
    {
        // A read would begin a deferred transaction before it has the write lock.
        if (stamp != _schemaStamp && IsAutocommit && !Snapshot.IsHeld)
        {
            _kept.Clear();
            RefreshSchema();
            _schemaStamp = stamp;
        }

        _hasFollowedSchema = stamp == _schemaStamp;
    }

    /// <summary>The read transaction lasts at least until the result is disposed.</summary>
    public sqlite3_stmt BeginReading(string schema)
    {
        _authorizer.IsOwnSql = true;
        bool hasRow = sqlite3_prepare_v2(_db, $"PRAGMA {schema}.schema_version", out var handle) == SQLITE_OK
            && sqlite3_step(handle) == SQLITE_ROW;
        _authorizer.IsOwnSql = false;
        if (hasRow) return handle;
        using (handle) throw Error();
    }

    /// <summary>Of an upload.</summary>
    public void CheckContent(PipelineRun run)
    {
        Watch.Begin(run.Timeout, mayForce: false);
        CheckViews(0);
        if (Ask("PRAGMA quick_check(1)") is not "ok" and var damage)
            throw new StatementException(SQLITE_CORRUPT, $"the file is damaged: {damage}");
        string? inexact = null;
        RunOwn(db => inexact = TableCheck.RefusalOfAll(db));
        if (inexact is not null) throw new StatementException(SQLITE_AUTH, inexact);
    }

    /// <summary>False if the file is locked.</summary>
    public bool TryImport(SqlConnection source, bool replaces, PipelineRun run)
    {
        if (!replaces && Number("SELECT count(*) FROM sqlite_master") > 0)
            throw new StatementException(SQLITE_CONSTRAINT, "the database is not empty", "DATABASE_NOT_EMPTY");
        if (Number("PRAGMA page_size") is var size && size != source.Number("PRAGMA page_size"))
            throw new StatementException(SQLITE_MISMATCH, $"the file must have pages of {size} bytes");
        return run.MayCommit() && Upload.TryCopy(source._db, _db);
    }

    /// <summary>For a <see cref="RowRewrite"/>. The connection serves no other stream afterwards.</summary>
    public void SwitchOffTriggersAndForeignKeys()
    {
        IsRetired = true;
        _servesRewrite = true;
        RowRewrite.SwitchOffTriggersAndForeignKeys(_db);
    }

    /// <param name="capture">Null ends the reports. A connection has only one capture in its life.</param>
    public void ReportRowsTo(RowCapture? capture)
    {
        if (capture is null != _rows?.Capture is null) SetHook(capture, _rows?.Counts);
    }

    /// <summary>Counts the changed rows from now on. The connection serves no other stream afterwards.</summary>
    public RowCounts CountRows()
    {
        IsRetired = true;
        var counts = new RowCounts();
        SetHook(_rows?.Capture, counts);
        return counts;
    }

    /// <summary>Runs the node's own SQL, which the rules for clients do not concern.</summary>
    public void RunOwn(Action<sqlite3> run)
    {
        bool wasOwn = _authorizer.IsOwnSql;
        _authorizer.IsOwnSql = true;
        try
        {
            run(_db);
        }
        finally
        {
            _authorizer.IsOwnSql = wasOwn;
        }
    }

    /// <summary>Rolls back.</summary>
    public void Dispose()
    {
        if (_rows is not null && Snapshot.IsWriting) _rows.Capture?.Restart();
        Interlocked.Exchange(ref _rows, null)?.Dispose();
        Snapshot.Release();
        _kept.Clear();
        _queries.Dispose();
        _connection.Dispose();
        _functions?.Dispose();
    }

    private static StatementException LongChain() => new(
        SQLITE_TOOBIG, $"all views together, or a statement with over 100 CTEs, may have {SqlThreads.ChainBytesMax} bytes on this node");

    /// <summary>The schema may be another than that of its last verdict.</summary>
    private void CheckAgain(SqlStatement statement)
    {
        statement.PassedKinds = null;
        CheckDecimals(statement);
    }

    private SqlStatement Compile(SqlText text, string keyword, PipelineRun run)
    {
        Watch.Begin(run.Timeout, mayForce: true);
        int code = sqlite3_prepare_v2(_db, text.Rest, out var handle, out var tail);
        if (code == SQLITE_ERROR && _authorizer.Refusal is null && Watch.Cause is null)
        {
            // SQLite looks for a newer schema only after some errors. Each pooled connection would go on reporting the others.
            handle.Dispose();
            RefreshSchema();
            code = sqlite3_prepare_v2(_db, text.Rest, out handle, out tail);
        }

        try
        {
            if (Watch.End() is not null || code != SQLITE_OK) throw code == SQLITE_TOOBIG && text.MayChainTooFar ? LongChain() : Error();
            int length = text.Rest.Length - tail.Length;
            text.Advance(length);
            if (_authorizer.CreatesView) CheckViews(length);
            if (_authorizer.Pragma is (SqlRules.CaseSensitiveLike, not null)) _functions.LimitPatterns();
            if (run.Session.SwitchesKeys && _authorizer.Pragma is ("foreign_keys", { } value))
                sqlite3_db_config(_db, SQLITE_DBCONFIG_ENABLE_FKEY, IdlePragmas.Parse(value) > 0 ? 1 : 0, out _);
            if (_authorizer.Answer is [_, ..] answer)
            {
                handle.Dispose();
                if (sqlite3_prepare_v2(_db, answer, out handle) != SQLITE_OK) throw Error();
            }

            string? pragma = _authorizer.Pragma?.Name;
            bool isSetting = pragma is not null && (_authorizer.Answer is not null || SqlRules.Settings.ContainsKey(pragma));
            return new SqlStatement(handle, keyword)
            {
                Pragma = pragma, IsTemporary = _authorizer.IsTemporary == true, IsSetting = isSetting,
                IsTransient = _authorizer.CreatesTemporary || (isSetting && _authorizer.Pragma is (not "wal_checkpoint", not null)),
            };
        }
        catch
        {
            handle.Dispose();
            throw;
        }
    }

    private void SetHook(RowCapture? capture, RowCounts? counts)
    {
        _rows?.Dispose();
        _rows = capture is null && counts is null ? null : new(_db, capture, counts);

        // This makes SQLite compile a prepared statement again. Without the hook, it compiles a DELETE of all rows so that none is seen.
        sqlite3_set_authorizer(_db, (strdelegate_authorizer)_authorizer.Authorize, null);
    }

    private void ReadKeys(Action read)
    {
        try
        {
            RunOwn(_ => read());
        }
        catch (ClusterSqliteException e)
        {
            throw new StatementException(SQLITE_IOERR, $"the counters of keys cannot be read: {e.Message}");
        }
    }

    private void CheckViews(int addedBytes)
    {
        const string sum = "SELECT ifnull(sum(length(CAST(sql AS BLOB))), 0) FROM", views = "WHERE lower(type) = 'view'";
        long stored = Number($"{sum} sqlite_master {views}") + Number($"{sum} temp.sqlite_master {views}");
        if (stored + addedBytes > SqlThreads.ChainBytesMax) throw LongChain();
    }

    private long Setting(string name) => Number(name == SqlRules.CaseSensitiveLike ? "SELECT 'a' NOT LIKE 'A'" : $"PRAGMA {name}");

    private long Number(string sql) => long.Parse(Ask(sql)!, CultureInfo.InvariantCulture);

    public string? Ask(string sql)
    {
        _authorizer.IsOwnSql = true;
        try
        {
            return _connection.Execute(sql);
        }
        catch (SqliteException)
        {
            throw Error();
        }
        finally
        {
            _authorizer.IsOwnSql = false;
        }
    }

    private StatementException Error()
    {
        if (Watch.Cause is { } cause)
        {
            IsRetired = true;
            return cause;
        }

        int code = _authorizer.Refusal is null ? sqlite3_extended_errcode(_db) : SQLITE_AUTH;
        string message = _authorizer.Refusal ?? sqlite3_errmsg(_db).utf8_to_string();
        return code == SQLITE_NOMEM
            ? StatementException.NoMemory()
            : new(code, message.Length > MessageLengthMax ? string.Concat(message.EnumerateRunes().Take(MessageLengthMax)) : message);
    }
}
