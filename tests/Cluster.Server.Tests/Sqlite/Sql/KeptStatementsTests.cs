using Cluster.Shards.PageLogs;
using Cluster.Shards.Sources;
using Xunit;
using static Cluster.Server.Tests.Sqlite.Sql.Hrana;
using static Cluster.Server.Tests.Sqlite.Sql.ServedDatabase;

namespace Cluster.Server.Tests.Sqlite.Sql;

/// <summary>A statement that has run before does what it would do the first time.</summary>
public sealed class KeptStatementsTests : IAsyncLifetime
{
    private const string Insert = "INSERT INTO t VALUES(1)", Count = "SELECT count(*) FROM t";

    private ServedDatabase _database = null!;

    public async Task InitializeAsync()
    {
        _database = await StartAsync();
        Assert.Equal("", await RunAsync(
            "CREATE TABLE t(v)", """CREATE TABLE k(price DECIMAL_TEXT COLLATE DECIMAL, CONSTRAINT "Rules of PostgreSql" CHECK (1))""",
            "INSERT INTO k VALUES('1.50')", "CREATE VIEW w AS SELECT 2 AS n"));
    }

    public Task DisposeAsync() => _database.DisposeAsync().AsTask();

    [Fact]
    public async Task A_view_that_another_connection_has_changed_is_checked_again()
    {
        const string doubled = "SELECT n * 2 FROM w";
        Assert.Equal("4", await ReadAsync(doubled));
        Assert.Equal("", await RunAsync("DROP VIEW w", "CREATE VIEW w AS SELECT price AS n FROM k"));
        Assert.Equal("SQLITE_AUTH", await ReadAsync(doubled));
    }

    [Theory]
    [InlineData("DROP VIEW w", "CREATE VIEW w AS SELECT 3 AS n")]
    [InlineData("SELECT 1 WHERE 0", "CREATE TEMP VIEW w AS SELECT 3 AS n")]
    public async Task A_view_that_a_rollback_brings_back_is_checked_again(string drop, string create)
    {
        const string doubled = "SELECT n * 2 FROM w";
        Assert.Equal("", await RunAsync("DROP VIEW w", "CREATE VIEW w AS SELECT price AS n FROM k"));
        Assert.Equal("6 SQLITE_AUTH", await RunAsync("BEGIN", "SAVEPOINT s", drop, create, doubled, "ROLLBACK TO s", doubled));
    }

    [Fact]
    public async Task Other_kinds_of_arguments_are_checked_again()
    {
        const string sql = "SELECT @a * 2 FROM k";
        string plain = WithText(sql, "x"), exact = WithText(sql, "1.5", isDecimal: true);
        Assert.Equal("0 0 SQLITE_AUTH SQLITE_AUTH 0", await RunAsync(plain, Count, exact, exact, plain));
    }

    [Fact]
    public async Task No_argument_and_no_right_is_left_from_an_earlier_call()
    {
        const string sql = "INSERT INTO t VALUES(@a)";
        Assert.Equal("ARGS_INVALID", await RunAsync(WithText(sql, "x"), sql));
        Assert.Equal("", await RunAsync(Insert));
        Assert.Equal("SQLITE_READONLY 2", await RunAsync("BEGIN READONLY", Insert, Count));
        for (int i = 0; i < 2; i++) Assert.Equal("SQLITE_READONLY", await ReadAsync(Insert));
    }

    [Fact]
    public async Task Foreign_keys_are_deferred_only_in_the_transaction_that_asks_for_it()
    {
        const string delete = "DELETE FROM parent";
        Assert.Equal("", await RunAsync(
            "CREATE TABLE parent(id INTEGER PRIMARY KEY)", "INSERT INTO parent VALUES(1)",
            "CREATE TABLE child(id REFERENCES parent ON DELETE RESTRICT DEFERRABLE INITIALLY DEFERRED)", "INSERT INTO child VALUES(1)"));
        Assert.Equal(
            "0 SQLITE_CONSTRAINT 1",
            await RunAsync(
                "BEGIN", "PRAGMA defer_foreign_keys = ON", delete, "SELECT count(*) FROM parent", "ROLLBACK",
                "BEGIN", delete, "SELECT count(*) FROM parent"));
    }

    [Fact]
    public async Task More_statements_than_are_kept_and_those_of_one_text_run_in_turn()
    {
        string[] queries = [.. Enumerable.Range(0, 40).Select(i => $"SELECT {i}")];
        string expected = string.Join(' ', Enumerable.Range(0, 40));
        const string twice = $$"""{"type": "sequence", "sql": "{{Insert}}; {{Insert}}"}""";
        for (int i = 0; i < 2; i++) Assert.Equal(expected, await RunAsync([.. queries, twice, twice]));
        Assert.Equal("SQL_MANY_STATEMENTS 8", await RunAsync($"{Insert}; {Insert}", Count));
    }

    [Fact]
    public async Task A_new_slot_gets_the_rows_of_statements_from_before_it()
    {
        const string clear = "DELETE FROM rows", fill = "INSERT INTO rows VALUES(1), (2), (3)";
        Assert.Equal("", await RunAsync("CREATE TABLE rows(id INTEGER PRIMARY KEY)"));
        Assert.Equal("", await RunAsync(clear, fill));
        _database.Source = SlotSource.Parse("sqlite/app");
        await _database.Node.Database.StartListingAsync(TestDatabase.Patience);
        foreach (string sql in (string[])[clear, fill, clear, fill, clear])
        {
            Assert.Equal("", await RunAsync(sql));
            var lists = await _database.Keys.GetAsync([PageLogFormat.ChangesKey(_database.Node.Database.Log.Name)], local: false);
            Assert.Equal(3, CountChanges(lists[0]!));
        }
    }

    private static int CountChanges(byte[] list)
    {
        int count = 0;
        for (int at = 1; at < list.Length;) count += ChangeItem.Read(list, ref at).Code == ChangeCode.Change ? 1 : 0;
        return count;
    }

    private Task<string> RunAsync(params string[] requests) => _database.RunAsync(requests);

    /// <summary>A user who may only read has other connections.</summary>
    private async Task<string> ReadAsync(string sql) => (await _database.CallAsync(Body(null, sql, Close), mayWrite: false)).Summary();
}
