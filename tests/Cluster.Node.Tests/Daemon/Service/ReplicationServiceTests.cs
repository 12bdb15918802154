using System.Net;
using System.Net.Sockets;
using Cluster.Server.Settings;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Daemon.Configuration;
using Cluster.Sqlite.Daemon.Service;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Node.Tests.Daemon.Service;

/// <summary>In the texts of these tests, @ stands for the test's folder and ' for a double quote.</summary>
public sealed class ReplicationServiceTests : IAsyncLifetime
{
    private const string OneDatabase = "dbs: [{ path: @/a.db, monitor-interval: 20ms, replica: { path: @/r } }]";

    private readonly string _folder = Directory.CreateTempSubdirectory("cluster-sqlite-").FullName;
    private ReplicationService? _service;

    public Task InitializeAsync()
    {
        Write("@/a.db");
        return File.WriteAllTextAsync(Expand("@/c.yml"), "\uFEFF" + Expand(OneDatabase));
    }

    public async Task DisposeAsync()
    {
        if (_service is not null) await _service.StopAsync(default);
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task The_control_API_replies_with_the_bytes_of_the_family()
    {
        const string A = "{'path':'@/a.db'}", Register = "{'path':'@/a.db','replica_url':'file://@/r'}";
        await StartAsync("");
        Assert.Equal("200 {'databases':[]}\n", await SendAsync("list"));
        Assert.Equal("404 {'error':'database not found'}\n", await SendAsync("txid?path=@/a.db"));
        Assert.Equal("404 {'error':'database not found: @/a.db'}\n", await SendAsync("sync", A));
        Assert.Equal("400 {'error':'replica_url required'}\n", await SendAsync("register", A));
        Assert.Equal("200 {'status':'registered','path':'@/a.db'}\n", await SendAsync("register", Register));
        Assert.Equal("200 {'status':'already_exists','path':'@/a.db'}\n", await SendAsync("register", Register));
        Assert.Contains("the same replica", await SendAsync("register", Register.Replace("a.db", "b.db")));

        const string Wait = "{'Path':'sqlite://@/a.db','wait':true,'timeout':90}";
        Assert.Equal("200 {'status':'synced','path':'@/a.db','txid':1,'replicated_txid':1}\n", await SendAsync("sync", Wait));
        Assert.Equal("200 {'status':'no_change','path':'@/a.db','txid':1,'replicated_txid':1}\n", await SendAsync("sync", Wait));
        Write("@/a.db");
        Assert.Equal("200 {'status':'synced_local','path':'@/a.db','txid':2,'replicated_txid':1}\n", await SendAsync("sync", A));
        Assert.Equal("200 {'txid':2}\n", await SendAsync("txid?path=@/a.db"));
        Assert.Matches(
            @"^200 {'databases':\[{'path':'@/a.db','status':'replicating','last_sync_at':'[-:.T\d]+Z'}]}", await SendAsync("list"));
        Assert.Matches(@"{'version':'.+','pid':\d+,'uptime_seconds':\d+,'started_at':'.+Z','database_count':1}", await SendAsync("info"));

        Assert.Equal("500 {'error':'database already enabled: @/a.db'}\n", await SendAsync("start", A));
        Assert.Equal("200 {'status':'stopped','path':'@/a.db'}\n", await SendAsync("stop", A));
        Assert.Contains("replicate_replicated_txid{db='@/a.db'} 2\n", await SendAsync("metrics"));
        Assert.Equal("409 {'error':'database not open: @/a.db'}\n", await SendAsync("sync", A));
        Assert.Equal("200 {'status':'started','path':'@/a.db'}\n", await SendAsync("start", A));
        Assert.Equal("200 {'status':'unregistered','path':'@/a.db'}\n", await SendAsync("unregister", A));
        Assert.Equal("200 {'status':'unregistered','path':'/é\\u0026'}\n", await SendAsync("unregister", "{'path':'/é&'}"));

        Assert.Equal("405 Method Not Allowed\n", await SendAsync("sync"));
        Assert.Equal("404 404 page not found\n", await SendAsync("other"));
        Assert.Equal("400 {'error':'path required'}\n", await SendAsync("stop", "{}"));
        foreach (string body in (string[])["", "{", "[]", "{'path':1}", "{'path':'a','timeout':1.5}"])
            Assert.StartsWith("400 {'error':'invalid request body','details':", await SendAsync("sync", body));
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task The_socket_is_private_and_replaces_neither_a_file_nor_a_live_socket()
    {
        File.WriteAllText(Expand("@/s"), "");
        Assert.Contains("not a socket", (await Assert.ThrowsAsync<SettingsException>(() => StartAsync(""))).Message);
        File.Delete(Expand("@/s"));
        await StartAsync("");
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, new FileInfo(Expand("@/s")).UnixFileMode);
        Assert.Contains("in use", (await Assert.ThrowsAsync<SettingsException>(() => StartAsync(""))).Message);
        Assert.StartsWith("200", await SendAsync("info"));
    }

    [Fact]
    public async Task A_second_release_with_a_command_starts_and_takes_over_the_database_and_the_socket()
    {
        await StartAsync(OneDatabase);
        var first = _service!;
        await StartAsync(OneDatabase + "\nexec: app");
        Assert.Empty(_service!.Databases.Problems);
        Assert.True(await first.StopAsync(default));
        Write("@/a.db");
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(90));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!(await RunAsync("sync -wait -socket @/s @/a.db")).Contains("'replicated_txid': 2"))
            await timer.WaitForNextTickAsync(patience.Token);
    }

    [Fact]
    public async Task The_socket_verbs_control_a_running_replicator()
    {
        await StartAsync("");
        Assert.Contains("'status': 'registered'", await RunAsync("register -socket @/s -replica @/r @/a.db"));
        Assert.Contains("'replicated_txid': 1", await RunAsync("sync --wait -timeout=1m30s -socket=@/s @/a.db"));
        Assert.Contains("'status': 'stopped'", await RunAsync("stop @/a.db --socket @/s"));
        Assert.Contains("@/a.db [stopped] (last sync: 2", await RunAsync("list -socket @/s"));
        Assert.Equal("1 cluster: sync failed: database not open: @/a.db\n", await RunAsync("sync -socket @/s @/a.db"));
        Assert.Contains("'status': 'started'", await RunAsync("start -socket @/s @/a.db"));
        Assert.Contains("already being replicated", await RunAsync("reset -config @/c.yml @/a.db"));
        Assert.Contains("'status': 'unregistered'", await RunAsync("unregister -socket @/s @/a.db"));
        Assert.Contains("'database_count': 0", await RunAsync("info -json -socket @/s"));
    }

    [Fact]
    public async Task A_reset_continues_after_the_position_of_the_replica()
    {
        Assert.EndsWith("@/a.db  file     @/r\n", await RunAsync("databases -config @/c.yml"));
        Assert.StartsWith("0 ", await RunAsync("replicate -once @/a.db file://@/r"));
        Assert.Matches("ok +0000000000000001", await RunAsync("status -config @/c.yml"));
        Assert.StartsWith("0 ", await RunAsync("reset -config @/c.yml @/a.db"));
        Assert.Contains("not initialized", await RunAsync("status -config @/c.yml @/a.db"));
        Assert.StartsWith("0 ", await RunAsync("replicate -config @/c.yml -once -force-snapshot -enforce-retention"));
        Assert.True(File.Exists(Expand("@/r/ltx/9/0000000000000001-0000000000000001.ltx")));
    }

    [Fact]
    public async Task The_databases_of_a_lost_folder_are_restored_from_their_replicas()
    {
        File.WriteAllText(Expand("@/c.yml"), Expand("dbs: [{ dir: @/d, pattern: '*.db', recursive: true, replica: { path: @/r } }]"));
        Directory.CreateDirectory(Expand("@/d/sub"));
        string[] databases = ["@/d/b.db", "@/d/sub/c d.db"];
        Array.ForEach(databases, Write);
        Assert.StartsWith("0 ", await RunAsync("replicate -once -config @/c.yml"));
        Directory.Delete(Expand("@/d"), recursive: true);
        Assert.StartsWith("0 ", await RunAsync("replicate -once -restore-if-db-not-exists -config @/c.yml"));
        Assert.All(databases, path => Assert.True(SqliteConnection.IsDatabase(Expand(path))));
    }

    [Fact]
    public async Task A_database_is_healthy_only_while_it_exists()
    {
        await StartAsync(OneDatabase.Replace("a.db", "b.db"));
        Assert.Contains("replicate_healthy{db='@/b.db'} 0", await SendAsync("metrics"));
        Write("@/b.db");
        await UntilAsync("metrics", "replicate_healthy{db='@/b.db'} 1");
        await UntilAsync("list", "last_sync_at");
        File.Delete(Expand("@/b.db"));
        await UntilAsync("health/ready", "503 not ready: @/b.db: the database was deleted");
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task A_link_within_a_folder_is_not_a_second_database()
    {
        File.CreateSymbolicLink(Expand("@/current.db"), "a.db");
        File.WriteAllText(Expand("@/c.yml"), Expand("dbs: [{ dir: @, pattern: '*.db', replica: { path: @/r } }]"));
        Assert.EndsWith("location\n@/a.db  file     @/r/a.db\n", await RunAsync("databases -config @/c.yml"));
    }

    [Fact]
    public async Task Enforcing_retention_writes_a_snapshot_that_is_due()
    {
        Assert.Contains("wrote a snapshot", await RunAsync("replicate -once -enforce-retention -log-level info @/a.db @/r"));
        Assert.DoesNotContain("wrote a snapshot", await RunAsync("replicate -once -enforce-retention -log-level info @/a.db @/r"));
    }

    [Theory]
    [InlineData("replicate -restore-if-db-not-exists -exec true @/empty.db file://@/r")]
    [InlineData("restore -if-db-not-exists -if-replica-exists -o @/empty.db file://@/r")]
    public async Task An_empty_file_is_replaced_once_there_is_something_to_restore(string line)
    {
        File.WriteAllBytes(Expand("@/empty.db"), []);
        Assert.StartsWith("0 ", await RunAsync(line));
        Assert.True(File.Exists(Expand("@/empty.db")));
        Assert.StartsWith("0 ", await RunAsync("replicate -once @/a.db @/r"));
        Assert.StartsWith("0 ", await RunAsync(line));
        Assert.True(SqliteConnection.IsDatabase(Expand("@/empty.db")));
    }

    [Fact]
    public async Task The_replica_of_another_database_is_refused_before_the_command_runs_unless_its_TXID_is_named()
    {
        Write("@/b.db");
        Assert.StartsWith("0 ", await RunAsync("replicate -once @/a.db @/r"));
        Assert.Matches("(?s)^1 .*-supersede 0000000000000001", await RunAsync("replicate -exec @/none @/b.db @/r"));
        Assert.StartsWith("0 ", await RunAsync("replicate -once -supersede 0000000000000001 @/b.db @/r"));
        Assert.Matches("(?s)^1 .*-supersede 0000000000000002", await RunAsync("replicate -once -supersede 0000000000000001 @/a.db @/r"));
        Assert.StartsWith("0 ", await RunAsync("replicate -once @/c.db @/r"));
        Assert.True(SqliteConnection.IsDatabase(Expand("@/c.db")));
    }

    [Fact]
    public async Task In_a_folder_the_flag_names_its_database_and_a_deleted_one_stays_deleted()
    {
        File.WriteAllText(Expand("@/c.yml"), Expand("dbs: [{ dir: @, pattern: '*.db', replica: { path: @/r } }]"));
        Write("@/b.db");
        Assert.StartsWith("0 ", await RunAsync("replicate -once -config @/c.yml"));
        foreach (string file in Directory.GetFiles(_folder, "*.db*")) File.Delete(file);
        Write("@/a.db");
        Assert.Contains("name one", await RunAsync("replicate -once -config @/c.yml -supersede 0000000000000001"));
        Assert.StartsWith("1 ", await RunAsync("replicate -once -config @/c.yml"));
        Assert.StartsWith("0 ", await RunAsync("replicate -once -config @/c.yml -supersede @/a.db=0000000000000001"));
        Assert.False(File.Exists(Expand("@/b.db")));
    }

    [Fact]
    public async Task Health_fails_when_another_replicator_has_continued_the_replica()
    {
        await StartAsync(OneDatabase);
        Assert.StartsWith("0 ", await RunAsync("sync -wait -socket @/s @/a.db"));
        Write("@/b.db");
        Assert.StartsWith("0 ", await RunAsync("replicate -once -supersede 0000000000000001 @/b.db @/r"));
        await UntilAsync("health/ready", "-supersede 0000000000000002");
    }

    [Theory]
    [InlineData("ltx file://@/none", "does not exist")]
    [InlineData("register -socket @/s -replica s3//b @/a.db", "not 's3//'")]
    [InlineData("list -socket @/s -timeout soon", "expected a duration")]
    [InlineData("replicate @/a.db", "must specify a replica URL")]
    [InlineData("replicate -confg @/c.yml", "Did you mean `--config`?")]
    [InlineData("replicate -config @/none.yml", "config file not found")]
    [InlineData("replicate -config @/c.yml @/a.db @/r", "-config flag")]
    [InlineData("replicate -once -exec true @/a.db @/r", "cannot be used with exec")]
    [InlineData("replicate -force-snapshot @/a.db @/r", "need -once")]
    [InlineData("replicate -supersede 12 @/a.db @/r", "16 hexadecimal digits")]
    [InlineData("replicate -once @/none.db @/r", "does not exist")]
    [InlineData("replicate @/c.yml @/r", "not a SQLite database")]
    [InlineData("replicate -exec @/none @/a.db @/r", "cannot start")]
    [InlineData("list -socket @/s", "cannot connect to @/s")]
    public async Task A_wrong_call_exits_with_1_and_names_the_cause(string line, string cause)
    {
        string result = await RunAsync(line);
        Assert.StartsWith("1 ", result);
        Assert.Contains(cause, result);
    }

    [Fact]
    public async Task A_watch_follows_created_and_deleted_databases_until_the_stop()
    {
        await StartAsync("dbs: [{ dir: @/d, pattern: '*', recursive: true, watch: true, replica: { path: @/r } }]");
        Directory.CreateDirectory(Expand("@/d/sub"));
        File.WriteAllText(Expand("@/d/notes"), "not a database");
        Write("@/d/sub/b.db");
        await UntilAsync("list", "last_sync_at");
        Assert.True(Directory.Exists(Expand("@/r/sub/b.db/ltx/0")));
        File.Delete(Expand("@/d/sub/b.db"));
        await UntilAsync("list", "[]");

        Write("@/d/last.db");
        Assert.True(await Interlocked.Exchange(ref _service, null)!.StopAsync(default));
        Assert.True(Directory.Exists(Expand("@/r/last.db/ltx/0")));
    }

    [Fact]
    public void A_folder_omits_the_unfinished_output_of_a_restore()
    {
        Write("@/b.db.0123456789abcdef.tmp");
        var config = SqliteConfigReader.Read("f", Expand("dbs: [{ dir: @, pattern: '*', replica: { path: @/r } }]"), null);
        Assert.Equal(Expand("@/a.db"), Assert.Single(config.Discover()).Path);
    }

    [Theory]
    [InlineData("url: 's3://b/x/y'", "bucket: b, path: /x//y")]
    [InlineData("url: 's3://b/x'", "bucket: b, path: ./x")]
    public async Task Two_spellings_of_one_replica_are_rejected(string first, string second)
    {
        string yaml = $$"""dbs: [{ path: @/a.db, replica: { {{first}} } }, { path: @/b.db, replica: { {{second}} } }]""";
        var config = SqliteConfigReader.Read("f", Expand(yaml), null);
        var error = await Assert.ThrowsAsync<SettingsException>(() => config.DiscoverForWritingAsync(default));
        Assert.Contains("the same replica", error.Message);
    }

    [Fact]
    public async Task Health_fails_while_the_replica_cannot_be_written()
    {
        string obstacle = Directory.CreateDirectory(Expand("@/r/ltx/0/0000000000000001-0000000000000001.ltx")).FullName;
        await StartAsync("sync-interval: 20ms\n" + OneDatabase);
        await UntilAsync("health/ready", "503 not ready: @/a.db: ");
        Assert.Equal("200 started\n", await SendAsync("health/started"));
        Assert.Contains("replicate_healthy{db='@/a.db'} 0", await SendAsync("metrics"));
        Directory.Delete(obstacle);
        await UntilAsync("health/ready", "200 ready");
    }

    [Fact]
    public async Task The_heartbeat_is_sent_once_per_interval_and_only_after_a_sync()
    {
        int beats = 0;
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var server = await HttpServer.StartAsync(socket.LocalEndPoint!, Count, _ => socket);
        await StartAsync("");
        var url = new Uri($"http://{socket.LocalEndPoint}/");
        var heartbeat = new Cluster.Sqlite.SqliteHeartbeat(url, TimeSpan.FromHours(1), _service!.Databases.Statuses, NullLogger.Instance);
        (string Verb, int Beats)[] steps = [("list", 0), ("register -replica @/r @/a.db", 0), ("sync -wait @/a.db", 1), ("list", 1)];
        foreach (var step in steps)
        {
            Assert.StartsWith("0 ", await RunAsync($"{step.Verb} -socket @/s -timeout 90"));
            await heartbeat.SendIfDueAsync(default);
            Assert.Equal(step.Beats, beats);
        }

        Task Count(HttpContext context) => context.Response.WriteAsync($"{++beats}");
    }

    [Fact]
    public async Task The_service_is_not_ready_until_it_has_started()
    {
        Assert.Equal(["starting"], new ReplicationService(NullLogger.Instance).Databases.Problems);
        await StartAsync("");
        Assert.Equal("200 ready\n", await SendAsync("health/ready"));
    }

    [Theory]
    [InlineData("restore -o @/out.db", "1 cluster: .*/typo: the cluster has no database of that name")]
    [InlineData("ltx", "1 cluster: .*/typo: the cluster has no database of that name")]
    [InlineData("validate", "1 cluster: .*/typo: the cluster has no database of that name")]
    [InlineData("restore -if-replica-exists -o @/out.db", "0 no matching backups")]
    public async Task An_unknown_database_of_a_cluster_is_reported_as_such(string verb, string expected)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var node = await HttpServer.StartAsync(
            socket.LocalEndPoint!, context => context.Response.WriteAsync(Expand("{'files':[]}")), _ => socket);
        Assert.Matches(expected, await RunAsync($"{verb} cluster://{socket.LocalEndPoint}/typo"));
    }

    private string Expand(string text) => text.Replace("@", _folder).Replace('\'', '"');

    private string Shorten(string text) => text.Replace(_folder, "@").Replace('"', '\'');

    private void Write(string path)
    {
        using var connection = SqliteConnection.Open(Expand(path), TimeSpan.FromSeconds(90), create: true);
        connection.Execute($"CREATE TABLE t{Guid.NewGuid():N}(v)");
    }

    /// <summary>Databases that are registered later sync only on request.</summary>
    private async Task StartAsync(string yaml)
    {
        var config = SqliteConfigReader.Read("f", Expand(yaml), null);
        config = config with { SocketPath = Expand("@/s"), Defaults = new() { IsManual = true } };
        _service = await ReplicationService.StartAsync(config, NullLogger.Instance, default);
    }

    private async Task<string> RunAsync(string line)
    {
        var (output, errors) = (new StringWriter(), new StringWriter());
        int code = await ClusterProgram.RunAsync(["sqlite", .. line.Split(' ').Select(Expand)], output, errors);
        return Shorten($"{code} {output}{errors}");
    }

    private async Task<string> SendAsync(string route, string? body = null)
    {
        using var client = ControlSocket.CreateClient(Expand("@/s"));
        using var reply = await (body is null ? client.GetAsync(Expand(route)) : client.PostAsync(route, new StringContent(Expand(body))));
        return Shorten($"{(int)reply.StatusCode} {await reply.Content.ReadAsStringAsync()}");
    }

    private async Task UntilAsync(string route, string text)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(90));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!(await SendAsync(route)).Contains(text)) await timer.WaitForNextTickAsync(patience.Token);
    }
}
