using System.Text.Json;
using Cluster.Server.Sqlite.Sql;
using Xunit;
using static Cluster.Server.Tests.Sqlite.Sql.Hrana;

namespace Cluster.Server.Tests.Sqlite.Sql;

/// <summary>Deleting from t cascades into c, where a trigger writes to the log.</summary>
public sealed class CheckedChangeTests(SqlRouteTests.Server node) : IClassFixture<SqlRouteTests.Server>, IAsyncLifetime
{
    private readonly string _name = Guid.NewGuid().ToString("N");

    public async Task InitializeAsync()
    {
        (await node.Http.PutAsync(_name, null)).EnsureSuccessStatusCode();
        var filled = await SendAsync(
            "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE)", "CREATE TABLE log(id PRIMARY KEY) WITHOUT ROWID",
            "CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES t(id) ON DELETE CASCADE ON UPDATE SET NULL)",
            "CREATE TRIGGER noted AFTER DELETE ON c BEGIN INSERT INTO log VALUES(old.id); END",
            "INSERT INTO t VALUES(1, 'a'), (2, 'b')", "INSERT INTO c VALUES(1, 1), (2, 1), (3, 2)", "INSERT INTO log VALUES(8), (9)");
        Assert.Equal("", filled.Summary());
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory]
    [InlineData("DELETE FROM t WHERE id = 1", "c +0 ~0 -2, log +2 ~0 -0, t +0 ~0 -1")]
    [InlineData("DELETE FROM log", "log +0 ~0 -2")]
    [InlineData("UPDATE t SET id = 5 WHERE id = 2 RETURNING v", "c +0 ~1 -0, t +0 ~1 -0")]
    [InlineData("REPLACE INTO t VALUES(3, 'b')", "c +0 ~0 -1, log +1 ~0 -0, t +1 ~0 -1")]
    [InlineData("DROP TABLE t", "drop table t 2, c +0 ~0 -3, log +3 ~0 -0")]
    [InlineData("drop table C", "drop table c 3, drop trigger noted")]
    [InlineData("ALTER TABLE c ADD COLUMN note", "alter table c 3")]
    [InlineData("ALTER TABLE log RENAME TO history", "alter table log 2, alter trigger noted")]
    [InlineData("CREATE TABLE \"a\"\"b\" AS SELECT * FROM c", "create table a\"b 3")]
    [InlineData("PRAGMA user_version = 7", "")]
    [InlineData("VACUUM", "")]
    public async Task A_dry_run_counts_all_that_a_statement_does_and_commits_nothing(string sql, string expected)
    {
        long before = await TransactionAsync();
        var (effect, isCommitted) = await ChangeAsync(sql, limit: null);
        Assert.Equal((expected, false, before), (TextOf(effect), isCommitted, await TransactionAsync()));

        (effect, isCommitted) = await ChangeAsync(sql, effect);
        Assert.Equal((expected, true), (TextOf(effect), isCommitted));
        Assert.True(await TransactionAsync() > before);
    }

    [Theory]
    [InlineData("DELETE FROM t", "INSERT INTO c VALUES(4, 2)", false)]
    [InlineData("DROP TABLE log", "INSERT INTO log VALUES(7)", false)]
    [InlineData("DROP TABLE log", "CREATE INDEX backwards ON log(id DESC)", false)]
    [InlineData("UPDATE t SET v = v || 'x'", "CREATE TRIGGER late AFTER UPDATE ON t BEGIN DELETE FROM log; END", false)]
    [InlineData("DELETE FROM log", "DELETE FROM log WHERE id = 8", true)]
    public async Task A_change_commits_only_if_it_does_no_more_than_its_dry_run(string sql, string meanwhile, bool commits)
    {
        var (shown, _) = await ChangeAsync(sql, limit: null);
        Assert.Equal("", (await SendAsync(meanwhile)).Summary());
        long before = await TransactionAsync();
        var (effect, isCommitted) = await ChangeAsync(sql, shown);
        Assert.NotEqual(TextOf(shown), TextOf(effect));
        Assert.Equal((commits, commits), (isCommitted, await TransactionAsync() > before));
    }

    [Theory]
    [InlineData("COMMIT", "SQLITE_ERROR")]
    [InlineData("DELETE FROM c; COMMIT", "SQL_MANY_STATEMENTS")]
    [InlineData("INSERT OR FAIL INTO t VALUES(3, 'c'), (4, 'a')", "SQLITE_CONSTRAINT")]
    public async Task A_statement_that_fails_or_would_end_the_transaction_leaves_nothing(string sql, string code)
    {
        long before = await TransactionAsync();
        Assert.Equal(code, (await SendAsync(RequestOf(sql, new([new("t", 9, 9, 9), new("c", 9, 9, 9)], [])))).Summary());
        Assert.Equal(before, await TransactionAsync());
    }

    [Fact]
    public async Task A_dry_run_reports_a_deferred_foreign_key()
    {
        Assert.Equal("", (await SendAsync("CREATE TABLE late(p REFERENCES t(id) DEFERRABLE INITIALLY DEFERRED)")).Summary());
        Assert.Equal("SQLITE_CONSTRAINT", (await SendAsync(RequestOf("INSERT INTO late VALUES(9)", limit: null))).Summary());
    }

    private static string TextOf(SqlEffect effect) => string.Join(", ", effect.Schema
        .Select(change => $"{change.Action} {change.Type} {change.Name} {change.Rows}".TrimEnd())
        .Concat(effect.Tables.Select(table => $"{table.Name} +{table.Inserted} ~{table.Updated} -{table.Deleted}")));

    private static string RequestOf(string sql, SqlEffect? limit) =>
        JsonSerializer.Serialize(new { type = "change", stmt = new { sql }, limit }, ApiJson.Compact);

    private async Task<(SqlEffect Effect, bool IsCommitted)> ChangeAsync(string sql, SqlEffect? limit)
    {
        var result = (await SendAsync(RequestOf(sql, limit))).Result(0);
        return (result.GetProperty("effect").Deserialize<SqlEffect>(ApiJson.Compact)!, result.TryGetProperty("result", out _));
    }

    private async Task<long> TransactionAsync() => (await SendAsync("SELECT 1")).GetProperty("txid").GetInt64();

    private async Task<JsonElement> SendAsync(params string[] requests)
    {
        using var body = new StringContent(Body(null, [.. requests, Close]));
        using var reply = await node.Http.PostAsync($"{_name}/v3/pipeline", body);
        return JsonElement.Parse(await reply.Content.ReadAsStringAsync());
    }
}
