using System.Data;
using System.Data.Common;
using Cluster.TestSupport;
using Microsoft.Data.Sqlite;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>Commands on a connection that has an open reader, while another connection commits.</summary>
[Collection(nameof(TestNode))]
public sealed class OpenReaderTests(TestNode node)
{
    private const string Schema = """
        DROP TABLE IF EXISTS t; DROP TABLE IF EXISTS items;
        CREATE TABLE t AS SELECT 1 AS v; CREATE TABLE items AS SELECT 1 AS id UNION SELECT 2 UNION SELECT 3
        """;

    private const string Items = "SELECT id FROM items", Value = "SELECT v FROM t", Increment = "UPDATE t SET v = v + 1";
    private const string Cause = "a reader of this connection is open";

    private static readonly string[] Readers =
    [
        Items, Items, Items, "VALUES(1), (2)", Items + " WHERE id > 3", "SELECT id FROM items, s LIMIT 1", "SELECT * FROM s LIMIT 1",
        "SELECT count(*) FROM s",
    ];

    private static readonly string[] Commands =
    [
        Value, Value, Value, Increment, Increment, "BEGIN", "BEGIN IMMEDIATE", "COMMIT", "COMMIT", "ROLLBACK", "INSERT INTO s VALUES(1)",
        "UPDATE t SET v = 0 WHERE v < 0", "PRAGMA recursive_triggers = 1", "SELECT v, 'a' LIKE printf('%.300c', '%') FROM t",
    ];

    private readonly string _database = node.NewDatabase();

    [Theory]
    [InlineData("")]
    [InlineData(";Local Reads=false")]
    public void A_loop_reads_and_updates_under_its_reader_while_nobody_else_commits(string setting)
    {
        using var db = TestNode.Open(_database + setting);
        db.Execute(Schema);
        for (int round = 0; round < 3; round++)
        {
            foreach (long id in db.Query<long>(Items, buffered: false))
                db.Execute($"UPDATE t SET v = {db.ExecuteScalar<long>(Value) + id}");
        }

        Assert.Equal((19, 1), db.QuerySingle<(int, int)>("SELECT v, changes() FROM t"));
    }

    [Fact]
    public void A_later_commit_of_another_is_neither_read_nor_overwritten_and_waits_for_no_reader()
    {
        using ClusterSqliteConnection db = TestNode.Open(_database), other = TestNode.Open(_database);
        db.Execute(Schema);
        using (db.ExecuteReader(Items))
        {
            other.Execute(Increment);
            AssertRefused(Value);
            AssertRefused(Increment);
        }

        // That query's snapshot is now held from its start.
        using (db.ExecuteReader(Items))
        {
            other.Execute(Increment);
            Assert.Equal(2, db.ExecuteScalar<int>(Value));
            AssertRefused(Increment);
        }

        Assert.Equal(4, db.ExecuteScalar<int>($"{Increment}; {Value}"));

        void AssertRefused(string sql)
        {
            var error = Assert.Throws<ClusterSqliteException>(() => db.Execute(sql));
            Assert.Equal((SQLITE_BUSY_SNAPSHOT, false, false), (error.SqliteExtendedErrorCode, error.IsTransient, error.IsOutcomeUnknown));
            Assert.Contains(Cause, error.Message);
        }
    }

    [Fact]
    public void A_reader_of_temporary_tables_keeps_the_snapshot_of_the_first_command_that_reads_the_database()
    {
        using ClusterSqliteConnection db = TestNode.Open(_database), other = TestNode.Open(_database);
        db.Execute(Schema + "; CREATE TEMP TABLE s AS SELECT 1");

        // In the second round the provider knows the query, and has it held from its start.
        foreach (int expected in (int[])[2, 4])
        {
            using var reader = db.ExecuteReader("SELECT * FROM s");
            Assert.Equal(1, db.ExecuteScalar<int>("SELECT count(*) FROM s"));
            other.Execute(Increment);
            Assert.Equal(expected, db.ExecuteScalar<int>(Value));
            other.Execute(Increment);
            Assert.Equal(expected, db.ExecuteScalar<int>(Value));
            Assert.Equal(SQLITE_BUSY_SNAPSHOT, Assert.Throws<ClusterSqliteException>(() => db.Execute(Increment)).SqliteExtendedErrorCode);
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData(";Local Reads=false")]
    [InlineData(";Strict Readers=false;Keep Sessions=false")]
    public void A_balance_that_is_computed_from_a_readers_row_overwrites_no_later_deposit(string setting)
    {
        using ClusterSqliteConnection db = TestNode.Open(_database + setting), other = TestNode.Open(_database + setting);
        db.Execute("CREATE TABLE accounts(id INTEGER PRIMARY KEY, balance); INSERT INTO accounts VALUES (1, 100), (2, 100)");
        using (var rows = db.ExecuteReader("SELECT balance FROM accounts ORDER BY id"))
        {
            Assert.True(rows.Read());
            other.Execute("UPDATE accounts SET balance = balance + 10 WHERE id = 1");
            string deposit = $"UPDATE accounts SET balance = {rows.GetInt64(0) + 1} WHERE id = 1";
            Assert.Equal(SQLITE_BUSY_SNAPSHOT, Assert.Throws<ClusterSqliteException>(() => db.Execute(deposit)).SqliteExtendedErrorCode);
        }

        Assert.Equal(110, other.ExecuteScalar<int>("SELECT balance FROM accounts WHERE id = 1"));
    }

    [Fact]
    public void A_forgotten_reader_ends_with_its_command_or_connection_and_its_schema_needs_no_snapshot()
    {
        using ClusterSqliteConnection db = TestNode.Open(_database), other = TestNode.Open(_database);
        db.Execute(Schema);
        using (var command = new ClusterSqliteCommand(Items, db))
        {
            var reader = command.ExecuteReader();
            other.Execute(Increment);
            Assert.Single(reader.GetSchemaTable()!.Rows);
        }

        db.Execute(Increment);
        _ = db.ExecuteReader(Value);
        other.Execute(Increment);
        db.Close();
        Assert.Equal(4, db.ExecuteScalar<int>(Value));
    }

    [Theory]
    [Trait("Tier", "2")]
    [InlineData(100, true)]
    [InlineData(200, false)]
    public void Random_calls_under_readers_give_the_outcomes_of_a_file_or_name_the_cause(int firstSeed, bool hasTemporary)
    {
        using var folder = new TemporaryFolder();
        foreach (int seed in Enumerable.Range(firstSeed, Loops.Of(15)))
            Compare(seed, Path.Combine(folder.Path, $"{seed}.db"), hasTemporary);
    }

    /// <summary>Without that provider's waiting for locks.</summary>
    private static string OnFile(SqliteConnection file, string sql) => sql.StartsWith("SELECT", StringComparison.Ordinal)
        ? $"{file.ExecuteScalar(sql)}"
        : sqlite3_exec(file.Handle, sql) == SQLITE_OK ? "" : $"error {sqlite3_extended_errcode(file.Handle)}";

    private void Compare(int seed, string path, bool hasTemporary)
    {
        using SqliteConnection file = new($"Data Source={path};Pooling=false"), fileRival = new(file.ConnectionString);
        using ClusterSqliteConnection db = TestNode.Open(_database + ";Pooling=false"), rival = TestNode.Open(_database);
        file.Open();
        file.Execute("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF");
        fileRival.Open();
        foreach (var one in (DbConnection[])[file, db]) one.Execute(Schema + (hasTemporary ? "; CREATE TEMP TABLE s AS SELECT 1" : ""));
        var (random, calls, open) = (new Random(seed), $"seed {seed}", new List<IDataReader[]>());
        bool wasOvertaken = false;
        for (int step = 0; step < 150; step++)
        {
            int choice = random.Next(20);
            wasOvertaken &= open.Count > 0;
            if (choice < 3 && OnFile(fileRival, "UPDATE t SET v = v + 100") == "")
            {
                rival.Execute("UPDATE t SET v = v + 100");
                (wasOvertaken, calls) = (true, calls + "\nanother commits");
            }
            else if (choice is >= 3 and < 8 && open.Count > 0)
            {
                var pair = open[random.Next(open.Count)];
                calls += $"\n{(choice < 5 ? "close" : "read")} {open.IndexOf(pair)}";
                if (choice < 5) Close(pair);
                else Assert.Equal(pair[0].Read(), pair[1].Read());
            }
            else if (choice is >= 8 and < 11 && open.Count < 2)
            {
                // The provider has not met a query with a new comment.
                Run(Readers[random.Next(Readers.Length)] + (random.Next(2) == 0 ? $" /* {seed} {step} */" : ""), opens: true);
            }
            else
            {
                Run(Commands[random.Next(Commands.Length)], opens: false);
            }
        }

        while (open.Count > 0) Close(open[0]);
        Run("ROLLBACK", opens: false);
        Run(Value, opens: false);

        void Close(IDataReader[] pair)
        {
            Array.ForEach(pair, reader => reader.Dispose());
            open.Remove(pair);
        }

        void Run(string sql, bool opens)
        {
            if (!hasTemporary && sql.Split(' ').Contains("s")) return;
            calls += $"\n{sql}";
            string actual = "";
            try
            {
                if (opens) open.Add([db.ExecuteReader(sql), file.ExecuteReader(sql)]);
                else if (db.ExecuteScalar(sql + ";") is { } value && sql.StartsWith("SELECT", StringComparison.Ordinal))
                    actual = $"{value}";
            }
            catch (ClusterSqliteException error)
            {
                if (wasOvertaken && error.Message.Contains(Cause, StringComparison.Ordinal)) return;
                actual = $"error {error.SqliteExtendedErrorCode}";
            }

            string expected = opens ? "" : OnFile(file, sql);
            Assert.True(expected == actual, $"the file gives '{expected}' and the cluster '{actual}' for the last of\n{calls}");
        }
    }
}
