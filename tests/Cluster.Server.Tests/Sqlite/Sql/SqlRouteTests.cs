using System.Net;
using System.Text.Json;
using Cluster.Node.Tests.Support;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static Cluster.Server.Tests.Sqlite.Sql.Hrana;

namespace Cluster.Server.Tests.Sqlite.Sql;

/// <summary>One node. Each test creates a database with the table t.</summary>
public sealed class SqlRouteTests(SqlRouteTests.Server node) : IClassFixture<SqlRouteTests.Server>, IAsyncLifetime
{
    private readonly string _name = Guid.NewGuid().ToString("N");

    private string Url => $"cluster://{node.Http.BaseAddress!.Authority}/{_name}";

    public async Task InitializeAsync()
    {
        Assert.Equal(HttpStatusCode.Created, (await node.Http.PutAsync(_name, null)).StatusCode);
        Assert.Equal("", await RunAsync("CREATE TABLE t(v UNIQUE)"));
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task Arguments_of_every_type_come_back_unchanged()
    {
        Assert.Equal("-9223372036854775808 -1e999 a\0'é😀 AP8= blob text null 0.1", await RunAsync("""
            {"type": "execute", "stmt": {"sql": "SELECT ?, ?, ?, ?, typeof(?), typeof(?), typeof(:a), @b; -- end", "args": [
              {"type": "integer", "value": "-9223372036854775808"}, {"type": "float", "value": -1e999},
              {"value": "a\u0000'é😀", "type": "text"}, {"type": "blob", "base64": "AP8"}, {"type": "blob", "base64": ""},
              {"type": "text", "value": ""}],
              "named_args": [{"name": "a", "value": {"type": "null"}}, {"name": "@b", "value": {"type": "float", "value": 0.1}}]}}
            """));
        Assert.Equal("x" + string.Concat(Enumerable.Repeat("😀", 20_000)), await RunAsync("SELECT 'x' || printf('%.20000c', '😀')"));
        Assert.Equal("  1", await RunAsync("SELECT '', x'', 'abc' REGEXP 'b'"));
        Assert.Equal("ARGS_INVALID SQL_MANY_STATEMENTS SQL_NO_STATEMENT", await RunAsync("SELECT ?", "SELECT 1; SELECT 2", "; /* */"));
    }

    [Fact]
    public async Task Batches_follow_their_conditions_in_pipelines_and_cursors()
    {
        const string batch = """
            "batch": {"steps": [{"stmt": {"sql": "BEGIN"}}, {"stmt": {"sql_id": 7}},
              {"condition": {"type": "ok", "step": 1}, "stmt": {"sql": "COMMIT"}},
              {"condition": {"type": "and", "conds": [{"type": "error", "step": 1}, {"type": "not", "cond": {"type": "is_autocommit"}}]},
               "stmt": {"sql": "SELECT 'open'"}}]}
            """;
        var first = await PostAsync(Body(
            null, """{"type": "store_sql", "sql_id": 7, "sql": "INSERT INTO t VALUES(5) RETURNING v"}""",
            $$"""{"type": "batch", {{batch}}}""",
            """{"type": "get_autocommit"}""", """{"type": "describe", "sql": "SELECT v FROM t WHERE v = :x"}""",
            """{"type": "sequence", "sql": "INSERT INTO t VALUES(6); nonsense; DELETE FROM t"}""", "SELECT sum(v) FROM t"));
        Assert.Equal("5 True SQLITE_ERROR 11", first.Summary());
        Assert.Equal(""""[{"name":":x"}]"""", first.Result(3).GetProperty("params").ToString());
        Assert.True(first.GetProperty("txid").GetInt64() > 1);

        using var cursor = new StringContent($$"""{"baton": "{{first.Baton()}}", {{batch}}}""");
        using var reply = await node.Http.PostAsync($"{_name}/v3/cursor", cursor);
        JsonElement[] lines = [.. (await reply.Content.ReadAsStringAsync()).TrimEnd().Split('\n').Select(line => JsonElement.Parse(line))];
        Assert.Equal(
            "step_begin step_end step_error step_begin row step_end",
            string.Join(' ', lines[1..].Select(line => line.GetProperty("type"))));
        Assert.Equal(2067, lines[3].GetProperty("error").GetProperty("extended_code").GetInt32());
        Assert.Equal("STREAM_EXPIRED", (await PostAsync(Body(first.Baton(), "COMMIT"))).Summary());
        Assert.Equal("", (await PostAsync(Body(lines[0].Baton(), "COMMIT", Close))).Summary());
        Assert.Equal("STREAM_EXPIRED", (await PostAsync(Body(lines[0].Baton(), "COMMIT"))).Summary());
    }

    [Theory]
    [InlineData("transient", "PRAGMA foreign_keys = OFF|pragma main.secure_delete(1)|PRAGMA busy_timeout(5)|PRAGMA journal_mode = off")]
    [InlineData("transient", "CREATE TEMP TABLE u(a)|CREATE TABLE temp.u AS SELECT * FROM t|CREATE TEMP VIEW w AS SELECT 1")]
    [InlineData("transient", "CREATE TEMP TRIGGER g AFTER INSERT ON t BEGIN DELETE FROM t; END|CREATE VIRTUAL TABLE temp.f USING fts5(a)")]
    [InlineData("transient", "/* main */ create trigger temp.g AFTER INSERT ON t BEGIN DELETE FROM t; END")]
    [InlineData("reads", "PRAGMA foreign_keys|PRAGMA table_info = t|PRAGMA integrity_check = 10|PRAGMA wal_checkpoint(TRUNCATE)")]
    [InlineData("reads", "SELECT * FROM temp.sqlite_schema|DROP TRIGGER IF EXISTS absent|PRAGMA table_info(t) -- a = b")]
    [InlineData("writes", "PRAGMA optimize = 0x10002|PRAGMA optimize|PRAGMA user_version = 3|VACUUM|ANALYZE|INSERT INTO t VALUES(1)")]
    [InlineData("writes", "DROP TABLE t|ALTER TABLE t RENAME TO u|ALTER TABLE t RENAME v TO w|ALTER TABLE t ADD w|CREATE INDEX i ON t(v)")]
    [InlineData("writes", "CREATE TABLE u AS SELECT * FROM temp.sqlite_schema|CREATE TRIGGER g AFTER INSERT ON t BEGIN SELECT 1; END")]
    public async Task A_description_tells_whether_a_statement_reads_writes_or_changes_only_its_connection(string kind, string statements)
    {
        foreach (string sql in statements.Split('|'))
        {
            var found = (await PostAsync(Body(null, $$"""{"type": "describe", "sql": "{{sql}}"}""", Close))).Result(0);
            string lasting = found.GetProperty("is_readonly").GetBoolean() ? "reads" : "writes";
            Assert.Equal($"{sql}: {kind}", $"{sql}: {(found.TryGetProperty("is_transient", out _) ? "transient" : lasting)}");
        }
    }

    [Fact]
    public async Task A_malformed_request_runs_nothing()
    {
        string[] wrong =
        [
            """{"type": "exec"}""", """{"type": "execute"}""", """{"type": "batch", "batch": {"steps": [null]}}""",
            """{"type": "execute", "stmt": {"sql": "SELECT ?", "args": [1]}}""",
            """{"type": "execute", "stmt": {"sql": "SELECT ?", "args": [null]}}""",
            """{"type": "batch", "batch": {"steps": [{"condition": {"type": "ok", "step": 0}, "stmt": {"sql": "SELECT 1"}}]}}""",
        ];
        foreach (string request in wrong) Assert.Equal("BAD_REQUEST", await RunAsync("INSERT INTO t VALUES(1)", request));
        foreach (string body in (string[])["", "null", "{}", "SELECT 1"]) Assert.Equal("BAD_REQUEST", (await PostAsync(body)).Summary());
        Assert.Equal("", await RunAsync("SELECT * FROM t"));
        Assert.Contains("end with a slash", await (await node.Http.PostAsync("v2/pipeline", null)).Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Sql_reaches_no_other_file_and_cannot_change_how_the_file_is_written()
    {
        string other = Path.Combine(node.Folder.Path, "other.db");
        string[] forbidden =
        [
            $"ATTACH '{other}' AS o", "ATTACH '' AS o", $"ATTACH '' || '{other}' AS o", $"VACUUM INTO '{other}'",
            $"SELECT load_extension('{other}')", "SELECT fts3_tokenizer('simple')",
            "EXPLAIN PRAGMA locking_mode=exclusive", "PRAGMA writable_schema=on", "PRAGMA schema_version=1", "PRAGMA hard_heap_limit=0",
            $"PRAGMA temp_store_directory='{node.Folder.Path}'", "PRAGMA encoding='UTF-16'", "EXPLAIN PRAGMA wal_checkpoint",
        ];
        foreach (string sql in forbidden) Assert.Equal((sql, "SQLITE_AUTH"), (sql, await RunAsync(sql)));
        Assert.False(File.Exists(other));
        Assert.Equal("wal normal 0 0 0 wal normal 4096", await RunAsync(
            "pragma main.Journal_Mode = delete", "PRAGMA locking_mode=exclusive", "PRAGMA wal_checkpoint(TRUNCATE)", "PRAGMA page_size=512",
            "VACUUM", "SELECT * FROM pragma_journal_mode, pragma_locking_mode, pragma_page_size"));
        Assert.Equal("wal a b SQLITE_ERROR SQLITE_ERROR ok", await RunAsync(
            "PRAGMA journal_mode=WAL", "CREATE VIRTUAL TABLE f USING fts5(v)", "INSERT INTO f VALUES('a b')", "VACUUM", "ANALYZE",
            "PRAGMA optimize", "ALTER TABLE t RENAME TO u", "ALTER TABLE u RENAME v TO w", "SELECT * FROM pragma_foreign_key_check",
            "SELECT * FROM f('b')", "DELETE FROM f_data", "DELETE FROM sqlite_master", "PRAGMA integrity_check"));
    }

    [Fact]
    public async Task A_stream_finds_nothing_of_an_earlier_one()
    {
        string[][] earlier =
        [
            ["INSERT INTO t VALUES(1)"], ["PRAGMA foreign_keys=off"], ["CREATE TEMP TABLE t(v)"], ["CREATE VIEW temp.t AS SELECT 2 v"],
            ["BEGIN", "DELETE FROM t"], ["BEGIN READONLY"], ["CREATE TEMP TRIGGER g BEFORE UPDATE ON main.t BEGIN DELETE FROM t; END"],
        ];
        foreach (string[] statements in earlier)
        {
            Assert.Equal("", await RunAsync(statements));
            Assert.Equal("0 0 1 1", await RunAsync(
                "SELECT last_insert_rowid(), changes()", "PRAGMA foreign_keys", "UPDATE t SET v = v", "SELECT v FROM t"));
        }
    }

    [Fact]
    public async Task A_reader_only_reads_and_a_baton_serves_only_its_user()
    {
        foreach (string user in (string[])["r sqlite-read:*", "w sqlite:*", "x sqlite:*"])
            Assert.Equal("+OK", await node.Admin.CallAsync($"ACL SETUSER {user} on >p:q"));
        await RunAsync("CREATE VIRTUAL TABLE f USING fts4(v)", "INSERT INTO f VALUES('a')", "INSERT INTO f VALUES('b')");
        string[] writes =
        [
            "INSERT INTO t VALUES(1)", "BEGIN IMMEDIATE", "PRAGMA user_version=1", "VACUUM", "CREATE TEMP TABLE x(v)", "PRAGMA optimize",
            "SELECT optimize(f) FROM f LIMIT 1", """{"type": "upload", "part": ""}""", """{"type": "import", "replaces": true}""",
            """{"type": "rewrite", "schema_version": 0, "groups": []}""", """{"type": "change", "stmt": {"sql": "DELETE FROM t"}}""",
        ];
        foreach (string sql in writes) Assert.Equal((sql, "SQLITE_READONLY"), (sql, (await PostAsync(Body(null, sql), "r")).Summary()));
        Assert.Equal("SQLITE_AUTH", (await PostAsync(Body(null, "PRAGMA query_only=0"), "r")).Summary());
        string? baton = (await PostAsync(Body(null, "BEGIN", "INSERT INTO t VALUES(1)"), "w")).Baton();
        Assert.Equal("0", (await PostAsync(Body(null, "SELECT count(*) FROM t"), "r")).Summary());
        Assert.Equal("STREAM_EXPIRED", (await PostAsync(Body(baton, "COMMIT"), "x")).Summary());
        Assert.Equal("1", (await PostAsync(Body(baton, "COMMIT", "SELECT v FROM t"), "w")).Summary());
    }

    [Fact]
    public async Task Abandoning_a_client_ends_only_its_own_transactions_and_only_for_its_user()
    {
        foreach (string user in (string[])["a", "b"])
            Assert.Equal("+OK", await node.Admin.CallAsync($"ACL SETUSER {user} sqlite:* on >p:q"));
        var client = Guid.NewGuid();
        string? plain = (await PostAsync(Body(null, "BEGIN", "SELECT * FROM t"), "a")).Baton();
        string? named = (await PostAsync(With("client", Body(null, "BEGIN IMMEDIATE")), "a")).Baton();
        await PostAsync(With("abandons", Body(null, Close)), "b");
        named = (await PostAsync(With("client", Body(named, "INSERT INTO t VALUES(1)")), "a")).Baton();

        await PostAsync(With("abandons", Body(null, Close)), "a");
        Assert.Equal("STREAM_EXPIRED", (await PostAsync(Body(named, "COMMIT"), "a")).Summary());
        Assert.Equal("", (await PostAsync(With("client", Body(null, "BEGIN IMMEDIATE", Close)), "a")).Summary());
        Assert.Equal("0", (await PostAsync(Body(plain, "COMMIT", "SELECT count(*) FROM t"), "a")).Summary());
        Assert.Equal(HttpStatusCode.BadRequest, (await node.Http.GetAsync($"{_name}/presence?client=none")).StatusCode);

        string With(string field, string body) => $$"""{"session": {"{{field}}": "{{client}}"}, {{body[1..]}}""";
    }

    [Fact]
    public async Task A_name_that_is_created_again_has_an_empty_database_and_new_files()
    {
        string? baton = (await PostAsync(Body(null, "BEGIN", "SELECT * FROM t"))).Baton();
        string old = await ReplicaAsync();
        Assert.Contains("exists already", await VerbAsync("create"));
        Assert.Contains("is deleted", await VerbAsync("delete"));
        Assert.Equal("DATABASE_NOT_FOUND", await RunAsync("SELECT 1"));
        Assert.Contains("has no database", await VerbAsync("delete"));
        Assert.Single(await Task.WhenAll(VerbAsync("create"), VerbAsync("create")), text => text.Contains("is created"));
        Assert.Equal("STREAM_EXPIRED", (await PostAsync(Body(baton, "SELECT * FROM t"))).Summary());
        Assert.Equal("0", await RunAsync("SELECT count(*) FROM sqlite_master"));
        Assert.NotEqual(old, await ReplicaAsync());
        Assert.Equal("0", TestDatabase.Run(await ReplicaAsync(), "SELECT count(*) FROM sqlite_master"));
    }

    [Fact]
    public async Task Hrana_1_and_2_have_Base64_without_padding()
    {
        Assert.Equal("AP8 \ufffd /w", await SendAsync("v2/pipeline", Body(null, "SELECT x'00ff', '' || x'ff'")));
        Assert.Equal("AP8", await SendAsync("v1/execute", """{"stmt": {"sql": "SELECT x'00ff'"}}"""));
        Assert.Equal("SQLITE_ERROR", await SendAsync("v1/execute", """{"stmt": {"sql": "nonsense"}}""", HttpStatusCode.BadRequest));
        Assert.Equal("1", await SendAsync("v1/batch", """{"batch": {"steps": [{"stmt": {"sql": "SELECT 1"}}]}}"""));

        async Task<string> SendAsync(string route, string body, HttpStatusCode status = HttpStatusCode.OK)
        {
            using var reply = await node.Http.PostAsync($"{_name}/{route}", new StringContent(body));
            Assert.Equal(status, reply.StatusCode);
            return JsonElement.Parse(await reply.Content.ReadAsStringAsync()).Summary();
        }
    }

    [Theory]
    [InlineData("page_size=4096")]
    [InlineData("page_size=1024")]
    [InlineData("encoding='UTF-16'")]
    public async Task A_file_goes_in_and_out_whole_and_so_does_a_past_state(string form)
    {
        const string query = "SELECT u.rowid || f.v || length(b) || user_version FROM u, f('é'), pragma_user_version";
        string file = Path.Combine(node.Folder.Path, _name);
        long before = (await PostAsync(Body(null, "INSERT INTO t VALUES('old')"))).GetProperty("txid").GetInt64();
        await File.WriteAllBytesAsync(file, []);
        TestDatabase.Run(
            file, $"PRAGMA {form}", "PRAGMA user_version=7", "CREATE VIRTUAL TABLE f USING fts5(v)", "INSERT INTO f VALUES('é')",
            "CREATE TABLE u(b)", "INSERT INTO u(rowid, b) VALUES(5, randomblob(600000))");
        Assert.Contains("not empty", await VerbAsync("import", file, Url));
        Assert.StartsWith("imported", await VerbAsync("import", "-replace", file, Url));
        Assert.Equal("5é6000007", await RunAsync(query));
        Assert.Equal("5é6000007", TestDatabase.Run(await ReplicaAsync(), query));
        Assert.StartsWith("exported", await VerbAsync("export", Url, file + ".out"));
        Assert.Equal("5é6000007", TestDatabase.Run(file + ".out", query));
        Assert.StartsWith("imported", await VerbAsync("import", "-replace", "-txid", $"{before:x16}", Url, Url));
        Assert.Equal("old 0", await RunAsync("SELECT * FROM t", "PRAGMA user_version"));
    }

    [Fact]
    public async Task A_missing_foreign_or_damaged_file_is_not_imported()
    {
        string file = Path.Combine(node.Folder.Path, _name);
        Assert.Contains("no such folder or file", await VerbAsync("import", "-replace", file, Url));
        await VerbAsync("export", Url, file);
        byte[] bytes = await File.ReadAllBytesAsync(file);
        bytes[4096] = 0xff;
        await File.WriteAllBytesAsync(file, bytes);
        Assert.Matches("(damaged|malformed).*Nothing was imported", await VerbAsync("import", "-replace", file, Url));
        await File.WriteAllTextAsync(file, "CREATE TABLE t(v);");
        Assert.Contains("not a SQLite database", await VerbAsync("import", "-replace", file, Url));
        Assert.Equal("SQLITE_CANTOPEN", await RunAsync("""{"type": "import", "replaces": true}"""));
        Assert.Equal("0", await RunAsync("SELECT count(*) FROM t"));
    }

    private async Task<string> ReplicaAsync()
    {
        var status = JsonElement.Parse(await node.Http.GetStringAsync($"{_name}?txid=latest"));
        string path = status.GetProperty("replicaPath").ToString();
        Assert.Equal(status.GetProperty("replicaToken").ToString(), await File.ReadAllTextAsync(path + ".token"));
        return path;
    }

    private async Task<string> VerbAsync(string verb, params string[] arguments)
    {
        using var text = new StringWriter();
        await ClusterProgram.RunAsync(["sqlite", verb, .. arguments.DefaultIfEmpty(Url)], text, text);
        return text.ToString();
    }

    private async Task<string> RunAsync(params string[] requests) => (await PostAsync(Body(null, [.. requests, Close]))).Summary();

    private async Task<JsonElement> PostAsync(string body, string? user = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{_name}/v3/pipeline") { Content = new StringContent(body) };
        if (user is not null) request.Headers.Authorization = new("Bearer", $"{user}:p:q");
        request.Headers.Add("Cluster-Call", $"{Guid.NewGuid()},1,w,True"); // It must count only on a link.
        using var reply = await node.Http.SendAsync(request);
        return JsonElement.Parse(await reply.Content.ReadAsStringAsync());
    }

    public sealed class Server : IAsyncLifetime
    {
        private NodeHost _host = null!;

        internal TemporaryFolder Folder { get; } = new();

        internal HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

        internal LineClient Admin { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            string[] definitions =
            [
                "cluster.resp.port=0", "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0", "cluster.shards=2",
                "cluster.write-timeout=60s", "cluster.sqlite.limits.idle-transaction=2m", "cluster.sqlite.limits.wait=2m",
            ];
            _host = new NodeHost(SettingsLoader.Load([], definitions, Folder.Path), TextWriter.Null, NullLoggerFactory.Instance);
            await _host.StartAsync();
            var self = await _host.Ready.WaitAsync(TestDatabase.Patience);
            Http.BaseAddress = new Uri($"http://{self.Http}/api/sqlite/");
            Admin = await LineClient.ConnectAsync(IPEndPoint.Parse(self.Resp));
        }

        public async Task DisposeAsync()
        {
            Http.Dispose();
            Admin.Dispose();
            await _host.DisposeAsync();
            Folder.Dispose();
        }
    }
}
