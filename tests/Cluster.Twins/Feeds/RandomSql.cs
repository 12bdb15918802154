namespace Cluster.Twins.Feeds;

/// <summary>Statements on a few tables that all have the columns id, a and b. Many fail, which is a part of the test.</summary>
internal sealed class RandomSql(Random random)
{
    public static readonly string[] Tables = ["t0", "t1", "t2", "t3"];

    private static readonly string[] Values =
    [
        "NULL", "1", "2", "3", "2.0", "0.1", "-1e999", "9223372036854775807", "-9223372036854775808", "''", "'a'", "'A'", "'7'",
        "'é\"\\' || char(10, 0, 128512)", "CAST(x'c328ff' AS TEXT)", "x''", "x'00ff'", "zeroblob(5000)",
    ];

    private static readonly string[] Shapes =
    [
        "(id INTEGER PRIMARY KEY, a, b)",
        "(id INTEGER PRIMARY KEY AUTOINCREMENT, a REAL, b TEXT UNIQUE)",
        "(a, v AS (id || 'v'), id NOT NULL PRIMARY KEY, s AS (length(a)) STORED, b REAL)",
        "(a REAL, v AS (typeof(a)), b, id, s AS (typeof(b)) STORED, PRIMARY KEY (id DESC)) WITHOUT ROWID",
        "(b, a COLLATE NOCASE, id INT, PRIMARY KEY (id, a)) WITHOUT ROWID",
        "(id INTEGER PRIMARY KEY, a UNIQUE ON CONFLICT REPLACE, b CHECK (b IS NOT 3))",
        "(id INTEGER PRIMARY KEY REFERENCES t0 (id) ON DELETE CASCADE ON UPDATE CASCADE, a NUMERIC, b)",
        "(id INTEGER PRIMARY KEY, a REFERENCES t0 (id) ON DELETE SET NULL DEFERRABLE INITIALLY DEFERRED, b)",
        "(id INT PRIMARY KEY, a ANY, b TEXT) STRICT",
    ];

    private int _names;

    private string Table => random.Pick(Tables);

    private string Value => random.Pick(Values);

    private string Id => random.OneIn(25) ? "'x'" : $"{random.Next(8)}";

    private string Conflict => random.Pick("", "", "OR REPLACE", "OR REPLACE", "OR IGNORE", "OR FAIL", "OR ROLLBACK");

    private string Condition => random.Pick("", $"WHERE id = {Id}", $"WHERE id > {Id}", "WHERE id % 2 = 0");

    private string Savepoint => random.Pick("s", "S", "other");

    public IEnumerable<string> Schema => Tables.Select(Create).Append("CREATE TABLE _cluster_cursors (name, cursor)");

    /// <summary>One statement, or the steps of a migration.</summary>
    public string[] Next() => random.Next(40) switch
    {
        < 11 => [$"INSERT {Conflict} INTO {Table} (id, a, b) VALUES {Rows(random.Next(1, 4))}"],
        < 16 => [$"UPDATE {Conflict} {Table} SET {random.Pick($"a = {Value}", $"b = {Value}", "id = id + 1", "a = b")} {Condition}"],
        < 18 => [$"DELETE FROM {Table} {Condition} {random.Pick("", "", "RETURNING id")}"],
        18 => [$"INSERT INTO {Table} (id, a, b) VALUES {Rows(1)} ON CONFLICT DO UPDATE SET b = excluded.a"],
        19 => [$"INSERT {Conflict} INTO {Table} {random.Pick("SELECT *", "(id, a, b) SELECT id + 1, b, a")} FROM {Table}"],
        20 => [$"UPDATE {Table} SET a = iif(id > 3, abs(-9223372036854775807 - (id > 3)), {Value})"],
        < 24 => [random.Pick("BEGIN", "BEGIN IMMEDIATE")],
        < 27 => [random.Pick("COMMIT", "COMMIT", "COMMIT", "ROLLBACK")],
        < 30 => [$"SAVEPOINT {Savepoint}"],
        < 33 => [$"{random.Pick("ROLLBACK TO", "ROLLBACK TO", "RELEASE")} {Savepoint}"],
        33 => [random.Pick("VACUUM", "ANALYZE", "PRAGMA user_version = 7", "INSERT INTO _cluster_cursors VALUES (1, 2)")],
        _ => Migration(Table, $"n{_names++}"),
    };

    private string Rows(int count) => string.Join(", ", Enumerable.Range(0, count).Select(_ => $"({Id}, {Value}, {Value})"));

    private string Create(string table) => $"CREATE TABLE IF NOT EXISTS {table} {random.Pick(Shapes)}";

    private string[] Migration(string table, string name) => random.Next(12) switch
    {
        < 2 => [$"ALTER TABLE {table} ADD {random.Pick("c", "d")} {random.Pick("DEFAULT 5", "REAL DEFAULT 1", "DEFAULT x'01'", "")}"],
        2 => [$"ALTER TABLE {table} {random.Pick("DROP COLUMN c", "RENAME COLUMN c TO d", "DROP COLUMN d", "ADD COLUMN c AS (id + 1)")}"],
        3 => [$"DROP TABLE IF EXISTS {table}", Create(table)],
        4 => [random.Pick($"CREATE UNIQUE INDEX i{table} ON {table} (a)", $"DROP INDEX IF EXISTS i{table}")],
        5 => [random.Pick($"CREATE VIEW w AS SELECT id FROM {table}", "DROP VIEW IF EXISTS w", "DROP VIEW IF EXISTS w")],
        < 9 =>
        [
            $"DROP TRIGGER IF EXISTS g{table}",
            $"CREATE TRIGGER g{table} {random.Pick("BEFORE", "AFTER")} {random.Pick("INSERT", "UPDATE", "DELETE")} ON {table} BEGIN "
                + $"UPDATE {Table} SET b = {Value} WHERE id < 3; "
                + $"SELECT RAISE({random.Pick("FAIL", "ABORT")}, 'no') "
                + $"WHERE {random.Pick("0", "0", $"(SELECT count(*) % 2 FROM {table})")}; END",
        ],
        9 => ["CREATE TEMP TABLE IF NOT EXISTS scratch (x)", "INSERT INTO scratch VALUES (1)"],
        10 => [$"ALTER TABLE {table} RENAME TO {name}", $"ALTER TABLE {name} RENAME TO {table}"],

        // As EF Core rebuilds a table.
        _ =>
        [
            Create(name), $"INSERT OR IGNORE INTO {name} (id, a, b) SELECT id, a, b FROM {table}", "PRAGMA foreign_keys = 0",
            $"DROP TABLE {table}", $"ALTER TABLE {name} RENAME TO {table}", "PRAGMA foreign_keys = 1",
            $"DROP TABLE IF EXISTS {name}", Create(table),
        ],
    };
}
