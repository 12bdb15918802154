using System.Net;
using System.Net.Http.Json;
using System.Text;
using Cluster.Commands.Placement;
using Cluster.Commands.Protocol;
using Cluster.Server.Api.Administration;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Api.ConsoleRoutes;

/// <summary>The console's routes on a node with an archive. The user `app` may use only the keys `app:*`.</summary>
public sealed class ConsoleApiTests(ConsoleApiTests.ArchivedNode node) : IClassFixture<ConsoleApiTests.ArchivedNode>
{
    public sealed class ArchivedNode : IAsyncLifetime
    {
        private readonly TemporaryFolder _folder = new();
        private NodeHost _host = null!;

        public HttpClient Admin { get; } = new();

        public HttpClient App { get; } = new();

        public async Task InitializeAsync()
        {
            string[] settings =
            [
                "cluster.resp.port=0", "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0",
                $"cluster.archive.url=\"{_folder.Path}/archive\"", "cluster.shards=3", "cluster.identity=cluster",
            ];
            _host = new NodeHost(SettingsLoader.Load([], settings, $"{_folder.Path}/data"), TextWriter.Null, NullLoggerFactory.Instance);
            await _host.StartAsync();
            Admin.BaseAddress = App.BaseAddress = new($"http://{(await _host.Ready.WaitAsync(TimeSpan.FromSeconds(60))).Http}/api/");
            App.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("app:sesame"u8));
            await RunAsync(Admin, 0, "ACL SETUSER app on >sesame http:view ~app:* %R~read:* +@all -client -hscan");
        }

        public async Task DisposeAsync()
        {
            Admin.Dispose();
            App.Dispose();
            await _host.DisposeAsync();
            _folder.Dispose();
        }

        public void WaitForArchive(int database)
        {
            var (backend, shard) = (_host.Backend!, ShardMap.Initial(3).OnlyShardOf(database)!.Value);
            long end = backend.Directory[shard].AppendedLsn;
            Assert.True(SpinWait.SpinUntil(
                () => backend.Archive!.Report.Shards.Any(one => one.Shard == shard && one.Archived.Value >= end),
                TimeSpan.FromSeconds(60)));
        }
    }

    [Fact]
    public void Any_bytes_become_visible_text_and_come_back()
    {
        var random = new Random(1);
        byte[] alphabet = [.. "\\\\xn0a\n\e é\u202e😀"u8, 0, 255];
        for (int i = 0; i < 5000; i++)
        {
            byte[] bytes = random.GetItems(alphabet, random.Next(12));
            Assert.DoesNotMatch(@"[\p{Cc}\p{Cf}]", ByteText.Of(bytes));
            Assert.Equal(bytes, ByteText.Parse(ByteText.Of(bytes)));
        }
    }

    [Theory]
    [InlineData("👩\u200d👩\u200d👧 ❤️\u200d🔥 می\u200cخواهم 🏴\U000E0067\U000E0062\U000E007F", null)]
    [InlineData("ad\u200dmin 😀\u200d", @"ad\xe2\x80\x8dmin 😀\xe2\x80\x8d")]
    [InlineData("a\U000E0067", @"a\xf3\xa0\x81\xa7")]
    public void An_invisible_character_stays_only_inside_an_emoji_or_a_word_that_needs_it(string text, string? shown) =>
        Assert.Equal(shown ?? text, ByteText.Of(Encoding.UTF8.GetBytes(text)));

    [Theory]
    [InlineData(@"win\path\new", @"win\path\new", true)]
    [InlineData(@"win\\path\\new", @"win\path\new", true)]
    [InlineData(@"win\path\*", @"win\path\new", true)]
    [InlineData(@"a\nb", "a\nb", true)]
    [InlineData("a[1]", "a[1]", true)]
    [InlineData("a[12]", "a2", true)]
    [InlineData(@"a\*", "ab", false)]
    public void A_pattern_finds_a_key_by_its_name_and_by_its_escapes(string typed, string name, bool matches)
    {
        var (pattern, key) = (new TypedPattern(typed), Encoding.UTF8.GetBytes(name));
        Assert.Equal(matches, GlobPattern.Matches(pattern.Glob, key) && pattern.Matches(key));
    }

    /// <summary>This node runs no verbs, so a request that passes the check of its rights gets 404.</summary>
    [Theory]
    [InlineData("~app:* +@all", "keys=app:*", true)]
    [InlineData("~app:* +@all", "keys=app:user:?", true)]
    [InlineData("~a?p +@all", "keys=app", true)]
    [InlineData("~app:* +@all", "keys=ap*", false)]
    [InlineData("~app:* +@all", "keys=app[:x]*", false)]
    [InlineData("~a?p +@all", "keys=a*p", false)]
    [InlineData("%W~app:* +@all", "keys=app:*", false)]
    [InlineData("~app:* +@all -dump", "keys=app:*", false)]
    [InlineData("~app:* +scan +time (~other:* +@all)", "keys=app:*", false)]
    [InlineData("~app:* +@all db=0,1", "keys=app:*&db=1", true)]
    [InlineData("~app:* +@all db=0,1", "keys=app:*", false)]
    [InlineData("+time sqlite-read:shop", "sqlite=shop&table=t", true)]
    [InlineData("+time bucket:shop", "sqlite=shop", false)]
    [InlineData("+time sqlite:shop", "bucket=shop", false)]
    [InlineData("~journal:a:* +@all", "journal=a", true)]
    [InlineData("~journal:a:* +@all", "journal=b", false)]
    public async Task The_archive_opens_only_for_data_that_the_caller_may_read_now(string rules, string data, bool isAllowed)
    {
        Assert.Equal("OK", (await RunAsync(node.Admin, 0, $"ACL SETUSER finder reset on >p http:view {rules}"))[0].Text);
        foreach (string route in (string[])["GET find", "GET undo", "POST undo"])
        {
            using var request = new HttpRequestMessage(new(route.Split(' ')[0]), $"archive/{route.Split(' ')[1]}?{data}&since=1&until=2");
            request.Headers.Authorization = new("Bearer", "finder:p");
            using var response = await node.Admin.SendAsync(request);
            Assert.Equal((route, isAllowed ? HttpStatusCode.NotFound : HttpStatusCode.Forbidden), (route, response.StatusCode));
        }
    }

    [Fact]
    public async Task A_preview_names_the_commands_that_change_the_cluster_and_runs_none()
    {
        await RunAsync(node.Admin, 11, "SET a 1");
        string[] commands =
        [
            "SET b 1", "SELECT 11", "FLUSHDB", "CLUSTER RESHARD STATUS", "CONFIG SET archive.keep-for 14d", "CONFIG SET requirepass hidden",
            "CONFIG SET cluster.archive.keep-for soon", "CONFIG SET",
        ];
        using var response = await node.Admin.PostAsJsonAsync("commands/effects", new CommandsRequest(commands));
        var effects = (await ReadAsync<CommandEffectsDocument>(response)).Effects;
        Assert.Equal([2, 4, 5, 6], effects.Select(effect => effect.Index));
        Assert.Equal(1, effects[0].Keys);
        Assert.Equal([new("archive.keep-for", NeedsRestart: true, "7d", "14d")], effects[1].Settings!);
        Assert.Equal([new("requirepass", NeedsRestart: false)], effects[2].Settings!);
        Assert.Contains("soon", effects[3].Refusal);
        var replies = await RunAsync(node.Admin, 11, "DBSIZE", "CONFIG GET archive.keep-for");
        Assert.Equal(("1", "7d"), (replies[0].Text, replies[1].Items![1].Text));
    }

    [Fact]
    public async Task Every_setting_has_an_explanation()
    {
        var config = await GetAsync<ConfigDocument>(node.Admin, "config");
        Assert.Empty(config.Settings.Where(row => string.IsNullOrEmpty(row.Text)).Select(row => row.Key));
    }

    [Fact]
    public async Task Every_file_is_embedded_and_comes_with_the_policy()
    {
        foreach (string file in Directory.GetFiles(Repository.Path("src", "Cluster.Server", "Console")))
        {
            using var response =
                await node.Admin.GetAsync(Path.GetFileName(file) is not "index.html" and var name ? $"/console/{name}" : "/");
            Assert.Equal(await File.ReadAllTextAsync(file), await response.Content.ReadAsStringAsync());
            Assert.StartsWith("default-src 'none'", response.Headers.GetValues("Content-Security-Policy").Single());
        }
    }

    [Theory]
    [InlineData("RESET")]
    [InlineData("multi")]
    [InlineData("WATCH app:ran")]
    [InlineData("SELECT 2")]
    [InlineData("\"\\x41UTH\" default x")]
    [InlineData("hello 2 auth default x")]
    [InlineData("SUBSCRIBE a b")]
    [InlineData("GET \"open")]
    [InlineData(" ")]
    public async Task A_request_with_an_unfit_command_runs_nothing(string line)
    {
        using var response = await PostAsync(node.App, 0, "SET app:ran 1", line);
        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Equal("nil", (await RunAsync(node.App, 0, "GET app:ran"))[0].Type);
    }

    [Fact]
    public async Task Long_and_deep_replies_are_cut_and_the_next_one_is_whole()
    {
        var replies = await RunAsync(node.Admin, 1, "SETRANGE long 999999 x", "GET long",
            "EVAL 'local t = {} for i = 1, 50 do t = {t} end return t' 0",
            "EVAL 'local t = {} for i = 1, 50000 do t[i] = {i, \"x\"} end return t' 0", "ECHO end");
        Assert.Equal(1_000_000 - ReplyReader.StringBytesMax, replies[1].Omitted);
        Assert.Equal(50_000, replies[3].Items!.Length + replies[3].Omitted);
        Assert.Equal("end", replies[4].Text);
    }

    [Theory]
    [InlineData("list", "'rpush', k, i")]
    [InlineData("set", "'sadd', k, i")]
    [InlineData("hash", "'hset', k, i, 'v'")]
    [InlineData("zset", "'zadd', k, 1, i")]
    [InlineData("stream", "'xadd', k, i, 'f', 'v'")]
    public async Task The_parts_of_a_value_have_every_element(string type, string call)
    {
        await RunAsync(node.Admin, 2, $"EVAL \"local k = KEYS[1] for i = 1, 500 do redis.call({call}) end\" 1 {type}");
        var seen = new List<string>();
        for (string? more = ""; more is not null;)
        {
            var part = await GetAsync<ValueDocument>(node.Admin, $"keys/value?db=2&key={type}{more}");
            seen.AddRange(part.Rows.Select(row => row[0]));
            more = part.Next is null ? null : $"&cursor={part.Next}";
        }

        Assert.Equal((500, 500), (seen.Count, seen.Distinct().Count()));
        var listed = (await GetAsync<KeyListDocument>(node.Admin, $"keys?db=2&type={type}")).Keys.Single();
        Assert.Equal((type, type), (listed.Key, listed.Type));
    }

    [Fact]
    public async Task A_list_has_sizes_and_expiry_as_far_as_the_user_may_ask_for_them()
    {
        await RunAsync(node.Admin, 7, $"SET large {new string('x', 10_000)}", "SET brief x EX 5000");
        var keys = (await GetAsync<KeyListDocument>(node.Admin, "keys?db=7&count=1000")).Keys;
        Assert.InRange(keys[0].TtlMs!.Value, 4_000_000, 5_001_000);
        Assert.InRange(keys[1].Bytes!.Value, 10_000, 11_000);

        using var lister = await SignInAsync("-memory");
        var only = (await GetAsync<KeyListDocument>(lister, "keys?db=7&key=large")).Keys;
        Assert.Equal([new("large", "string", Bytes: null, TtlMs: -1)], only);
        Assert.Equal(HttpStatusCode.Forbidden, (await node.App.GetAsync("keys?db=7&key=large")).StatusCode);
    }

    [Fact]
    public async Task Of_concurrent_writes_with_the_same_check_exactly_one_runs()
    {
        await RunAsync(node.App, 8, "HSET app:h f old");
        var responses = await Task.WhenAll(Enumerable.Range(0, 8).Select(writer => node.App.PostAsJsonAsync(
            "commands?db=8", new CommandsRequest([$"HSET app:h f {writer}"], "app:h", [new("HGET app:h f", "old")]))));
        Assert.Equal([200, .. Enumerable.Repeat(409, 7)], responses.Select(response => (int)response.StatusCode).Order());
        int winner = Array.FindIndex(responses, response => response.IsSuccessStatusCode);
        Assert.Equal($"{winner}", (await RunAsync(node.App, 8, "HGET app:h f"))[0].Text);
    }

    [Theory]
    [InlineData("-multi", "SET k 1", HttpStatusCode.Forbidden)]
    [InlineData("-watch", "SET k 1", HttpStatusCode.Forbidden)]
    [InlineData("-del", "DEL k", HttpStatusCode.Forbidden)]
    [InlineData("+@all", "DISCARD", HttpStatusCode.BadRequest)]
    public async Task A_checked_write_never_runs_outside_its_transaction(string rule, string first, HttpStatusCode status)
    {
        using var editor = await SignInAsync(rule);
        var request = new CommandsRequest([first, "SET k 2"], "k", [new("GET k", null)]);
        using var response = await editor.PostAsJsonAsync("commands?db=9", request);
        Assert.Equal((status, "nil"), (response.StatusCode, (await RunAsync(node.Admin, 9, "GET k"))[0].Type));
    }

    [Fact]
    public async Task A_preview_moves_nothing_and_only_an_administrator_changes_the_cluster()
    {
        var preview = await GetAsync<ReshardPreview>(node.Admin, "reshard?goal=count&subject=256");
        Assert.Equal((1, 256), (preview.Move, preview.Lines.Count(line => line.StartsWith("creates shard", StringComparison.Ordinal))));
        Assert.True((await GetAsync<ReshardPreview>(node.Admin, "reshard?goal=split&subject=1")).CanBegin);
        Assert.False((await GetAsync<ReshardPreview>(node.Admin, "reshard?goal=whole&subject=1")).CanBegin);
        string[] mistakes = ["goal=split&subject=1&move=0", "goal=cancel&subject=1&move=1", "goal=count&subject=single&move=1"];
        foreach (string wrong in mistakes)
            Assert.Equal(HttpStatusCode.BadRequest, (await node.Admin.PostAsync($"reshard?{wrong}", null)).StatusCode);

        using var withoutCommands = await SignInAsync("http:admin -cluster");
        foreach (var user in new[] { node.App, withoutCommands })
        {
            foreach (string order in new[] { "replace?node=node-1", "forget?node=node-1", "reshard?goal=count&subject=2&move=1" })
                Assert.Equal(HttpStatusCode.Forbidden, (await user.PostAsync(order, null)).StatusCode);
            Assert.Equal(HttpStatusCode.Forbidden, (await user.DeleteAsync("reshard?move=1")).StatusCode);
        }

        Assert.StartsWith("move=0 ", (await RunAsync(node.Admin, 0, "CLUSTER RESHARD STATUS"))[0].Text);
    }

    [Fact]
    public async Task Key_patterns_hold_on_every_route()
    {
        await RunAsync(node.Admin, 3, "CONFIG SET slowlog-log-slower-than 0");
        await RunAsync(node.Admin, 3, "MSET secret 1 secret:gone 1 app:1 1 app:gone 1", "HSET app:hash f v", "DEL secret:gone app:gone");
        await RunAsync(node.Admin, 3, "CONFIG SET slowlog-log-slower-than -1");
        node.WaitForArchive(3);
        for (int i = 0; i < 20; i++) await RunAsync(node.Admin, 3, [.. Enumerable.Repeat("GET secret", 100)]);
        Assert.Contains((await GetAsync<LoadDocument>(node.Admin, "load")).Nodes[0].HotKeys, hot => hot is { Key: "secret", Database: 3 });
        foreach (string route in new[] { "load", "load?view=local", "load/large-keys?view=local", "keys?db=3", "archive/changes?db=3" })
        {
            Assert.Contains("secret", await node.Admin.GetStringAsync(route));
            Assert.DoesNotContain("secret", await node.App.GetStringAsync(route));
        }

        Assert.Null((await GetAsync<LoadDocument>(node.App, "load")).Nodes[0].Clients);
        Assert.StartsWith("NOPERM", (await RunAsync(node.App, 3, "GET secret"))[0].Text);
        long lsn = (await GetAsync<KeyChangesDocument>(node.App, "archive/changes?db=3")).Changes.Single().Lsn;
        string[] denied = ["keys/value?key=secret", "archive/changes?key=secret", "archive/value?key=secret", "archive/value?key=app:hash"];
        foreach (string route in denied)
            Assert.Equal(HttpStatusCode.Forbidden, (await node.App.GetAsync($"{route}&db=3&lsn={lsn}")).StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, (await node.App.PostAsync($"archive/restore-key?key=read:1&lsn={lsn}", null)).StatusCode);
    }

    [Fact]
    public async Task A_user_without_SELECT_reaches_no_other_database_on_any_route()
    {
        await RunAsync(node.Admin, 10, $"SET elsewhere {new string('x', 500_000)}");
        node.WaitForArchive(10);
        for (int i = 0; i < 20; i++) await RunAsync(node.Admin, 10, [.. Enumerable.Repeat("STRLEN elsewhere", 100)]);
        long lsn = (await GetAsync<KeyChangesDocument>(node.Admin, "archive/changes?db=10&key=elsewhere")).Changes.Single().Lsn;
        using var confined = await SignInAsync("-select");
        foreach (string route in new[] { "load", "load/large-keys" })
        {
            Assert.DoesNotContain("elsewhere", await confined.GetStringAsync(route));
            Assert.Contains("elsewhere", await node.Admin.GetStringAsync(route));
        }

        string version = $"db=10&key=elsewhere&lsn={lsn}";
        foreach (string route in new[] { "keys", "keys/value", "archive/changes", "archive/value" })
            Assert.Equal(HttpStatusCode.Forbidden, (await confined.GetAsync($"{route}?{version}")).StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, (await confined.GetAsync("archive/changes?db=10")).StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, (await confined.PostAsync($"archive/restore-key?{version}&replace=true", null)).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await confined.GetAsync("archive/changes?db=0")).StatusCode);
    }

    [Fact]
    public async Task Of_requests_with_the_same_ID_exactly_one_runs()
    {
        using var browser = new HttpClient { BaseAddress = node.Admin.BaseAddress };
        browser.DefaultRequestHeaders.Add(RepeatGuard.Header, $"{Guid.NewGuid():N}");
        var responses = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => PostAsync(browser, 11, "INCR once")));
        Assert.Equal([200, 422, 422, 422], responses.Select(response => (int)response.StatusCode).Order());
        Assert.Equal("1", (await RunAsync(node.Admin, 11, "GET once"))[0].Text);
    }

    [Theory]
    [InlineData(4, "SETRANGE app:k 299999 x", 300_000)]
    [InlineData(5, "EVAL \"for i = 1, 5000 do redis.call('rpush', KEYS[1], i) end\" 1 app:k", 5000)]
    public async Task A_large_key_comes_back_whole_and_replaces_only_on_request(int database, string create, long length)
    {
        await RunAsync(node.App, database, create, "EXPIRE app:k 5000");
        await RunAsync(node.App, database, "FLUSHDB");
        await RunAsync(node.App, database, "SET app:k newer");
        node.WaitForArchive(database);
        string key = $"db={database}&key=app:k";
        var changes = (await GetAsync<KeyChangesDocument>(node.App, $"archive/changes?{key}")).Changes;
        Assert.Equal(["set", "flushdb", "set"], changes.Take(3).Select(change => change.Change));
        Assert.Empty((await GetAsync<KeyChangesDocument>(node.App, $"archive/changes?{key}&until=1000")).Changes);
        string version = $"{key}&lsn={changes[1].Lsn - 1}";
        var past = await GetAsync<ValueDocument>(node.App, $"archive/value?{version}");

        Assert.Equal(HttpStatusCode.Conflict, (await node.App.PostAsync($"archive/restore-key?{version}", null)).StatusCode);
        Assert.Equal("newer", (await RunAsync(node.App, database, "GET app:k"))[0].Text);
        Assert.Equal(HttpStatusCode.OK, (await node.App.PostAsync($"archive/restore-key?{version}&replace=true", null)).StatusCode);
        var now = await GetAsync<ValueDocument>(node.App, $"keys/value?{key}");
        Assert.Equal((length, length), (past.Length, now.Length));
        Assert.Equal(past.Rows, now.Rows);
        Assert.InRange(now.TtlMs!.Value, 4_000_000, 5_001_000);
        Assert.Equal("1", (await RunAsync(node.App, database, "DBSIZE"))[0].Text);
    }

    [Fact]
    public async Task A_hash_comes_back_with_the_expiry_of_its_fields()
    {
        await RunAsync(node.Admin, 6, "HSET h f v", "HEXPIRE h 5000 FIELDS 1 f");
        await RunAsync(node.Admin, 6, "DEL h");
        node.WaitForArchive(6);
        long lsn = (await GetAsync<KeyChangesDocument>(node.Admin, "archive/changes?db=6")).Changes.Single().Lsn - 1;
        Assert.Equal([["f", "v"]], (await GetAsync<ValueDocument>(node.Admin, $"archive/value?db=6&key=h&lsn={lsn}")).Rows);
        await ReadAsync<CommandReply>(await node.Admin.PostAsync($"archive/restore-key?db=6&key=h&lsn={lsn}", null));
        Assert.InRange((await RunAsync(node.Admin, 6, "HTTL h FIELDS 1 f"))[0].Items![0].ToNumber(), 4000, 5001);
    }

    [Fact]
    public async Task An_anonymous_caller_gives_no_order_that_the_client_port_would_refuse()
    {
        await RunAsync(node.App, 0, "ACL SETUSER default >locked");
        using var locked = await node.Admin.PostAsync("drain?node=node-1", null);
        await RunAsync(node.App, 0, "ACL SETUSER default nopass");
        using var open = await node.Admin.PostAsync("drain?node=node-1&lose-copies=true", null);
        Assert.Equal(HttpStatusCode.Unauthorized, locked.StatusCode);
        Assert.Contains("only node", await open.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Top_prints_the_overview_once()
    {
        var output = new StringWriter();
        Assert.Equal(0, await ClusterProgram.RunAsync(["top", "--once", "--http", node.Admin.BaseAddress!.Authority], output, output));
        Assert.Matches(@"(?s)One node holds the only copy.*\nnode-1 +\w+ +3/3 .*\n2 +node-1 ", output.ToString());
    }

    private async Task<HttpClient> SignInAsync(string rule)
    {
        await RunAsync(node.Admin, 0, $"ACL SETUSER other reset on >p http:view ~* +@all {rule}");
        var client = new HttpClient { BaseAddress = node.Admin.BaseAddress };
        client.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("other:p"u8));
        return client;
    }

    private static async Task<T> GetAsync<T>(HttpClient client, string route) => await ReadAsync<T>(await client.GetAsync(route));

    private static Task<HttpResponseMessage> PostAsync(HttpClient client, int database, params string[] commands) =>
        client.PostAsJsonAsync($"commands?db={database}", new CommandsRequest(commands));

    private static async Task<CommandReply[]> RunAsync(HttpClient client, int database, params string[] commands) =>
        (await ReadAsync<CommandsDocument>(await PostAsync(client, database, commands))).Replies;

    private static async Task<T> ReadAsync<T>(HttpResponseMessage response)
    {
        Assert.True(response.IsSuccessStatusCode, $"{response.StatusCode}: {await response.Content.ReadAsStringAsync()}");
        return ApiJson.Read<T>(await response.Content.ReadAsByteArrayAsync());
    }
}
