using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Client;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Node.SqliteCluster;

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

    private static readonly string[] ResetSql =
        [$"REPLACE INTO temp.{SqlRules.OwnTable}(rowid) VALUES(0)", $"DELETE FROM temp.{SqlRules.OwnTable} WHERE 0"];

    private readonly SqliteConnection _connection;
    private readonly sqlite3 _db;
    private readonly List<sqlite3_stmt> _resets = [];
    private Func<bool>? _mustStop;
    private Func<bool>? _mayCommit;
    private string? _refusal;
    private string? _pragma;
    private bool _isOwnSql;
    private bool _isVacuum;
    private bool _hasState;
    private bool _hasWritten;

    public SqlConnection(string path, bool mayWrite, SqlLimits limits)
    {
        _connection = SqliteConnection.OpenWal(path, TimeSpan.FromSeconds(1));
        _db = _connection.Handle;
        try
        {
            sqlite3_hard_heap_limit64(MemoryBudget.Scale(limits.MemoryBytes));

            // From here on caches reuse their pages, which leaves the other half to statements and to replication.
            sqlite3_soft_heap_limit64(MemoryBudget.Scale(limits.MemoryBytes) / 2);

            // The quorum gives durability, and the writer makes the checkpoints.
            foreach (string pragma in (string[])["synchronous=OFF", "wal_autocheckpoint=0", "foreign_keys=ON"])
                _connection.Execute("PRAGMA " + pragma);
            _connection.Execute(mayWrite ? $"CREATE TEMP TABLE {SqlRules.OwnTable}(v)" : "PRAGMA query_only=ON");
            foreach (string sql in mayWrite ? ResetSql : [])
                _resets.Add(sqlite3_prepare_v2(_db, sql, out var reset) == SQLITE_OK ? reset : throw new IOException(Error().Message));
            _connection.SetBusyTimeout(TimeSpan.Zero);
            if (sqlite3_db_config(_db, SQLITE_DBCONFIG_DEFENSIVE, 1, out _) != SQLITE_OK)
                throw new IOException("this SQLite library has no defensive mode");
            sqlite3_limit(_db, SQLITE_LIMIT_LENGTH, limits.ReplyBytes);
            sqlite3_limit(_db, ParserDepthLimit, ParserDepthMax);
            EntityFunctions.Register(_db);
            sqlite3_set_authorizer(_db, (strdelegate_authorizer)Authorize, null);
            sqlite3_progress_handler(_db, StepsPerCheck, _ => _mustStop?.Invoke() == true ? 1 : 0, null);
            sqlite3_commit_hook(_db, _ => OnCommit() ? 0 : 1, null);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public bool IsAutocommit => sqlite3_get_autocommit(_db) != 0;

    /// <summary>Takes the next statement from the text.</summary>
    public SqlStatement Prepare(SqlText text, Func<bool> mustStop)
    {
        (_refusal, _pragma, _mustStop) = (null, null, mustStop);
        int code = sqlite3_prepare_v2(_db, text.Rest, out var handle, out var tail);
        if (code == SQLITE_ERROR && _refusal is null)
        {
            // SQLite looks for a newer schema only after some errors. Each pooled connection would go on reporting the others.
            handle.Dispose();
            RefreshSchema();
            code = sqlite3_prepare_v2(_db, text.Rest, out handle, out tail);
        }

        _mustStop = null;
        if (code != SQLITE_OK)
        {
            using (handle) throw Error();
        }

        string keyword = text.Keyword;
        text.Advance(text.Rest.Length - tail.Length);
        return new SqlStatement(handle, keyword) { Pragma = keyword == "PRAGMA" ? _pragma?.ToLowerInvariant() : null };
    }

    /// <summary>Null if the file is locked, and the statement can be run again.</summary>
    /// <param name="mayCommit">Is asked before any commit reaches the file.</param>
    public StatementResult? TryRun(SqlStatement statement, bool wantsRows, ResultBudget budget, Func<bool> mustStop, Func<bool> mayCommit)
    {
        (_refusal, _mustStop, _mayCommit, _isVacuum) = (null, mustStop, mayCommit, statement.Keyword == "VACUUM");
        _hasWritten |= statement.Writes;
        if (_isVacuum) mayCommit(); // It commits without the hook.
        long before = budget.Bytes;
        try
        {
            // Counted first, because the statement may commit in its first step. That step may also find another schema.
            var (columns, rows) = (statement.Columns(budget), new List<byte[]>());
            int code = sqlite3_step(statement.Handle);
            if ((code & 0xff) == SQLITE_BUSY && sqlite3_extended_errcode(_db) != SQLITE_BUSY_SNAPSHOT)
            {
                budget.Bytes = before;
                return null;
            }

            for (; code == SQLITE_ROW; code = sqlite3_step(statement.Handle))
                if (wantsRows) rows.Add(statement.ReadRow(budget));
            if (code != SQLITE_DONE) throw Error();
            if (statement.WasPreparedAgain) columns = statement.Columns(null);
            bool changesRows = statement is { Writes: true, Keyword: "INSERT" or "REPLACE" or "UPDATE" or "DELETE" or "WITH" };
            long? rowid = changesRows ? sqlite3_last_insert_rowid(_db) : null;
            return new(columns, rows, changesRows ? sqlite3_changes(_db) : 0, rowid, statement.IsReadOnly);
        }
        catch (StatementException)
        {
            budget.Bytes = before;
            throw;
        }
        finally
        {
            // Resetting an unfinished statement with RETURNING would commit it. Now the hook refuses that.
            (_mustStop, _mayCommit, _isVacuum) = (null, null, false);
            sqlite3_reset(statement.Handle);
        }
    }

    /// <summary>Preparing alone does not notice what other connections have changed.</summary>
    public void RefreshSchema() => sqlite3_exec(_db, "SELECT 1 FROM sqlite_master LIMIT 0");

    /// <summary>Clears last_insert_rowid() and changes(). False if it cannot serve another stream.</summary>
    public bool TryReset()
    {
        if (_hasState || !IsAutocommit) return false;
        if (!_hasWritten) return true;
        (_isOwnSql, _hasWritten) = (true, false);
        bool isReset = _resets.TrueForAll(reset => sqlite3_step(reset) == SQLITE_DONE && sqlite3_reset(reset) == SQLITE_OK);
        _isOwnSql = false;
        return isReset;
    }

    /// <summary>Rolls back.</summary>
    public void Dispose()
    {
        _resets.ForEach(reset => reset.Dispose());
        _connection.Dispose();
    }

    private bool OnCommit()
    {
        _mustStop = null; // SQLite asks once more after the commit, and would report an interruption.
        return _isOwnSql || _mayCommit?.Invoke() == true;
    }

    private int Authorize(object state, int action, string? first, string? second, string? database, string? trigger)
    {
        if (_isOwnSql) return SQLITE_OK;
        if (action == SQLITE_PRAGMA) _pragma ??= first;
        _hasState |= SqlRules.LeavesState(action, first, second, database);
        if (SqlRules.Refusal(action, first, second, _isVacuum) is not { } refusal) return SQLITE_OK;
        _refusal = refusal;
        return SQLITE_DENY;
    }

    private StatementException Error()
    {
        int code = _refusal is null ? sqlite3_extended_errcode(_db) : SQLITE_AUTH;
        string message = _refusal ?? sqlite3_errmsg(_db).utf8_to_string();
        return code switch
        {
            SQLITE_INTERRUPT => new(code, "the time of cluster.sqlite.limits.statement or .transaction is over", "STATEMENT_TIMEOUT"),
            SQLITE_NOMEM => new(code, "SQLite has used up cluster.sqlite.limits.memory-bytes"),
            _ => new(code, message.Length > MessageLengthMax ? string.Concat(message.EnumerateRunes().Take(MessageLengthMax)) : message),
        };
    }
}
