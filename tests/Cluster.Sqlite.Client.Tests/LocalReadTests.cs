using System.Net.Http.Json;
using Microsoft.Data.Sqlite;

namespace Cluster.Sqlite.Client.Tests;

[Collection(nameof(TestNode))]
public sealed class LocalReadTests(TestNode node)
{
    private const string Lenient = ";Max Staleness=3600000";

    private readonly string _database = node.NewDatabase();

    [Theory]
    [InlineData("", ";Local Reads=false")] // Another connection string shares nothing, like another process.
    [InlineData(Lenient, Lenient)]
    public async Task A_read_sees_the_last_write_of_anyone_or_with_staleness_of_its_own_process(string reading, string writing)
    {
        using var reader = await OpenLocalAsync(reading);
        using var writer = TestNode.Open(_database + writing);
        for (long value = 1; value <= 20; value++)
        {
            writer.Execute("UPDATE t SET v = @value", new { value });
            Assert.Equal(value, Read(reader).Value);
        }

        await TestNode.UntilAsync(() => Read(reader) is (20L, true));
        Assert.Equal(("20.1", true), Read(reader, "SELECT ef_sum(ef_add(v, '0.1')) FROM t WHERE v REGEXP '^2'"));
        Assert.Equal(("40.0", true), Read(reader, "SELECT decimal_mul(v, 2) FROM t"));
        Assert.Throws<ClusterSqliteException>(() => Read(reader, "SELECT decimal_mul(v, 2) + 1 FROM t"));
    }

    [Fact]
    public async Task Transactions_and_temporary_tables_read_from_the_writer()
    {
        using var db = await OpenLocalAsync(Lenient);
        db.Execute("BEGIN; UPDATE t SET v = 1");
        Assert.Equal((1L, false), Read(db));
        db.Execute("ROLLBACK; CREATE TABLE temp.t AS SELECT 2 AS v");
        Assert.Equal((2L, false), Read(db));
    }

    [Fact]
    public async Task The_file_of_a_deleted_database_or_with_another_token_is_not_read()
    {
        using var db = await OpenLocalAsync("");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var url = new Uri(node.Address, $"api/sqlite/{db.Database}");
        (await http.DeleteAsync(url)).EnsureSuccessStatusCode();
        using (var other = TestNode.Open(_database + Lenient)) other.Execute("CREATE TABLE t AS SELECT 7 AS v");
        Assert.Equal(7L, Read(db).Value);
        await TestNode.UntilAsync(() => Read(db) is (7L, true));

        File.WriteAllText((await http.GetFromJsonAsync<Status>(url))!.ReplicaPath + ".token", "of another node");
        Assert.Equal((7L, false), Read(db));
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task A_kept_connection_follows_the_schema_and_leaves_a_file_that_the_node_has_replaced()
    {
        using var db = await OpenLocalAsync("");
        db.Execute("DROP TABLE t; CREATE TABLE t AS SELECT 0 AS other, 1 AS v");
        await TestNode.UntilAsync(() => Read(db) is (1L, true));

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string path = (await http.GetFromJsonAsync<Status>(new Uri(node.Address, $"api/sqlite/{db.Database}")))!.ReplicaPath;
        foreach (string suffix in (string[])["", "-wal", "-shm"]) File.Delete(path + suffix);
        db.Execute("UPDATE t SET v = 2");
        await TestNode.UntilAsync(() =>
        {
            var (value, wasLocal) = Read(db);
            Assert.Equal(2L, value);
            return wasLocal;
        });
    }

    [Fact]
    public async Task A_local_read_asks_one_question_and_sends_no_SQL_unless_that_gets_no_answer()
    {
        using var relay = new Relay(node.Address);
        using var db = await OpenLocalAsync(relay.Setting);
        var (checks, pipelines) = (relay.Checks, relay.Pipelines);
        Assert.Equal((0L, true), Read(db));
        Assert.Equal((checks + 1, pipelines), (relay.Checks, relay.Pipelines));

        // HttpClient repeats a question whose connection has closed.
        relay.DropReply("/replica?state=true HTTP/");
        Assert.Equal((0L, true), Read(db));
        Assert.Equal((checks + 3, pipelines), (relay.Checks, relay.Pipelines));

        relay.DropAllReplies("/replica?state=true HTTP/");
        Assert.Equal((0L, true), Read(db));
        Assert.Equal(pipelines + 1, relay.Pipelines);
    }

    [Fact]
    public async Task A_local_reader_sends_no_SQL_and_its_connection_writes_unless_another_has_committed()
    {
        using var relay = new Relay(node.Address);
        using var db = await OpenLocalAsync(relay.Setting);
        using var other = TestNode.Open(_database);
        other.Execute("UPDATE t SET v = 1");
        await TestNode.UntilAsync(() => Read(db) is (1L, true));

        int pipelines = relay.Pipelines;
        using (var command = new ClusterSqliteCommand("SELECT v AS first FROM t", db))
        using (command.ExecuteReader())
        {
            Assert.Equal((true, pipelines), (command.WasLocal, relay.Pipelines));
            Assert.Equal(1, db.Execute("UPDATE t SET v = 2"));
        }

        await TestNode.UntilAsync(() => Read(db) is (2L, true));
        using (var command = new ClusterSqliteCommand("SELECT v AS second FROM t", db))
        using (command.ExecuteReader())
        {
            other.Execute("UPDATE t SET v = 3");
            Assert.Equal(517, Assert.Throws<ClusterSqliteException>(() => db.Execute("UPDATE t SET v = 4")).SqliteExtendedErrorCode);
        }
    }

    [Fact]
    public async Task Concurrent_reads_share_their_question()
    {
        using var relay = new Relay(node.Address);
        using var first = await OpenLocalAsync(relay.Setting);
        int before = relay.Checks;
        Assert.All(await Task.WhenAll(Enumerable.Range(0, 100).Select(async _ =>
        {
            await using var db = TestNode.Open(_database + relay.Setting);
            await using var command = new ClusterSqliteCommand("SELECT v FROM t", db);
            return (await command.ExecuteScalarAsync(), command.WasLocal);
        })), read => Assert.Equal((0L, true), read));
        Assert.InRange(relay.Checks - before, 1, 99);
    }

    private static (object? Value, bool WasLocal) Read(ClusterSqliteConnection db, string sql = "SELECT v FROM t")
    {
        using var command = new ClusterSqliteCommand(sql, db);
        return (command.ExecuteScalar(), command.WasLocal);
    }

    private async Task<ClusterSqliteConnection> OpenLocalAsync(string settings)
    {
        var db = TestNode.Open(_database + settings);
        db.Execute("CREATE TABLE t AS SELECT 0 AS v");
        await TestNode.UntilAsync(() => Read(db).WasLocal);
        return db;
    }

    private sealed record Status(string ReplicaPath);
}
