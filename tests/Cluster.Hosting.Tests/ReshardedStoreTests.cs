using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Xunit;

namespace Cluster.Hosting.Tests;

/// <summary>SQLite databases, buckets and scripts while the shards change. No client repeats a request.</summary>
[Trait("Tier", "2")]
public sealed class ReshardedStoreTests : IAsyncLifetime, IDisposable
{
    private static readonly string[] Names = ["a", "b", "c"];

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly List<ClusterNode> _nodes = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));

    public void Dispose() => _http.Dispose();

    [Theory, InlineData(1), InlineData(3)]
    public async Task SQL_writes_get_no_error_and_each_is_stored_once(int nodes)
    {
        await StartAsync(nodes);
        foreach (string name in Names)
        {
            await SendAsync(0, HttpMethod.Put, $"sqlite/{name}");
            await SqlAsync(0, name, "CREATE TABLE t(v)");
        }

        int[] counts = await DuringMovesAsync((node, name, i) => SqlAsync(node, name, $"INSERT INTO t VALUES({i})"));
        foreach (var (name, count) in Names.Zip(counts))
            Assert.Equal($"{count} {count}", await SqlAsync(1, name, "SELECT count(*) || ' ' || count(DISTINCT v) FROM t"));

        await SendAsync(0, HttpMethod.Delete, "sqlite/a");
        await SendAsync(0, HttpMethod.Put, "sqlite/d");
        for (int node = 0; node < nodes; node++)
        {
            var listed = (await SendAsync(node, HttpMethod.Get, "sqlite"))["databases"]!.AsArray();
            Assert.Equal(["b", "c", "d"], listed.Select(database => (string?)database!["name"]).Order());
        }
    }

    [Theory, InlineData(1), InlineData(3)]
    public async Task Bucket_writes_get_no_error_and_each_is_stored_once_and_documents_still_expire(int nodes)
    {
        await StartAsync(nodes);
        await SendAsync(0, HttpMethod.Post, "buckets/brief/set-expiry", """{"field": "at", "seconds": 0}""");
        foreach (string name in Names) await SendAsync(0, HttpMethod.Post, $"buckets/{name}/documents", "{}");
        int[] counts = await DuringMovesAsync((node, name, _) => SendAsync(node, HttpMethod.Post, $"buckets/{name}/documents", "{}"));
        foreach (var (name, count) in Names.Zip(counts)) Assert.Equal(1 + count, await CountAsync(name));
        Assert.Equal("""["a","b","brief","c"]""", (await SendAsync(2, HttpMethod.Get, "buckets"))["buckets"]!.ToJsonString());

        await SendAsync(0, HttpMethod.Post, "buckets/brief/documents", """{"at": {"$date": "2020-01-01T00:00:00Z"}}""");
        await Client.EventuallyAsync(async () => Assert.Equal(0, await CountAsync("brief")));

        async Task<int> CountAsync(string name) => (int)(await SendAsync(1, HttpMethod.Get, $"buckets/{name}/count"))["count"]!;
    }

    [Fact]
    public async Task Scripts_and_functions_run_in_every_new_shard_and_can_be_flushed()
    {
        await StartAsync(nodes: 1);
        var node = _nodes[0];
        // A node sends a short script itself, but only the hash of a long one.
        string hash = (await node.CallAsync($"SCRIPT LOAD \"return 7 --{new string('x', 1000)}\""))!;
        const string library = "#!lua name=lib\\nredis.register_function('f', function() return 8 end)";
        Assert.Equal("lib", await node.CallAsync($"FUNCTION LOAD \"{library}\""));
        foreach (string goal in (string[])["3", "1", "2"])
        {
            await node.ReshardAsync(goal);
            Assert.StartsWith("return 7", await node.CallAsync($"SCRIPT SHOW {hash}"));
            foreach (string key in Names)
                Assert.Equal((":7", ":8"), (await node.CallAsync($"EVALSHA {hash} 1 {key}"), await node.CallAsync($"FCALL f 1 {key}")));
        }

        Assert.Equal("+OK", await node.CallAsync("SCRIPT FLUSH"));
        Assert.StartsWith("-NOSCRIPT", await node.CallAsync($"EVALSHA {hash} 1 a"));
    }

    private async Task StartAsync(int nodes)
    {
        while (_nodes.Count < nodes)
        {
            _nodes.Add(await ClusterNode.StartAsync(options =>
            {
                (options.Settings["cluster.shards"], options.Settings["cluster.write-timeout"]) = ("2", "60s");
                (options.Settings["cluster.buckets.expiry-interval"], options.Settings["cluster.sqlite.limits.wait"]) = ("1s", "60s");
                options.Settings["cluster.election-timeout"] = "3s";
                if (_nodes.Count > 0) options.SeedNodes.Add(_nodes[0].SeedAddress);
            }));
        }
    }

    /// <summary>Writes to each name without a pause, through the nodes in turn. Returns how often.</summary>
    private async Task<int[]> DuringMovesAsync(Func<int, string, int, Task> write)
    {
        var moves = Task.Run(async () =>
        {
            foreach (string goal in (string[])["3", "1", "2"]) await _nodes[0].ReshardAsync(goal);
        });
        int[] counts = await Task.WhenAll(Names.Select(async name =>
        {
            int count = 0;
            for (bool isLast = false; !isLast; count += 2)
            {
                isLast = moves.IsCompleted;
                await Task.WhenAll(write(count, name, count), write(count + 1, name, count + 1));
            }

            return count;
        }));
        await moves;
        return counts;
    }

    private async Task<string?> SqlAsync(int node, string database, string sql)
    {
        object[] requests = [new { type = "execute", stmt = new { sql } }, new { type = "close" }];
        var reply = await SendAsync(node, HttpMethod.Post, $"sqlite/{database}/v3/pipeline", JsonSerializer.Serialize(new { requests }));
        var result = reply["results"]![0]!;
        Assert.True((string?)result["type"] == "ok", result.ToJsonString());
        return (string?)result["response"]!["result"]!["rows"]!.AsArray().FirstOrDefault()?[0]!["value"];
    }

    private async Task<JsonNode> SendAsync(int node, HttpMethod method, string path, string? body = null)
    {
        using var request = new HttpRequestMessage(method, new Uri(_nodes[node % _nodes.Count].HttpAddress, "api/" + path));
        if (body is not null) request.Content = new StringContent(body);
        using var reply = await _http.SendAsync(request);
        string text = await reply.Content.ReadAsStringAsync();
        Assert.True(reply.StatusCode is HttpStatusCode.OK or HttpStatusCode.Created, $"{method} {path}: {reply.StatusCode} {text}");
        return JsonNode.Parse(text)!;
    }
}
