using Cluster.Scenarios.Applications;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Import;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>`cluster import --follow` as a process, while it, its source and the cluster fail.</summary>
[Trait("Tier", "3"), Trait("Needs", "redis valkey")]
public sealed class LiveMoveScenarios(ITestOutputHelper output) : IDisposable
{
    private static readonly Application Sidekiq = new(
        "Sidekiq", Promise.Popped, ["ruby", Path.Combine(AppContext.BaseDirectory, "Applications", "Programs", "sidekiq_jobs.rb")]);

    private readonly NodeLog _log = new("import");
    private readonly Stack<IDisposable> _started = [];
    private (string, string?)[] _variables = [];

    [Fact]
    [Trait("Needs", "applications")]
    public async Task A_move_with_Sidekiq_at_work_loses_and_repeats_nothing_when_the_importer_and_a_leader_are_killed()
    {
        var cluster = Keep(new ThreeNodes(
            "cluster.shards=3", "cluster.identity=cluster", "cluster.election-timeout=3s", "cluster.write-timeout=20s",
            "cluster.down-after=60s", Contents.KeepsDates));
        var source = Keep(await RedisServer.StartAsync("redis-7.0", null, "--repl-backlog-size", "64mb", "--rdbcompression", "no"));
        // The long form has 2 GB, with a hash of 500 MB. They go to the spread database, and Sidekiq's keys to a whole one.
        int values = Scale.Long ? 10_000 : 100;
        const string fill = "EVAL local\tv=ARGV[1]..string.rep('x',50000)redis.call('hset','large',ARGV[1],v)"
            + "redis.call('mset','large1-'..ARGV[1],v,'large2-'..ARGV[1],v,'large3-'..ARGV[1],v) 0";
        await Task.WhenAll(cluster.StartAsync(), source.RunAsync(["SELECT 1", .. Enumerable.Range(0, values).Select(i => $"{fill} {i}")]));
        await cluster.IsWholeAsync();
        string leading = (await cluster.LedTopologyAsync()).Shards[0].Leader!;
        var leader = cluster.All.Single(node => node.Name == leading);
        int port = cluster.Except(leader)[0].RespPort, jobs = 0;
        string[] options = ["--db", "0:1,1:0", "--follow"];
        using (var sidekiq = new ApplicationProcess(Sidekiq, $"{source.Port}", $"{source.Port}"))
        {
            await WorkUntilAsync(Poll.UntilAsync("a job has run", () => sidekiq.DeliveriesOf(1) > 0));
            var importer = Import(source.Url, port, options);
            await WorkUntilAsync(Poll.UntilAsync("keys arrive", async () => await AskAsync(port, "DBSIZE") == "0" ? "none" : null));
            await importer.KillAsync();
            importer = Import(source.Url, leader.RespPort, options);
            await WorkUntilAsync(SaysAsync(importer, "in step"));
            await WorkUntilAsync(leader.KillAsync());
            await WorkUntilAsync(ArrivesAsync(source, port, database: 1));
            await importer.KillAsync();
            importer = Import(source.Url, port, options);
            await WorkUntilAsync(SaysAsync(importer, "in step"));
            Assert.StartsWith("resuming", importer.Output[0]);

            // The last jobs are still queued or scheduled when the clients switch.
            Assert.True((await sidekiq.AskAsync("stop_server", 0)).IsOk);
            await WorkUntilAsync(Task.CompletedTask);
            importer.Send(Signal.Interrupt);
            await SaysAsync(importer, "the move is finished");
            await SaysAsync(Import(source.Url, port, "--db", "0:1,1:0", "--verify"), "no differences");
            Assert.Equal([$"{values}", $"{jobs}"], [await AskAsync(port, "HLEN large"), await AskAsync(port, "GET jobs")]);
            source.Kill();
            using var moved = new ApplicationProcess(Sidekiq, $"{port}/1", $"{port}/1");
            var runs = Enumerable.Range(0, jobs).Select(job => sidekiq.DeliveriesOf(job) + moved.DeliveriesOf(job));
            await Poll.UntilAsync("every job has run", () => runs.All(count => count > 0));
            Assert.Equal(jobs, runs.Sum());
            output.WriteLine($"{jobs} jobs ran once each, {Enumerable.Range(0, jobs).Sum(moved.DeliveriesOf)} of them after the move");

            async Task WorkUntilAsync(Task done)
            {
                int least = jobs + 10;
                await Poll.UntilAsync("the step is done", async () =>
                {
                    Assert.True((await sidekiq.AskAsync("put_reliable", jobs++)).IsOk);
                    await source.RunAsync("SELECT 1", "INCR jobs", $"HSET large {jobs % values} {jobs}");
                    return done.IsCompleted && jobs >= least ? null : "working";
                });
                await done;
            }
        }
    }

    [Fact]
    public async Task Only_the_source_expires_keys_during_a_move_and_a_break_beyond_its_backlog_leads_to_a_new_copy()
    {
        int port = await StartNodeAsync();
        var source = Keep(await RedisServer.StartAsync("valkey-9", null, "--repl-backlog-size", "16kb"));
        await source.RunAsync("MSET goes 1 stays 1");
        var importer = Import(source.Url, port, "--follow");
        await SaysAsync(importer, "in step");
        importer.Send(Signal.Terminate);
        Assert.Equal(130, await importer.ExitCodeAsync());
        // Both times have long passed when the next importer has started.
        await source.RunAsync("MULTI", "PEXPIRE stays 20", "HSETEX h PX 20 FIELDS 1 f v", "PERSIST stays", "HPERSIST h FIELDS 1 f", "EXEC");
        await SaysAsync(importer = Import(source.Url, port, "--follow"), "resuming");
        await ArrivesAsync(source, port);
        Contents.AssertEqual(await Contents.OfAsync([source.Port]), await Contents.OfAsync([port]));

        importer.Send(Signal.Stop);
        await source.RunAsync(["CLIENT KILL TYPE replica", "DEL goes", .. Enumerable.Repeat($"SET a {new string('x', 9000)} EX 900", 50)]);
        importer.Send(Signal.Continue);
        await SaysAsync(importer, "copying again: the backlog");
        await ArrivesAsync(source, port);
        Assert.InRange(int.Parse(await AskAsync(port, "TTL a")), 1, 900);
        await SaysAsync(Import(source.Url, port), "the move is finished");
        Contents.AssertEqual(await Contents.OfAsync([source.Port]), await Contents.OfAsync([port]));
        await source.RunAsync("SET late 1");
        Assert.Equal(1, await importer.ExitCodeAsync());
        Assert.Contains("another import has taken over", importer.Errors[^1]);
        Assert.Equal("0", await AskAsync(port, "EXISTS late"));
    }

    [Fact]
    public async Task A_move_over_TLS_with_a_user_keeps_its_copy_when_the_source_restarts_empty()
    {
        int port = await StartNodeAsync(), secured = Ports.Take();
        string folder = Keep(new Folder()).Path, pem = $"{folder}/both.pem", key = $"{folder}/key";
        string url = $"rediss://mover@127.0.0.1:{secured}";
        Shell.Run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=source",
            "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", pem);
        File.AppendAllText(pem, File.ReadAllText(key));
        string[] options = Contents.WordsOf($"--tls-port {secured} --tls-cert-file {pem} --tls-key-file {key} --tls-ca-cert-file {pem} "
            + "--user mover on >p@ss/w +psync +replconf +info");
        var source = Keep(await RedisServer.StartAsync("redis-7.0", null, options));
        var distrustful = Import(url, port);
        Assert.Equal(1, await distrustful.ExitCodeAsync());
        Assert.Contains("not trusted", distrustful.Errors[^1]);

        _variables = [("SSL_CERT_FILE", pem), ("CLUSTER_SOURCE_CERTIFICATE", pem), ("CLUSTER_SOURCE_PASSWORD", "p@ss/w")];
        var importer = Import(url, port, "--follow");
        await SaysAsync(importer, "in step");
        await ArrivesAsync(source, port);
        source.Kill();
        Keep(await RedisServer.StartAsync("redis-7.0", null, options));
        Assert.Equal(1, await importer.ExitCodeAsync());
        Assert.Contains("does not continue the history", importer.Errors[^1]);
        await SaysAsync(Import("--finish", port), "ended the import");
        Assert.Equal("1", await AskAsync(port, "DBSIZE"));
    }

    [Fact]
    public async Task A_Redis_Cluster_is_followed_through_a_flush_of_one_master_a_failover_and_a_moved_slot()
    {
        int port = await StartNodeAsync();
        List<RedisServer> servers = [];
        int[] buses = [Ports.Take(), Ports.Take(), Ports.Take()];
        foreach (int bus in buses)
            servers.Add(Keep(await RedisServer.StartAsync("redis-7.0", null, "--cluster-enabled", "yes", "--cluster-port", $"{bus}")));
        var (first, second, replica) = (servers[0], servers[1], servers[2]);
        string[] ids = await Task.WhenAll(servers.Select(server => AskAsync(server.Port, "CLUSTER MYID")));
        await first.RunAsync("CLUSTER SET-CONFIG-EPOCH 1", "CLUSTER ADDSLOTSRANGE 0 8000");
        await second.RunAsync("CLUSTER SET-CONFIG-EPOCH 2", "CLUSTER ADDSLOTSRANGE 8001 16383");
        for (int i = 0; i < 3; i++) await servers[(i + 1) % 3].RunAsync($"CLUSTER MEET 127.0.0.1 {servers[i].Port} {buses[i]}");
        foreach (var server in servers) await AnswersAsync(server, "CLUSTER INFO", "cluster_state:ok");
        await AnswersAsync(replica, $"CLUSTER REPLICATE {ids[1]}", "OK");
        await WriteAsync(seed: 1);
        await AnswersAsync(replica, "INFO", "master_link_status:up");
        var importer = Import(second.Url, port, "--follow");
        await SaysAsync(importer, "in step");
        await first.RunAsync("FLUSHALL");
        await WriteAsync(seed: 2);
        await AnswersAsync(first, $"CLUSTER REPLICAS {ids[1]}", ids[2]);
        await AnswersAsync(second, $"CLUSTER REPLICAS {ids[1]}", ids[2]);
        await replica.RunAsync("CLUSTER FAILOVER");
        await SaysAsync(importer, "resuming");
        await WriteAsync(seed: 3);
        await ArrivesAsync(first, port, key: "b");
        await ArrivesAsync(replica, port, key: "a");
        Contents.AssertEqual(await Contents.OfAsync([first.Port, replica.Port]), await Contents.OfAsync([port]));

        // The key b has hash slot 3300.
        await replica.RunAsync($"CLUSTER SETSLOT 3300 IMPORTING {ids[0]}");
        await first.RunAsync($"CLUSTER SETSLOT 3300 MIGRATING {ids[2]}", $"MIGRATE 127.0.0.1 {replica.Port} b 0 60000");
        foreach (var server in (RedisServer[])[replica, first]) await server.RunAsync($"CLUSTER SETSLOT 3300 NODE {ids[2]}");
        await SaysAsync(importer, "copying again");
        await SaysAsync(Import(second.Url, port), "the move is finished");
        Contents.AssertEqual(await Contents.OfAsync([first.Port, replica.Port]), await Contents.OfAsync([port]));
        await SaysAsync(Import(first.Url, port, "--verify"), "no differences");

        Task WriteAsync(int seed) =>
            Task.WhenAll(servers.Select(server => server.RunAsync(SampleData.Draw(seed, 200, SampleData.Replicated))));

        static Task AnswersAsync(RedisServer server, string command, string part) =>
            Poll.UntilAsync(command, async () => await AskAsync(server.Port, command) is var reply && reply.Contains(part) ? null : reply);
    }

    [Fact]
    public async Task A_server_without_PSYNC_is_moved_under_writes_although_the_importer_is_killed()
    {
        int port = await StartNodeAsync(), seed = 0;
        var source = Keep(await RedisServer.StartAsync("redis-7.0", null, "--rename-command", "PSYNC", "", "--rename-command", "INFO", ""));
        await source.RunAsync([.. SampleData.AllTypes(), .. Enumerable.Range(0, 20_000).Select(i => $"SET key{i} {i} EX 9000")]);
        var importer = Import(source.Url, port, "--follow");
        await WriteUntilAsync(Poll.UntilAsync("keys arrive", async () => await AskAsync(port, "DBSIZE") == "0" ? "none" : null));
        await importer.KillAsync();
        await WriteUntilAsync(SaysAsync(importer = Import(source.Url, port, "--follow", "--verify"), "in step"));
        await WriteUntilAsync(ArrivesAsync(source, port));
        await source.RunAsync("DEL list2500", "PERSIST scores3", "XACK stream2500 g 9-1");
        importer.Send(Signal.Interrupt);
        await SaysAsync(importer, "no differences");
        Assert.Equal(0, await importer.ExitCodeAsync());
        Contents.AssertEqual(await Contents.OfAsync([source.Port]), await Contents.OfAsync([port]));

        async Task WriteUntilAsync(Task done)
        {
            await Poll.UntilAsync("the step is done", async () =>
            {
                await source.RunAsync([$"RENAME key{++seed} moved{seed}", .. SampleData.Draw(seed, 20, SampleData.Replicated)]);
                return done.IsCompleted ? null : "writing";
            });
            await done;
        }
    }

    public void Dispose()
    {
        foreach (var started in _started) started.Dispose();
        output.WriteLine(_log.Tail());
    }

    private static async Task<string> AskAsync(int port, params string[] commands) => $"{(await Contents.RunAsync(port, commands))[^1]}";

    private static Task SaysAsync(NodeProcess importer, string text) =>
        importer.LinesAsync(text, lines => lines.Any(line => line.Contains(text)));

    /// <summary>Waits until every shard has what the source has now. A mark is saved with all that precedes it, before the next.</summary>
    private static async Task ArrivesAsync(RedisServer source, int port, int database = 0, string key = "mark")
    {
        for (int round = 0; round < 2; round++)
        {
            string mark = await AskAsync(source.Port, $"INCR {key}");
            await Poll.UntilAsync("a write arrives", async () =>
                await AskAsync(port, $"SELECT {database}", $"GET {key}") == mark ? null : "no");
        }
    }

    private T Keep<T>(T started) where T : IDisposable
    {
        _started.Push(started);
        return started;
    }

    private async Task<int> StartNodeAsync()
    {
        var node = Keep(new Member("node", Keep(new Folder()).Path, remotingPort: 0, Contents.KeepsDates));
        await node.StartAsync();
        return node.RespPort;
    }

    /// <summary>A shell's background jobs ignore Ctrl-C, and pass that on.</summary>
    private NodeProcess Import(string source, int port, params string[] options) => Keep(NodeProcess.Start(_log, null, "env",
        ["--default-signal=INT", NodeProcess.DefaultProgram, "import", source, "--into", $"127.0.0.1:{port}", .. options], _variables));
}
