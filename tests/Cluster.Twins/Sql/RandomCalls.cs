using System.Data;
using System.Data.Common;
using Cluster.Sqlite.Client;
using Cluster.Sqlite.Client.Tests;
using Dapper;
using Microsoft.Data.Sqlite;

namespace Cluster.Twins.Sql;

/// <summary>Makes the same random calls on a pooled file connection and on the cluster, or on that and on a Data Source.</summary>
internal sealed class RandomCalls(Run run)
{
    public const string LocalQueries = "local queries";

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
    private static readonly object?[] Values = [.. SideBySide.Values.Where(value => value is not (null or double.NaN or Version))];

    private readonly Random _random = new(run.Seed);
    private readonly Dictionary<DbConnection, DbTransaction> _transactions = [];

    /// <summary>Whether the cluster's last query used the replica file. Null after any other call.</summary>
    private bool? _wasLocal;

    public static Task RunAsync(Run run)
    {
        string keys = run.Seed % 3 == 0 ? $";Foreign Keys={run.Seed % 2 == 0}" : "", path = $"Data Source={run.PathOf("db")}";
        using SqliteConnection file = new(path + keys), otherFile = new($"{path};Pooling=false");
        using var cluster = new ClusterSqliteConnection($"{run.Servers.Sql("calls", run.Seed)}{keys};Pooling=false");
        using var otherCluster = new ClusterSqliteConnection($"{run.Servers.Sql("calls", run.Seed + 1)};Create=true;Pooling=false");
        otherCluster.Execute(Schema + "PRAGMA user_version = 0");
        file.Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF;" + Schema);
        new RandomCalls(run).Compare((file, cluster), (otherFile, otherCluster));
        return Task.CompletedTask;
    }

    public static Task RunLocalAsync(Run run)
    {
        string text = $"{run.Servers.Sql(run.Name, run.Seed)};Create=true;Pooling=false";
        using ClusterSqliteConnection cluster = new(text), otherCluster = new(text);
        using var client = run.LocalClient();
        using DbConnection local = client.GetDatabase("calls").CreateConnection(), other = client.GetDatabase("calls").CreateConnection();
        otherCluster.Execute(Schema);
        other.Execute(Schema);
        new RandomCalls(run).Compare((cluster, local), (otherCluster, other));
        return Task.CompletedTask;
    }

    private static string BytesOf(DbDataReader row, int i) => row[i] is string ? Convert.ToHexString(row.GetFieldValue<byte[]>(i)) : "";

    private string Execute(DbConnection db, string sql, SqliteParameter[] arguments)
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
            if (command is ClusterSqliteCommand ours && Queries.Contains(sql)) _wasLocal = ours.WasLocal;
            var seen = new List<string>();
            do
            {
                var columns = Enumerable.Range(0, reader.FieldCount);
                seen.AddRange(columns.Select(reader.GetName));
                while (reader.Read()) seen.AddRange(columns.Select(i => SideBySide.Outcome(() => reader[i]) + BytesOf(reader, i)));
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

    /// <param name="other">A second instance, which must see each commit and nothing else.</param>
    private void Compare((DbConnection Reference, DbConnection Subject) own, (DbConnection Reference, DbConnection Subject) other)
    {
        for (int number = 1; number <= CallsPerSeed; number++)
        {
            bool isOther = _random.OneIn(12), hasTransaction = _transactions.GetValueOrDefault(own.Reference)?.Connection is not null;
            var (name, call) = isOther ? Sql(Pick(Queries[..2])) : Next(own.Reference.State == ConnectionState.Open, hasTransaction);
            var (reference, subject) = isOther ? other : own;
            _wasLocal = null;
            string expected = SideBySide.Outcome(() => call(reference)), actual = SideBySide.Outcome(() => call(subject));
            string? tally = _wasLocal switch { true => LocalQueries, false => "remote queries", null => null };
            if (!run.Compare($"call {number}{(isOther ? " of the other instance" : "")}: {name}", expected, actual, tally: tally)) return;
        }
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

        static (string, Func<DbConnection, object?>) Step(string name, Action<DbConnection> act) => (name, db =>
        {
            act(db);
            return db.State;
        });
    }

    private (string, Func<DbConnection, object?>) Sql(string sql)
    {
        var (n, value, time) = (_random.Next(14), Pick(Values), _random.NextInt64(-1_000_000_000, 3_000_000_000));
        return ($"{sql} with {n}, {value}, {time}", db => Execute(db, sql, [new("n", n), new("v", value), new("time", time)]));
    }

    private T Pick<T>(T[] items) => items[_random.Next(items.Length)];
}
