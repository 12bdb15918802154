using System.Data;
using System.Data.Common;
using System.Globalization;
using Microsoft.Data.Sqlite;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>Makes the same random calls on a pooled file connection and on the cluster. A program, because a zone is per process.</summary>
internal sealed class RandomCalls(int seed)
{
    private const int CallsPerSeed = 200;

    private const string Schema = """
        DROP TABLE IF EXISTS c; DROP TABLE IF EXISTS p; DROP TABLE IF EXISTS log; DROP VIEW IF EXISTS mine;
        CREATE TABLE p(id INTEGER PRIMARY KEY, v, at DEFAULT (datetime('2024-07-01', 'localtime')), CHECK(id < 12));
        CREATE TABLE c(p REFERENCES p ON DELETE CASCADE, v TEXT);
        CREATE TABLE log(p, n);
        CREATE TRIGGER g AFTER DELETE ON p BEGIN
          UPDATE log SET n = n + 1 WHERE p = old.id; INSERT INTO log SELECT old.id, 1 WHERE changes() = 0; END;
        CREATE VIEW mine AS SELECT last_insert_rowid(), changes();
        """;

    private static readonly string[] Writes =
    [
        "INSERT INTO p(id, v) VALUES(@n, @v)", "REPLACE INTO p(id, v) VALUES(@n, @v) RETURNING *", "INSERT INTO c VALUES(@n, @v)",
        "INSERT OR ROLLBACK INTO p(id) VALUES(@n)", "INSERT OR FAIL INTO p(id) VALUES(@n), (@n + 1)", "DELETE FROM p WHERE id = @n",
        "UPDATE p SET v = v || x'ffd8' WHERE id = @n", "DELETE FROM c WHERE v LIKE '%AB%'", "INSERT INTO s VALUES(@v)",
        "UPDATE p SET at = datetime(@time, 'unixepoch', 'localtime') WHERE id > @n", "INSERT INTO c VALUES(last_insert_rowid(), changes())",
    ];

    private static readonly string[] Queries =
    [
        "SELECT * FROM p", "SELECT * FROM c; SELECT * FROM log", "SELECT * FROM s", "SELECT name FROM temp.sqlite_master",
        "SELECT * FROM mine", "SELECT last_insert_rowid(), changes(), total_changes()", "SELECT @v, typeof(@v), 'a' LIKE 'A'",
        "SELECT datetime(@time, 'unixepoch', 'localtime'), datetime(datetime(@time, 'unixepoch'), 'utc')",
        "SELECT unixepoch('now', 'localtime') - unixepoch('now'), datetime(1710053999 + @n % 2, 'unixepoch', 'localtime')",
        "SELECT instr(v, @v), replace(v, @v, 'é'), rtrim(v, @v), unhex(v, @v) FROM p",
        "SELECT printf('%.400c', 'a') LIKE printf('%.300c%%', 'A'), 'a' GLOB printf('%.300c', '*')",
    ];

    private static readonly string[] Others =
    [
        "CREATE TEMP TABLE s(v)", "DROP TABLE s", "DROP TABLE s", "BEGIN", "COMMIT", "COMMIT", "ROLLBACK", "SAVEPOINT a", "RELEASE a",
        "ROLLBACK TO a", "PRAGMA query_only = 0", "PRAGMA journal_mode = WAL", "PRAGMA locking_mode = NORMAL",
    ];

    private static readonly string[] Pragmas =
    [
        "foreign_keys", "main.Foreign_Keys", "recursive_triggers", "case_sensitive_like", "reverse_unordered_selects", "query_only",
        "ignore_check_constraints", "secure_delete", "user_version", "busy_timeout", "cache_size", "journal_size_limit", "trusted_schema",
    ];

    /// <summary>Those that can be bound. Of a wrong statement with a wrong parameter, each provider reports another error.</summary>
    private static readonly object?[] Values = [.. SideBySideTests.Values.Where(value => value is not (null or double.NaN or Version))];

    private static readonly Dictionary<bool, int> QueriesByPlace = new() { [true] = 0, [false] = 0 };

    private readonly Random _random = new(seed);
    private readonly Dictionary<DbConnection, DbTransaction> _transactions = [];

    /// <param name="args">The connection string, a folder, the first seed and the number of seeds.</param>
    public static int Compare(string[] args)
    {
        int first = int.Parse(args[2], CultureInfo.InvariantCulture), count = int.Parse(args[3], CultureInfo.InvariantCulture);
        foreach (int seed in Enumerable.Range(first, count))
        {
            string keys = seed % 3 == 0 ? $";Foreign Keys={seed % 2 == 0}" : "";
            using var file = new SqliteConnection($"Data Source={Path.Combine(args[1], $"{seed}.db")}{keys}");
            using var cluster = new ClusterSqliteConnection($"{args[0]}{keys};Pooling=false");
            using (var other = TestNode.Open(args[0])) other.Execute(Schema + "PRAGMA user_version = 0");
            file.Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF;" + Schema);
            if (new RandomCalls(seed).FindDifference(file, cluster) is not { } calls) continue;
            Console.WriteLine($"seed {seed} differs:\n{calls}");
            return 1;
        }

        Console.WriteLine($"{count * CallsPerSeed} calls agree; queries: {QueriesByPlace[true]} local, {QueriesByPlace[false]} remote");
        return 0;
    }

    private static string Run(DbConnection db, string sql, SqliteParameter[] arguments)
    {
        // As Dapper and EF Core do.
        bool wasClosed = db.State == ConnectionState.Closed;
        db.Open();
        try
        {
            using var command = db.CreateCommand();
            command.CommandText = sql;
            command.Parameters.AddRange(arguments);
            using var reader = command.ExecuteReader();
            if (command is ClusterSqliteCommand ours && Queries.Contains(sql)) QueriesByPlace[ours.WasLocal]++;
            var seen = new List<string>();
            do
            {
                var columns = Enumerable.Range(0, reader.FieldCount);
                seen.AddRange(columns.Select(reader.GetName));
                while (reader.Read()) seen.AddRange(columns.Select(i => SideBySideTests.Outcome(() => reader[i]) + BytesOf(reader, i)));
            }
            while (reader.NextResult());

            // For any other statement the file repeats the count of an earlier one.
            return string.Join('|', seen) + (Writes.Contains(sql) ? $" {reader.RecordsAffected}" : "");
        }
        finally
        {
            if (wasClosed) db.Close();
        }
    }

    private static string BytesOf(DbDataReader row, int i) => row[i] is string ? Convert.ToHexString(row.GetFieldValue<byte[]>(i)) : "";

    private string? FindDifference(DbConnection file, DbConnection cluster)
    {
        var calls = new List<string>();
        while (calls.Count < CallsPerSeed)
        {
            var (name, call) = Next(file.State == ConnectionState.Open, _transactions.GetValueOrDefault(file)?.Connection is not null);
            string expected = SideBySideTests.Outcome(() => call(file)), actual = SideBySideTests.Outcome(() => call(cluster));
            calls.Add($"{name} -> {expected}");
            if (expected != actual) return $"the cluster gives {actual} for the first of\n{string.Join('\n', Enumerable.Reverse(calls))}";
        }

        return null;
    }

    private (string Name, Func<DbConnection, object?> Call) Next(bool isOpen, bool hasTransaction)
    {
        var level = Pick([IsolationLevel.Unspecified, IsolationLevel.ReadUncommitted]);
        return _random.Next(100) switch
        {
            < 8 => isOpen ? Step("Close", db => db.Close()) : Step("Open", db => db.Open()),
            < 12 => Step($"Begin {level}", db => _transactions[db] = db.BeginTransaction(level)),
            < 24 when hasTransaction => Pick(
            [
                Step("Commit", db => _transactions[db].Commit()), Step("Rollback", db => _transactions[db].Rollback()),
                Step("Save", db => _transactions[db].Save("a")), Step("Rollback a", db => _transactions[db].Rollback("a")),
                Step("Release", db => _transactions[db].Release("a")),
            ]),
            < 24 => Sql(Pick(Others)),
            < 36 => Sql($"PRAGMA {Pick(Pragmas)}{Pick(["", "", " = 0", " = 0", " = 1", "('1')"])}"),
            < 64 => Sql(Pick(Writes)),
            _ => Sql(Pick(Queries)),
        };

        static (string, Func<DbConnection, object?>) Step(string name, Action<DbConnection> act) =>
            (name, db => Record.Exception(() => act(db)) is { } error ? throw error : db.State);
    }

    private (string, Func<DbConnection, object?>) Sql(string sql)
    {
        var (n, value, time) = (_random.Next(14), Pick(Values), _random.NextInt64(-1_000_000_000, 3_000_000_000));
        return ($"{sql} with {n}, {value}, {time}", db => Run(db, sql, [new("n", n), new("v", value), new("time", time)]));
    }

    private T Pick<T>(T[] items) => items[_random.Next(items.Length)];
}
