using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using Cluster.Server.Sqlite;
using Cluster.Server.Tests.Sqlite.Sql;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PageLogs;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Sqlite;

/// <summary>What a node makes of cluster.sqlite.databases, and of the folders that older releases have left.</summary>
public sealed class ListedDatabaseTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private string _url = "";

    private string Root => Path.Combine(_folder.Path, "sqlite", "app");

    private string Replica => Path.Combine(Root, "replica.db");

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_listed_database_keeps_its_replica_path_and_outlasts_the_list()
    {
        await using (await StartAsync("[app]")) Assert.Equal("", await RunAsync("CREATE TABLE t AS SELECT 7 AS v"));
        await using var node = await StartAsync("[]");
        Assert.Equal("7", await RunAsync("SELECT v FROM t"));
        var status = await _http.GetFromJsonAsync<JsonElement>(_url + "?txid=latest");
        Assert.Equal(Replica, status.GetProperty("replicaPath").GetString());
        Assert.Equal("7", TestDatabase.Run(Replica, "SELECT v FROM t"));
        Assert.Equal((null, null), (status.GetProperty("path").GetString(), status.GetProperty("lease").GetString()));
    }

    [Fact]
    public async Task A_deleted_database_loses_its_folder_and_stays_deleted_although_it_is_listed()
    {
        await using (await StartAsync("[app]"))
        {
            Assert.Equal("", await RunAsync("CREATE TABLE t(v)"));
            Assert.Equal(HttpStatusCode.OK, (await _http.DeleteAsync(_url)).StatusCode);
        }

        await using var node = await StartAsync("[app]");
        Assert.Equal(HttpStatusCode.NotFound, (await _http.GetAsync(_url)).StatusCode);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        using var patience = new CancellationTokenSource(TestDatabase.Patience);
        while (Directory.Exists(Root)) await timer.WaitForNextTickAsync(patience.Token);
        Assert.Equal(HttpStatusCode.Created, (await _http.PutAsync(_url, null)).StatusCode);
        Assert.Equal("0", await RunAsync("SELECT count(*) FROM sqlite_schema"));
    }

    [Fact]
    public async Task A_listed_log_with_data_is_taken_over_but_not_after_its_deletion()
    {
        await using var shards = new LiveShards(1);
        var log = DatabaseContext.LogOf(shards.Backend.Router, "app");
        var catalog = new DatabaseCatalog(log.Keys);

        // An older node writes to a listed database without an entry.
        using (var older = await PageLogWriter.TryAcquireAsync(log, Guid.NewGuid(), 0, default))
            await older!.AppendAsync(new(0, 1, 1, 3, DateTimeOffset.UnixEpoch), new MemoryStream([1, 2, 3]), default);
        await catalog.AddListedAsync("app", log, default);
        var entry = (await catalog.ReadAsync(local: false, default)).Databases["app"];
        Assert.Equal((new CatalogEntry("", IsDeleted: false), 1), (entry, (await log.ReadHeadAsync(default)).Position));

        await catalog.MarkDeletedAsync("app", entry, default);
        await catalog.AddListedAsync("app", log, default);
        Assert.True((await catalog.ReadAsync(local: false, default)).IsDeleting("app"));
        await catalog.FinishDeletionAsync("app", log, Guid.NewGuid(), default);
        await catalog.AddListedAsync("app", log, default);
        Assert.Empty((await catalog.ReadAsync(local: false, default)).Databases);
    }

    [Fact]
    public async Task Writer_files_of_an_older_release_are_set_aside_and_outlast_the_database()
    {
        string[] earlier = [.. Enumerable.Range(1, 5).Select(i => Path.Combine(Root, "set-aside", $"2026010{i}T000000Z-writer-{i}-0"))];
        foreach (string folder in earlier.Append(Path.Combine(Root, "writer-6-0")))
        {
            Directory.CreateDirectory(folder);
            await File.WriteAllTextAsync(Path.Combine(folder, "app.db"), "pages");
            await File.WriteAllTextAsync(Path.Combine(folder, "app.db-wal"), "commits");
        }

        await using (await StartAsync("[app]")) Assert.Equal("", await RunAsync("CREATE TABLE t(v)"));
        new DatabaseFolder(Root, "app").Delete();
        string aside = Assert.Single(Directory.GetFileSystemEntries(Root));
        string moved = Assert.Single(Directory.GetDirectories(aside).Except(earlier));
        Assert.All([.. earlier, moved], folder => Assert.Equal(
            ["pages", "commits"], Directory.GetFiles(folder).Order(StringComparer.Ordinal).Select(File.ReadAllText)));
    }

    private async Task<NodeHost> StartAsync(string listed)
    {
        string[] definitions =
        [
            "cluster.resp.port=0", "cluster.http.port=0", "akka.remote.dot-netty.tcp.port=0", "cluster.shards=2",
            "cluster.write-timeout=60s", "cluster.sqlite.limits.wait=2m", $"cluster.sqlite.databases={listed}",
        ];
        var host = new NodeHost(SettingsLoader.Load([], definitions, _folder.Path), TextWriter.Null, NullLoggerFactory.Instance);
        await host.StartAsync();
        _url = $"http://{(await host.Ready.WaitAsync(TestDatabase.Patience)).Http}/api/sqlite/app";
        return host;
    }

    private async Task<string> RunAsync(string sql)
    {
        using var reply = await _http.PostAsync(_url + "/v3/pipeline", new StringContent(Hrana.Body(null, sql, Hrana.Close)));
        Assert.Equal(HttpStatusCode.OK, reply.StatusCode);
        return JsonElement.Parse(await reply.Content.ReadAsStringAsync()).Summary();
    }
}
