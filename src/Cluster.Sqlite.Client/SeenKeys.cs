using System.Buffers.Binary;
using System.Collections.ObjectModel;
using System.Security.Cryptography;
using System.Text;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Keeps SQLite from generating a key again after a rollback, in the tables of one database that follow another server's rules
/// (docs/design/server-rules.md#generated-keys). Any thread.
/// Invariant: no key that a statement has returned is above both its table's committed counter and <see cref="Highest"/>.
/// </summary>
internal sealed class SeenKeys(IReadOnlyDictionary<long, long> highest)
{
    private const string TablesSql = "SELECT name, 0 FROM main.sqlite_master "
        + $"WHERE type = 'table' AND instr(sql, '{RuledTables.Mark}') AND instr(sql, 'AUTOINCREMENT')";

    private static readonly IReadOnlyDictionary<long, long> None = ReadOnlyDictionary<long, long>.Empty;

    private IReadOnlyDictionary<long, long> _highest = highest;
    private volatile Tables? _tables;

    /// <summary>The counters after the open transaction's last write, which may have lowered or removed some.</summary>
    private volatile IReadOnlyDictionary<long, long>? _uncommitted;

    /// <summary>The counters that writes in transactions have reached, by the id of each table. Those may have been rolled back.</summary>
    public IReadOnlyDictionary<long, long> Highest
    {
        get => Volatile.Read(ref _highest);
        set => Volatile.Write(ref _highest, value);
    }

    public bool AwaitsCommit => _uncommitted is not null;

    /// <summary>Whether a write that begins with this word can change a counter.</summary>
    public static bool Concerns(string verb) => verb is "INSERT" or "REPLACE" or "UPDATE" or "DELETE" or "WITH" || ChangesSchema(verb);

    public static bool ChangesSchema(string verb) => verb is "CREATE" or "ALTER" or "DROP";

    /// <summary>Call before a write. It raises the counters that a rollback has lowered. False if the file is locked.</summary>
    /// <param name="hasLock">False if the connection's transaction may still have to wait for the write lock.</param>
    /// <exception cref="ClusterSqliteException">SQLite has failed.</exception>
    public bool TryRaise(OwnQueries queries, bool hasLock)
    {
        var db = queries.Db;
        var seen = _uncommitted ?? Highest;
        if (seen.Count == 0) return true;
        bool commits = sqlite3_get_autocommit(db) != 0;

        // A transaction that has read cannot wait for the lock, so this takes it first. Other failures recur below.
        if (!commits && !hasLock)
        {
            int code = queries.Run("DELETE FROM main.sqlite_sequence WHERE 0") & 0xff;
            if (code == SQLITE_BUSY && sqlite3_extended_errcode(db) != SQLITE_BUSY_SNAPSHOT) return false;

            // The table is missing, so no table has a counter to raise.
            if (code == SQLITE_ERROR) return true;
        }

        try
        {
            var tables = TablesOf(queries);
            var counters = CountersOf(queries, tables);
            string sql = string.Concat(
                from table in tables
                where seen.GetValueOrDefault(table.Value) > counters.GetValueOrDefault(table.Value)
                select RaiseSql(table.Key.Replace("'", "''"), seen[table.Value]));
            if (sql != "" && sqlite3_exec(db, commits ? $"BEGIN IMMEDIATE; {sql} COMMIT" : sql) != SQLITE_OK) throw Error(db);
        }
        catch (ClusterSqliteException error)
        {
            if (commits && sqlite3_get_autocommit(db) == 0 && sqlite3_exec(db, "ROLLBACK") != SQLITE_OK) throw Error(db);
            if (error is { SqliteErrorCode: SQLITE_BUSY, SqliteExtendedErrorCode: not SQLITE_BUSY_SNAPSHOT }) return false;
            throw;
        }

        if (commits) Interlocked.CompareExchange(ref _highest, None, seen);
        return true;
    }

    /// <summary>Call after a write that has succeeded, before its rows leave. A write that lowers a counter is obeyed.</summary>
    /// <exception cref="ClusterSqliteException">SQLite has failed.</exception>
    public void Note(OwnQueries queries, bool changesSchema)
    {
        if (changesSchema) ForgetSchema();
        if (sqlite3_get_autocommit(queries.Db) != 0) return;
        var counters = CountersOf(queries, TablesOf(queries));
        _uncommitted = counters;
        Highest = MergedWith(counters);
    }

    /// <summary>Call after a commit. The counters that the transaction has lowered or removed begin anew.</summary>
    public void Commit()
    {
        if (_uncommitted is { } counters) Highest = counters;
        _uncommitted = null;
    }

    /// <summary>Call after a rollback to a savepoint, and before the first write of each transaction.</summary>
    public void Undo() => _uncommitted = null;

    /// <summary>Call before the content is replaced. The next write then raises the counters to what they are now.</summary>
    /// <exception cref="ClusterSqliteException">SQLite has failed.</exception>
    public void Keep(OwnQueries queries) => Highest = MergedWith(CountersOf(queries, TablesOf(queries)));

    /// <summary>After a rollback or an import, another schema can have the same version.</summary>
    public void ForgetSchema() => _tables = null;

    /// <summary>A table's first committed row adds its counter. This one gets the rowid that keeps last_insert_rowid() as it is.</summary>
    private static string RaiseSql(string table, long key) => FormattableString.Invariant($"""
        DELETE FROM main.sqlite_sequence WHERE name = '{table}' AND seq < {key};
        UPDATE main.sqlite_sequence SET rowid = (SELECT max(rowid) + 1 FROM main.sqlite_sequence) WHERE rowid = last_insert_rowid();
        INSERT INTO main.sqlite_sequence(rowid, name, seq) SELECT last_insert_rowid(), '{table}', {key}
        WHERE NOT EXISTS (SELECT 1 FROM main.sqlite_sequence WHERE name = '{table}');
        """);

    /// <summary>It is stored in a page log (docs/formats/page-log.md).</summary>
    private static long IdOf(string table) => BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(table)));

    private static IReadOnlyDictionary<long, long> CountersOf(OwnQueries queries, Dictionary<string, long> tables)
    {
        if (tables.Count == 0) return None;
        Dictionary<long, long> counters = [];
        foreach (var (name, key) in Query(queries, "SELECT name, seq FROM main.sqlite_sequence"))
            if (tables.TryGetValue(name, out long id)) counters.TryAdd(id, key);
        return counters;
    }

    private static List<(string Text, long Number)> Query(OwnQueries queries, string sql)
    {
        List<(string, long)> rows = [];
        int code = queries.Run(sql, row => rows.Add((sqlite3_column_text(row, 0).utf8_to_string() ?? "", sqlite3_column_int64(row, 1))));
        return code == SQLITE_DONE ? rows : throw Error(queries.Db);
    }

    private static ClusterSqliteException Error(sqlite3 db) =>
        ClusterSqliteException.OfStatement(sqlite3_extended_errcode(db), sqlite3_errmsg(db).utf8_to_string());

    private IReadOnlyDictionary<long, long> MergedWith(IReadOnlyDictionary<long, long> counters)
    {
        if (counters.Count == 0) return Highest;
        var merged = Highest.ToDictionary();
        foreach (var (table, key) in counters) merged[table] = Math.Max(merged.GetValueOrDefault(table), key);
        return merged;
    }

    private Dictionary<string, long> TablesOf(OwnQueries queries)
    {
        long version = 0;
        if (queries.Run("PRAGMA schema_version", row => version = sqlite3_column_int64(row, 0)) != SQLITE_DONE) throw Error(queries.Db);
        if (_tables is { } known && known.SchemaVersion == version) return known.Ids;
        var ids = Query(queries, TablesSql).ToDictionary(row => row.Text, row => IdOf(row.Text));
        _tables = new(version, ids);
        return ids;
    }

    private sealed record Tables(long SchemaVersion, Dictionary<string, long> Ids);
}
