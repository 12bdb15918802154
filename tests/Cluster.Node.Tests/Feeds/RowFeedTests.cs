using System.Buffers.Text;
using System.IO.Hashing;
using System.Text.Json.Nodes;
using Cluster.Commands.Protocol;
using Cluster.Feed;
using Cluster.Node.Tests.Support;
using Cluster.TestSupport;
using Microsoft.Data.Sqlite;
using Xunit;

namespace Cluster.Node.Tests.Feeds;

/// <summary>Slots that follow a database, on one node with three shards.</summary>
[Trait("Tier", "2"), Trait("Guarantee", "G40")]
public sealed class RowFeedTests(RunningNode node) : SourceFeedFixture(node)
{
    private const string Table = "CREATE TABLE t (id INTEGER PRIMARY KEY, v)", Other = "CREATE TABLE other (id INTEGER PRIMARY KEY, v)";

    private string? _baton;

    private FeedSource All => FeedSource.Sqlite(Name);

    [Fact]
    public async Task Transactions_come_whole_with_their_cascades_triggers_and_replaced_rows()
    {
        await CreateAsync(
            "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, v UNIQUE)", "INSERT INTO t VALUES (1, 'a'), (2, 'b')",
            "CREATE TABLE line (n, of REFERENCES t ON DELETE CASCADE, PRIMARY KEY (of, n)) WITHOUT ROWID",
            "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO line VALUES (1, new.id); END");
        using var feed = Connect(All);
        await feed.CreateAsync();
        Assert.Equal(["flush", "schema", "insert", "insert", "schema", "schema"], (await ChangesAsync(feed)).Select(one => one.Operation));
        await SqlAsync("BEGIN", "REPLACE INTO t VALUES (3, 'a')", "UPDATE t SET id = 4 WHERE id = 2", "COMMIT", "UPDATE t SET v = v");
        Assert.Equal(
            ["delete t id=1, v=a +", "insert t id=3, v=a +", "insert line n=1, of=3 +", "update t id=2, v=b -> id=4, v=b"],
            await ReadAsync(feed));
        await SqlAsync("DELETE FROM t WHERE id = 3", "VACUUM", "ANALYZE");
        var changes = await ChangesAsync(feed);
        Assert.Equal(["delete t id=3, v=a", "delete line n=1, of=3"], changes.Select(change => $"{change}"));
        Assert.Equal(["of", "n"], changes[1].OldRow!.PrimaryKey);
        Assert.InRange(DateTimeOffset.UtcNow - changes[1].Time!.Value, TimeSpan.FromMinutes(-5), TimeSpan.FromMinutes(5));
    }

    [Fact]
    public async Task Values_keep_their_types_and_bytes_in_a_copy_and_in_changes()
    {
        await CreateAsync("CREATE TABLE t (id INTEGER PRIMARY KEY, twice AS (2 * id), v, r REAL, thrice AS (3 * id) STORED)");
        using var feed = await FollowAsync(All);
        await SqlAsync(
            "INSERT INTO t (v, r) VALUES (-9223372036854775808, 1), (1e999, -0.1), (x'00ff', NULL), (CAST(x'41ff' AS TEXT), '')");
        using var late = Connect(All, "-late");
        await late.CreateAsync();
        foreach (var changes in (List<FeedChange>[])[await ChangesAsync(feed), await ChangesAsync(late)])
        {
            FeedRow[] rows = [.. changes.Select(change => change.NewRow).OfType<FeedRow>()];
            Assert.Equal(["id", "v", "r", "thrice"], rows[0].Columns);
            Assert.Equal([long.MinValue, double.PositiveInfinity, new byte[] { 0, 255 }, "A\ufffd"], rows.Select(row => row["V"]));
            Assert.Equal([1.0, -0.1, null, ""], rows.Select(row => row["r"]));
            Assert.Equal([0x41, 0xff], rows[3].GetBytes(1));
        }
    }

    [Fact]
    public async Task Only_the_changes_that_SQLite_keeps_after_savepoints_and_failed_statements_come()
    {
        await CreateAsync(Table, Other, "CREATE TRIGGER g BEFORE INSERT ON other BEGIN "
            + "INSERT INTO t VALUES (new.id, 'g'); SELECT iif(new.v, RAISE(FAIL, 'kept'), RAISE(ABORT, 'undone')); END");
        using var feed = await FollowAsync(All);
        await SqlAsync(
            "SAVEPOINT early", "INSERT INTO t (id) VALUES (1)", "SAVEPOINT a", "INSERT INTO t (id) VALUES (2)", "ROLLBACK TO EARLY");
        await SqlAsync("INSERT INTO t (id) VALUES (3)", "SAVEPOINT a", "SAVEPOINT a", "RELEASE a", "DELETE FROM t", "ROLLBACK TO a");
        foreach (string failing in (string[])
        [
            "INSERT INTO t (id) VALUES (4), (3)", "INSERT OR FAIL INTO t (id) VALUES (5), (3)", "INSERT INTO other VALUES (6, 0)",
            "INSERT INTO other VALUES (7, 1)", "INSERT OR REPLACE INTO t (id) VALUES (8), ('no number')",
        ])
            Assert.Equal("error", (string?)(await PipelineAsync(failing))[0]!["type"]);
        await SqlAsync("RELEASE early", "BEGIN", "INSERT INTO t (id) VALUES (9)", "ROLLBACK");
        var stored = (await PipelineAsync("SELECT id FROM t"))[0]!["response"]!["result"]!["rows"]!.AsArray();
        Assert.Equal(["3", "5", "7", "8"], stored.Select(row => (string?)row![0]!["value"]));
        Assert.Equal([3L, 5L, 7L, 8L], (await ChangesAsync(feed)).Select(change => change.NewRow?["id"]));
    }

    /// <summary>The DELETE is prepared before its connection has the hook, so SQLite would empty the table unseen.</summary>
    [Fact]
    public async Task A_delete_of_all_rows_has_each_with_the_default_of_an_added_column()
    {
        await CreateAsync(Table, "INSERT INTO t VALUES (1, 'a')", "ALTER TABLE t ADD COLUMN added REAL DEFAULT 5");
        using var feed = await FollowAsync(All);
        await SqlAsync("DELETE FROM t");
        Assert.Equal(5.0, Assert.Single(await ChangesAsync(feed)).OldRow!["added"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_statement_that_is_repeated_for_a_long_pattern_has_its_changes_once(bool inTransaction)
    {
        await CreateAsync(Table, "INSERT INTO t VALUES (1, 0), (2, 0)");
        using var feed = await FollowAsync(All);
        string update = $"UPDATE t SET v = v + 1 WHERE id + 0 = 1 OR v LIKE '{new string('x', 1000)}'";
        await SqlAsync(inTransaction ? ["BEGIN", update, "COMMIT"] : [update]);
        Assert.Equal(["update t id=1, v=0 -> id=1, v=1"], await ReadAsync(feed));
    }

    [Fact]
    public async Task A_copied_row_that_is_older_than_a_column_has_its_default()
    {
        const string archive = "CREATE TABLE archive (id INTEGER PRIMARY KEY, v, added DEFAULT 5)";
        await CreateAsync(Table, "INSERT INTO t VALUES (1, 'a')", "ALTER TABLE t ADD COLUMN added DEFAULT 5", archive);
        using var feed = await FollowAsync(FeedSource.Sqlite(Name, "archive"));
        await SqlAsync("INSERT INTO archive SELECT * FROM t");
        Assert.Equal(["flush unlisted", $"schema archive {archive}", "insert archive id=1, v=a, added=5"], await ReadAsync(feed));
        await SqlAsync("UPDATE t SET id = 2, added = NULL", "INSERT INTO archive SELECT * FROM t");
        Assert.Null(Assert.Single(await ChangesAsync(feed)).NewRow!["added"]);
    }

    [Fact]
    public async Task Changes_of_the_schema_are_announced_and_a_rebuilt_table_is_copied()
    {
        await CreateAsync(Table, "INSERT INTO t VALUES (1, 'a')");
        using var all = await FollowAsync(All);
        using var one = await FollowAsync(FeedSource.Sqlite(Name, "T"), "-one");
        await SqlAsync("CREATE INDEX i ON t (v);", "CREATE TEMP TABLE scratch (x)", Other, "INSERT INTO other SELECT * FROM t");
        Assert.Equal(["schema t CREATE INDEX i ON t (v)"], await ReadAsync(one));
        await SqlAsync("BEGIN", "CREATE TABLE IF NOT EXISTS t (x)", "DROP TABLE t", "COMMIT");
        Assert.Equal(
            [
                "schema t CREATE INDEX i ON t (v)", $"schema other {Other}", "insert other id=1, v=a", "flush t drop +",
                "schema t DROP TABLE t",
            ],
            await ReadAsync(all));
        Assert.Equal(["flush t drop +", "schema t DROP TABLE t"], await ReadAsync(one));
        await SqlAsync("ALTER TABLE other RENAME TO t");
        string[] copy = ["flush schema", "schema t CREATE TABLE \"t\" (id INTEGER PRIMARY KEY, v)", "insert t id=1, v=a"];
        Assert.Equal(copy, await ReadAsync(all));
        Assert.Equal(copy, await ReadAsync(one));
    }

    [Fact]
    public async Task Tables_that_no_feed_can_have_are_refused_by_name_and_disturb_no_other_slot()
    {
        using var all = Connect(All);
        await RefusesAsync("has no database", () => all.CreateAsync());
        await CreateAsync(Table, "CREATE TABLE bare (x)", "CREATE VIRTUAL TABLE words USING fts5 (x)", "CREATE TABLE _cluster_own (x)");
        await RefusesAsync("bare has no primary key, words is virtual", () => all.CreateAsync());
        await RefusesAsync("has no table typo", () => Connect(FeedSource.Sqlite(Name, "t", "typo")).CreateAsync());
        await RefusesAsync("'_cluster_own'", () => Connect(FeedSource.Sqlite(Name, "_cluster_own")).CreateAsync());
        using var one = await FollowAsync(FeedSource.Sqlite(Name, "t"), "-one");
        await SqlAsync("INSERT INTO bare VALUES (1)", "INSERT INTO words VALUES ('a')", "DROP TABLE bare", "DROP TABLE words");

        await all.CreateAsync();
        await ReadAsync(all, FeedRange.FromNow);
        await SqlAsync("INSERT INTO _cluster_own VALUES (1)", "INSERT INTO t VALUES (1, 1)");
        Assert.Equal(["insert t id=1, v=1"], await ReadAsync(all));
        await SqlAsync("CREATE TABLE later AS SELECT * FROM t");
        await RefusesAsync("later has no primary key", () => ReadAsync(all));
        await all.CreateAsync();
        await SqlAsync("DROP TABLE later");
        Assert.Equal(["flush schema", $"schema t {Table}", "insert t id=1, v=1"], await ReadAsync(all));
        Assert.Equal(["insert t id=1, v=1"], await ReadAsync(one));
    }

    [Fact]
    public async Task A_name_belongs_to_one_source()
    {
        await CreateAsync(Table, Other);
        await ExpectAsync(0, "holds", "slot", "create", Name, "--sqlite", Name, "--table", "T", "--table", "Other", "--at", Address);
        await ExpectAsync(0, $"sqlite {Name} (other, t)", "slot", "list", "--at", Address);
        await Connect(FeedSource.Sqlite(Name, "other", "t")).CreateAsync();
        foreach (var source in (FeedSource?[])[All, FeedSource.Bucket("a"), FeedSource.Bucket("b"), null])
            await RefusesAsync($"follows sqlite {Name} (other, t)", () => Connect(source!).CreateAsync());
        await ExpectAsync(2, "only one of", "slot", "create", "x", "--sqlite", Name, "--kind", "edits", "--at", Address);
        await ExpectAsync(2, "needs --sqlite", "slot", "create", "x", "--table", "t", "--at", Address);
        await SqlAsync("INSERT INTO t VALUES (1, 2.0)");
        await ExpectAsync(
            0, """{"op":"insert","table":"t","primaryKey":["id"],"new":{"id":1,"v":2.0}}""",
            "changes", Name, "--until-now", "--at", Address);
    }

    [Fact]
    public async Task A_slot_needs_the_right_to_read_its_database_also_with_a_cursor()
    {
        await CreateAsync(Table, "INSERT INTO t VALUES (1, 'secret')");
        Assert.Equal("OK", await RunAsync($"ACL SETUSER {Name} on >pw ~* feed:{Name} bucket-read:{Name}"));
        using var feed = new FeedClient(Name, [Http], new() { Source = All, User = Name, Password = "pw" });
        await RefusesAsync($"sqlite-read:{Name}", () => feed.CreateAsync());
        using var admin = await FollowAsync(All);
        await RefusesAsync($"sqlite-read:{Name}", () => ReadAsync(feed));
        await RefusesAsync($"sqlite-read:{Name}", async () => await feed.ReadAsync(CursorOf(admin)).FirstAsync());
        await RunAsync($"ACL SETUSER {Name} sqlite-read:{Name}");
        await feed.CreateAsync();
        Assert.Contains("insert t id=1, v=secret", await ReadAsync(feed));
        using var other = new FeedClient("other", [Http], new() { Source = All, User = Name, Password = "pw" });
        await RefusesAsync("feed:other", () => other.CreateAsync());
    }

    [Fact]
    public async Task A_transaction_that_is_open_when_the_slot_is_created_comes_once()
    {
        await CreateAsync(Table, "BEGIN", "INSERT INTO t VALUES (1, 'before')");
        using var feed = Connect(All);
        await feed.CreateAsync();
        await using var batches = feed.ReadAsync().GetAsyncEnumerator();
        Assert.True(await batches.MoveNextAsync() && batches.Current.IsCopying);
        await SqlAsync("INSERT INTO t VALUES (2, 'after')", "COMMIT");
        await SqlAsync("INSERT INTO t VALUES (3, 'last')");
        List<string> seen = [];
        while (seen is not [.., "insert t id=3, v=last"] && await batches.MoveNextAsync())
            seen.AddRange(batches.Current.Changes.Select(change => $"{change}"));
        Assert.Equal(
            ["flush start", $"schema t {Table}", "insert t id=1, v=before", "insert t id=2, v=after", "insert t id=3, v=last"], seen);
    }

    /// <summary>Only a reading tells the writer of a slot. A cursor at the slot's creation lies before that.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_commit_that_the_writer_has_not_listed_for_the_slot_causes_a_copy(bool listsOtherTable)
    {
        await CreateAsync(Table, Other);
        using var former = await FollowAsync(FeedSource.Sqlite(Name, "other"));
        await former.DropAsync();
        if (!listsOtherTable) await SendAsync(HttpMethod.Delete, $"api/sqlite/{Name}");
        if (!listsOtherTable) await CreateAsync(Table);
        var created = (await SendAsync(HttpMethod.Post, $"api/slots/{Name}?kind=sqlite&source={Name}&only=t"))["shards"]![0]!;
        await SqlAsync("INSERT INTO t VALUES (1, 1)");

        var cursor = new ByteBuffer();
        cursor.Append(Base64Url.DecodeFromChars(CursorOf(former)).AsSpan(0, 15));
        foreach (long number in (long[])[(4 * (int)created["shard"]!) + 2, (long)created["restartLsn"]!, 0]) cursor.AppendVarint(number);
        cursor.Append(Crc32.Hash(cursor.Span));
        var changes = former.ReadAsync(Base64Url.EncodeToString(cursor.Span), FeedRange.UntilNow).SelectMany(batch => batch.Changes);
        Assert.Equal(["flush unlisted", $"schema t {Table}", "insert t id=1, v=1"], await changes.Select(one => $"{one}").ToListAsync());
        Assert.Equal(FeedError.Gap, (await Assert.ThrowsAsync<FeedException>(() => ReadAsync(former))).Error);
    }

    [Fact]
    public async Task An_import_causes_a_copy_and_a_deletion_only_a_flush()
    {
        await CreateAsync(Other);
        using var feed = await FollowAsync(All);
        string file = Path.Combine(Files.Path, "import.db");
        using (var db = new SqliteConnection($"Data Source={file};Pooling=false"))
        {
            db.Open();
            new SqliteCommand($"PRAGMA encoding = 'UTF-16le'; {Table}; INSERT INTO t VALUES (1, 'é')", db).ExecuteNonQuery();
        }

        await ExpectAsync(0, "", "sqlite", "import", "--replace", file, $"{Http}api/sqlite/{Name}");
        _baton = null;
        Assert.Equal(["flush import", $"schema t {Table}", "insert t id=1, v=é"], await ReadAsync(feed));
        await SqlAsync("UPDATE t SET v = 'ü'");
        await SendAsync(HttpMethod.Delete, $"api/sqlite/{Name}");
        await CreateAsync(Other);
        Assert.Equal(["update t id=1, v=é -> id=1, v=ü", "flush drop", $"schema other {Other}"], await ReadAsync(feed));
    }

    [Fact]
    public async Task A_transaction_that_is_too_large_causes_a_copy_only_for_the_slots_of_its_tables()
    {
        await CreateAsync(Table, Other, "INSERT INTO t VALUES (1, zeroblob(1000000))");
        using var large = await FollowAsync(FeedSource.Sqlite(Name, "t"));
        using var small = await FollowAsync(FeedSource.Sqlite(Name, "other"), "-small");
        var updates = Enumerable.Range(1, 40).Select(size => $"UPDATE t SET v = zeroblob(1000000 + {size})");
        await SqlAsync(["BEGIN", .. updates, "UPDATE t SET v = 'last'", "COMMIT"]);
        await SqlAsync("INSERT INTO other VALUES (1, 1)");
        Assert.Equal(["flush too-large", $"schema t {Table}", "insert t id=1, v=last"], await ReadAsync(large));
        Assert.Equal(["insert other id=1, v=1"], await ReadAsync(small));

        await SqlAsync(["BEGIN", "INSERT INTO t VALUES (2, 2)", "SAVEPOINT a", .. updates, "ROLLBACK TO a"]);
        await SqlAsync("DELETE FROM t WHERE id = 1", "COMMIT");
        Assert.Equal(["insert t id=2, v=2 +", "delete t id=1, v=last"], await ReadAsync(large));
    }

    /// <summary>A million changes with CLUSTER_TEST_SCALE=50.</summary>
    [Fact]
    public async Task A_consumer_that_was_away_goes_on_without_a_copy()
    {
        const int rows = 5000;
        int transactions = Loops.Of(4);
        await CreateAsync(Table);
        using var feed = await FollowAsync(All);
        for (int i = 0; i < transactions; i++)
            await SqlAsync($"WITH c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c LIMIT {rows}) INSERT INTO t (v) SELECT n FROM c");
        long id = 0;
        await foreach (var change in feed.ReadAsync(CursorOf(feed), FeedRange.UntilNow).SelectMany(batch => batch.Changes))
            Assert.True((long?)change.NewRow?[0] == ++id && change.HasMore == (id % rows != 0));
        Assert.Equal(transactions * rows, id);
    }

    [Fact]
    public async Task Writes_of_other_tables_and_of_cursors_cause_no_batches()
    {
        const int writes = 30;
        await CreateAsync(Table, "CREATE TABLE _cluster_cursors (cursor)");
        using var feed = await FollowAsync(All);
        await using var batches = feed.ReadAsync(CursorOf(feed)).GetAsyncEnumerator();
        await batches.MoveNextAsync();
        for (int i = 0; i < writes; i++) await SqlAsync("INSERT INTO _cluster_cursors VALUES (1)");
        await SqlAsync("INSERT INTO t VALUES (1, 1)");
        int empty = 0;
        while (await batches.MoveNextAsync() && batches.Current.Changes is []) empty++;
        Assert.InRange(empty, 0, writes / 3);
    }

    private async Task CreateAsync(params string[] statements)
    {
        await SendAsync(HttpMethod.Put, $"api/sqlite/{Name}");
        _baton = null;
        await SqlAsync(statements);
    }

    private async Task SqlAsync(params string[] statements) =>
        Assert.All(await PipelineAsync(statements), result => Assert.True((string?)result!["type"] == "ok", $"{result}"));

    /// <summary>All calls of a test share one stream.</summary>
    private async Task<JsonArray> PipelineAsync(params string[] statements)
    {
        var requests = statements.Select(sql => new { type = "execute", stmt = new { sql } });
        var reply = await SendAsync(HttpMethod.Post, $"api/sqlite/{Name}/v3/pipeline", new { baton = _baton, requests });
        _baton = (string?)reply["baton"];
        return reply["results"]!.AsArray();
    }
}
