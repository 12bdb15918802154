using System.Data;
using System.Data.Common;

namespace Cluster.Sqlite.Client.Tests;

[Collection(nameof(TestNode))]
public sealed class SessionTests(TestNode node)
{
    private readonly string _database = node.NewDatabase();

    [Fact]
    public void A_connection_keeps_its_state_while_it_is_closed_and_another_has_none_of_it()
    {
        using var db = new ClusterSqliteConnection(_database + ";Create=true");
        string[] calls =
        [
            "PRAGMA foreign_keys = OFF", "CREATE TEMP TABLE s(v)", "INSERT INTO s VALUES(1), (2)", "BEGIN;", "DELETE FROM s", "ROLLBACK;",
        ];
        foreach (string sql in calls) db.Execute(sql);
        const string query = "SELECT foreign_keys, last_insert_rowid(), total_changes() FROM pragma_foreign_keys";
        Assert.Equal(((0, 2, 4), 2), (db.QuerySingle<(int, int, int)>(query), db.ExecuteScalar<int>("SELECT count(*) FROM s")));
        using var other = TestNode.Open(_database);
        Assert.Equal((1, 0, 0), other.QuerySingle<(int, int, int)>(query));
    }

    [Fact]
    public void The_check_of_a_decimal_parameter_does_not_reset_the_count_of_changes()
    {
        using var db = TestNode.Open(_database + ";Create=true");
        db.Execute("CREATE TABLE t(v)");
        using var transaction = db.BeginTransaction();
        db.Execute("INSERT INTO t VALUES(1), (2)", transaction: transaction);
        db.ExecuteScalar<string>("SELECT @price", new { price = 1.5m }, transaction);
        Assert.Equal(2, db.ExecuteScalar<int>("SELECT changes()", transaction: transaction));
    }

    [Theory]
    [InlineData("", 1, 1)]
    [InlineData(";Pooling=false", 1, 0)]
    [InlineData(";Foreign Keys=false", 0, 1)]
    public void The_pool_hands_on_pragmas_but_no_transaction_temporary_table_or_lack_of_checks(string setting, int keys, int recurses)
    {
        const string pragmas = "PRAGMA foreign_keys = 0; PRAGMA ignore_check_constraints = 1; PRAGMA recursive_triggers = 1";
        const string query = "SELECT * FROM pragma_foreign_keys, pragma_ignore_check_constraints, pragma_recursive_triggers";
        foreach (string rest in (string[])["", "; CREATE TEMP TABLE s(v); BEGIN"])
        {
            using (var first = TestNode.Open(_database + setting)) first.Execute(pragmas + rest);
            using var next = TestNode.Open(_database + setting);
            Assert.Equal((keys, 0, recurses), next.QuerySingle<(int, int, int)>($"CREATE TEMP TABLE s(v); BEGIN; {query}"));
        }
    }

    [Fact]
    public async Task A_write_that_commits_after_its_connection_was_closed_or_its_call_was_cancelled_reports_success()
    {
        using var db = TestNode.Open(_database);
        db.Execute("CREATE TABLE t(v)");
        db.Close();
        int[] counts = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => db.ExecuteAsync("INSERT INTO t VALUES(1)")));
        Assert.Equal([1, 1, 1, 1, 1], counts);
        Assert.Equal(1, await InsertAndDispose());

        await using var reader = await db.ExecuteReaderAsync("INSERT INTO t VALUES(3) RETURNING (SELECT sum(v) FROM t WHERE v < 3)");
        Assert.True(await reader.ReadAsync(new CancellationToken(canceled: true)));
        Assert.Equal(7, reader.GetInt32(0));

        Task<int> InsertAndDispose()
        {
            using var other = TestNode.Open(_database);
            return other.ExecuteAsync("INSERT INTO t VALUES(2)");
        }
    }

    [Fact]
    public void A_reader_blocks_no_writer_and_a_writer_gives_others_the_error_of_a_locked_file()
    {
        using ClusterSqliteConnection reader = TestNode.Open(_database), writer = TestNode.Open(_database);
        writer.Execute("CREATE TABLE t AS SELECT 1 AS v");
        using (reader.BeginTransaction(IsolationLevel.ReadUncommitted))
        using (reader.ExecuteReader("CREATE TEMP TABLE s AS SELECT * FROM t; SELECT * FROM s"))
            writer.Execute("BEGIN; UPDATE t SET v = 2");
        var error = Assert.Throws<ClusterSqliteException>(() => reader.Execute("DELETE FROM t", commandTimeout: 1));
        Assert.Equal(("SQLite Error 5: 'database is locked'.", false), (error.Message, error.IsOutcomeUnknown));
    }

    [Fact]
    [Trait("Tier", "2")]
    public void A_blob_of_64_MiB_and_a_result_beyond_memory_come_back_whole()
    {
        using var db = TestNode.Open(_database + ";Local Reads=false");
        byte[] blob = new byte[64 << 20];
        new Random(1).NextBytes(blob);
        db.Execute("CREATE TABLE t(v); INSERT INTO t VALUES(@blob)", new { blob });
        Assert.True(blob.AsSpan().SequenceEqual(db.ExecuteScalar<byte[]>("SELECT v FROM t")));
        const string rows = "WITH n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT 50000) SELECT i, printf('%1000d', i) FROM n";
        Assert.Equal(Enumerable.Range(0, 50_000).Select(i => (i, $"{i,1000}")), db.Query<(int, string)>(rows, buffered: false));
    }

    [Fact]
    public void An_embedded_node_leaves_the_heap_limits_of_its_process_alone()
    {
        using DbConnection db = TestNode.Open(_database);
        db.Execute("CREATE TABLE t(v); PRAGMA soft_heap_limit = 1000000");
        Assert.Equal((0, 0), (SQLitePCL.raw.sqlite3_hard_heap_limit64(-1), SQLitePCL.raw.sqlite3_soft_heap_limit64(-1)));
    }
}
