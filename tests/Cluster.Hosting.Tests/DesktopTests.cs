using System.Diagnostics;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Replicated;
using Cluster.Actors.Dispatch;
using Cluster.Buckets;
using Cluster.Node.Tests.Support;
using Cluster.ObjectStores.Stores;
using Cluster.Persistence;
using Cluster.Sqlite;
using Cluster.Sqlite.Client;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Hosting.Tests;

/// <summary>What a developer does on any system. The last test runs the others on .NET for Windows, in folders that Linux shares.</summary>
[Collection(nameof(WholeProcess))]
public sealed class DesktopTests(ITestOutputHelper log) : IDisposable
{
    private const string FolderVariable = "CLUSTER_DESKTOP_FOLDER";

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new();
    private NodeProcess? _local;

    private string Root => Path.GetFullPath("Zoë 李", Environment.GetEnvironmentVariable(FolderVariable) ?? _folder.Path);

    [Fact]
    public async Task Every_store_of_an_application_counts_its_runs() => Assert.InRange(await RunApplicationAsync(), 1, 2);

    [Fact]
    public async Task An_event_loop_that_several_threads_wake_runs_all_their_work()
    {
        using var loop = new EventLoop();
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(() =>
        {
            using var work = new SignalingWork();
            for (int i = 0; i < 10_000; i++)
            {
                loop.Post(work);
                Assert.True(work.Wait(Client.Patience), $"post {i} was lost");
            }
        })));
    }

    [Fact]
    public void An_archive_folder_with_a_trailing_separator_is_created()
    {
        string folder = Path.Combine(Directory.CreateDirectory(Root).FullName, "new") + Path.DirectorySeparatorChar;
        FolderObjectStore.Open(folder);
        Assert.True(Directory.Exists(folder));
    }

    [Fact]
    public void A_file_URL_names_its_folder()
    {
        Assert.Equal(Root, Path.GetFullPath(ReplicaOptions.Parse(new Uri(Root).AbsoluteUri).Path));
        string folder = Path.Combine(Root, "C# app");
        Assert.Equal(folder, StoreAddress.Parse("file://" + (OperatingSystem.IsLinux() ? folder.Replace("#", "%23") : folder)).Folder);
    }

    [Theory]
    [InlineData("APP.db", "other", "listed twice")]
    [InlineData("other.db", "BACKUP", "the same replica")]
    [InlineData("NUL", "other", "reserves the name")]
    public async Task Only_Windows_refuses_devices_and_paths_that_differ_in_case(string database, string replica, string refusal)
    {
        string config = Path.Combine(Directory.CreateDirectory(Root).FullName, "litestream.yml");
        File.WriteAllLines(config, ["dbs:", Entry("app.db", "backup"), Entry(database, replica), Entry("last.db", "backup")]);
        using var tool = NodeProcess.Start("sqlite", "replicate", "-once", "-config", config);
        Assert.Equal(1, await tool.ExitCodeAsync());

        // Every system refuses the last entry, if it gets that far.
        Assert.Contains(OperatingSystem.IsWindows() ? refusal : "the same replica", tool.ErrorText);
        Assert.Contains(OperatingSystem.IsWindows() ? database : "last.db", tool.ErrorText);

        string Entry(string path, string folder) => $"- {{ path: '{Root}/{path}', replica: {{ path: '{Root}/{folder}' }} }}";
    }

    [Fact, Trait("Tier", "2")]
    public async Task Three_local_nodes_keep_keys_and_rows_when_the_writer_is_killed()
    {
        var local = StartLocal();
        var nodes = await ReadyAsync(local);
        await ExpectAsync(nodes[0], "SET greeting hello", "+OK");
        await ExpectRowsAsync(nodes[0], "CREATE TABLE IF NOT EXISTS t(n PRIMARY KEY); REPLACE INTO t VALUES(1)", 1);
        string? writer = null;
        await Client.EventuallyAsync(async () =>
        {
            using var reply = await _http.GetAsync($"http://{nodes[0].Http}/api/sqlite/app");
            Assert.True(reply.IsSuccessStatusCode);
            Assert.NotNull(writer = (string?)(await reply.Content.ReadFromJsonAsync<JsonNode>())!["writerNode"]);
        });
        Kill(writer!);

        var others = nodes.Where(node => node.Name != writer).ToArray();
        await ExpectAsync(others[0], "GET greeting", "hello");
        await ExpectAsync(others[1], "SET greeting still", "+OK");
        await ExpectRowsAsync(others[1], "REPLACE INTO t VALUES(2)", 2);
        foreach (var node in others) Kill(node.Name);
        Assert.Equal(1, await local.ExitCodeAsync());
    }

    [Fact, Trait("Tier", "3"), Trait("Needs", "wine")]
    public async Task They_pass_under_Wine_and_their_folders_move_both_ways()
    {
        Assert.Equal(1, await RunApplicationAsync());
        string scripts = Repository.Path("tests", "windows");
        byte[] report = Tool.Run($"{scripts}/session", [], "sh", "-c", "timeout 480 \"$@\" 2>&1; true", "sh", $"{scripts}/test",
            typeof(DesktopTests).Assembly.Location, "--filter", $"{nameof(DesktopTests)}&FullyQualifiedName!~Wine",
            "-e", $"{FolderVariable}=Z:{_folder.Path}");
        Assert.True(report.AsSpan().IndexOf("Passed!"u8) >= 0, Encoding.UTF8.GetString(report));
        Assert.Equal(3, await RunApplicationAsync());

        var local = StartLocal();
        var nodes = await ReadyAsync(local);
        await ExpectAsync(nodes[0], "GET greeting", "still");
        await ExpectRowsAsync(nodes[0], "REPLACE INTO t VALUES(3)", 3);
        local.Send(Signal.Terminate);
        Assert.Equal(0, await local.ExitCodeAsync());
    }

    public void Dispose()
    {
        _local?.Dispose();
        log.WriteLine(_local?.ErrorText ?? "");
        _http.Dispose();
        _folder.Dispose();
    }

    private static async Task<ReadyLine[]> ReadyAsync(NodeProcess local)
    {
        await local.LinesAsync("three ready lines", lines => NodesIn(lines).Length == 3);
        return NodesIn(local.Output);

        static ReadyLine[] NodesIn(string[] lines) => [.. lines.Where(ReadyLine.Is).Select(ReadyLine.Parse).DistinctBy(line => line.Name)];
    }

    /// <summary>The command may be repeated, because a slow machine holds elections at any time.</summary>
    private static Task ExpectAsync(ReadyLine node, string command, string reply) => Client.EventuallyAsync(async () =>
    {
        using var client = await LineClient.ConnectAsync(node.Resp);
        Assert.Equal(reply, await client.CallAsync(command));
    });

    private static async Task ExpectRowsAsync(ReadyLine node, string change, long rows)
    {
        long count = 0;
        await Client.EventuallyAsync(async () =>
            Assert.Null(await Record.ExceptionAsync(async () => count = await CountRowsAsync($"{node.Http}", change))));
        Assert.Equal(rows, count);
    }

    private static async Task<long> CountRowsAsync(string node, string change)
    {
        await using var connection = new ClusterSqliteConnection($"Nodes={node};Database=app;Create=true");
        await connection.OpenAsync();
        await using ClusterSqliteCommand write = new(change, connection), read = new("SELECT count(*) FROM t", connection);
        await write.ExecuteNonQueryAsync();
        return (long)(await read.ExecuteScalarAsync())!;
    }

    private static async Task<int> CountEventsAsync(Config plugin)
    {
        var system = ActorSystem.Create("desktop", ConfigurationFactory.ParseString("akka.loglevel = WARNING").WithFallback(plugin));
        int events = await system.ActorOf(Props.Create<Counter>()).Ask<int>("run", Client.Patience);
        await system.Terminate();
        return events;
    }

    /// <summary>Adds one to a count in each kind of store, and returns the count on which they agree.</summary>
    private async Task<long> RunApplicationAsync()
    {
        await using var node = await ClusterNode.StartAsync(options =>
        {
            options.DataDirectory = Path.Combine(Root, "embedded");
            options.Settings["cluster.write-timeout"] = "60s";
        });
        Assert.Contains("<html", await _http.GetStringAsync(node.HttpAddress));
        using var bucket = Bucket.Open(Path.Combine(Root, "runs.bucket"));
        bucket.Insert($$"""{"system": "{{Environment.OSVersion.Platform}}"}""");
        long runs = bucket.Count();

        Assert.Equal($":{runs}", await node.CallAsync("""EVAL "return redis.call('incr', KEYS[1])" 1 runs"""));
        (await _http.PostAsJsonAsync($"{node.HttpAddress}api/buckets/runs/documents", new { runs })).EnsureSuccessStatusCode();
        Assert.Equal(runs, (long)(await _http.GetFromJsonAsync<JsonNode>($"{node.HttpAddress}api/buckets/runs/count"))!["count"]!);
        Assert.Equal(runs, await CountRowsAsync(node.HttpAddress.Authority, "CREATE TABLE IF NOT EXISTS t(n); INSERT INTO t VALUES(0)"));
        Assert.Equal(runs, await CountEventsAsync(DurablePersistence.InFolder(Path.Combine(Root, "journal"))));
        var endpoint = ConfigurationFactory.ParseString($"akka.persistence.replicated.endpoints = [\"{node.Endpoint}\"]");
        Assert.Equal(runs, await CountEventsAsync(endpoint.WithFallback(ReplicatedPersistence.DefaultConfiguration())));
        return runs;
    }

    private NodeProcess StartLocal() => _local = NodeProcess.Start(
        "start", "--nodes", "3", "--data", Root, "-D", $"cluster.archive.url={Path.Combine(Root, "archive")}",
        "-D", "cluster.election-timeout=3s", "-D", "cluster.write-timeout=20s", // All of Wine's sockets wait for one thread.
        "-D", "cluster.resp.port=0", "-D", "cluster.http.port=0", "-D", $"akka.remote.dot-netty.tcp.port={Ports.TakeRange(3)}");

    private void Kill(string node)
    {
        using var process = Process.GetProcessById(int.Parse(File.ReadAllText(Path.Combine(Root, node, "node.pid"))));
        process.Kill();
        Assert.True(process.WaitForExit(Client.Patience));
    }

    private sealed class SignalingWork() : SemaphoreSlim(0), IThreadPoolWorkItem
    {
        public void Execute() => Release();
    }

    private sealed class Counter : ReceivePersistentActor
    {
        private int _events;

        public Counter()
        {
            Recover<string>(_ => _events++);
            Command<string>(text => Persist(text, _ => Sender.Tell(++_events)));
        }

        public override string PersistenceId => "runs";
    }
}
