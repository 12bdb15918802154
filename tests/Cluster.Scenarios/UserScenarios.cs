using System.Text;
using Cluster.Client;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios;

/// <summary>Users and settings that the cluster keeps. Every password is `p`.</summary>
[Trait("Tier", "3")]
public sealed class UserScenarios
{
    [Fact]
    public async Task Changes_reach_all_nodes_and_a_late_joiner_and_a_lone_node_serves_no_outdated_user()
    {
        using var folder = new Folder();
        using var cluster = new ThreeNodes("cluster.resp.password=p");
        var (first, second, third) = (cluster.All[0], cluster.All[1], cluster.All[2]);
        await cluster.StartAsync();
        foreach (var node in cluster.All) await UntilAsync(node, "default", "SET k v", "OK");

        await Task.WhenAll(cluster.All.Select(async node =>
        {
            for (int i = 0; i < 10; i++) await OkAsync(node, $"ACL SETUSER app on >p +get bucket:b ~{node.Name}:{i}");
        }));
        await OkAsync(first, "ACL SETUSER gone on >p ~* +@all");
        await OkAsync(second, "CONFIG SET slowlog-max-len 7 notify-keyspace-events K$");
        using var late = new Member("late", folder.Path, 0, cluster.SeedNodes, "cluster.bootstrap-expect=0");
        await late.StartAsync();
        foreach (var node in cluster.All.Append(late))
        {
            await UntilAsync(node, "default", "CONFIG GET slowlog-max-len", "[slowlog-max-len, 7]");
            Assert.Equal(30, (await CallAsync(node, "default", "ACL GETUSER app")).Count('~'));
            Assert.StartsWith("-NOAUTH", await CallAsync(node, null, "GET k"));
            Assert.Equal(403, await HttpAsync(node, "app", "/api/buckets/other/documents", "{}"));
            await Poll.UntilAsync("the bucket takes a write", async () =>
                await HttpAsync(node, "app", "/api/buckets/b/documents", "{}") is not 200 and var status ? $"HTTP {status}" : null);
        }

        foreach (var (verb, port) in new[] { ("nodes", first.RespPort), ("placement", first.HttpPort) })
        {
            using var process = NodeProcess.Start(
                first.Log, null, null, [verb], ("CLUSTER_AT", $"127.0.0.1:{port}"), ("CLUSTER_USER", "gone"), ("CLUSTER_PASSWORD", "p"));
            Assert.Equal(0, await process.ExitCodeAsync());
        }

        await late.KillAsync();
        using var open = third.Connect();
        Assert.True((await open.CallAsync("AUTH", "gone", "p")).IsOk);
        await UntilAsync(first, "default", "ACL SETUSER app resetpass >new +@connection +info", "OK");
        Assert.Equal("1", await CallAsync(second, "gone", "ACL DELUSER gone nobody"));
        await Assert.ThrowsAnyAsync<IOException>(open.ReceiveAsync);

        await Task.WhenAll(first.KillAsync(), second.KillAsync());
        Assert.Equal("default", await CallAsync(third, "default", "ACL WHOAMI"));
        Assert.Equal(200, await HttpAsync(third, "default", "/api/session", """{"password":"p"}"""));
        await third.KillAsync();

        await late.StartAsync();
        using var outdated = late.Connect();
        Assert.True((await outdated.CallAsync("AUTH", "app", "p")).IsOk);
        Assert.StartsWith("-NOAUTH", await CallAsync(late, null, "INFO"));
        foreach (string command in new[] { "GET k", "ACL LIST", "MONITOR" })
            Assert.StartsWith("-LOADING this node waits for the meta shard", await CallAsync(late, "gone", command));

        // This password was set while the node was away, so it must not be called wrong.
        using var current = late.Connect();
        Assert.StartsWith("LOADING this node waits for the meta shard", (await current.CallAsync("AUTH", "app", "new")).Text);
        Assert.StartsWith("LOADING ", (await current.CallAsync("HELLO", "3", "AUTH", "app", "new")).Text);
        await using var client = new ClusterClient($"Hosts=127.0.0.1:{late.RespPort}:{late.HttpPort};User=app;Password=new");
        await using var redis = await client.ConnectRedisAsync();
        Assert.False(redis.IsConnected);
        Assert.StartsWith("LOADING ", (await current.CallAsync("PING")).Text);
        Assert.Equal(503, await HttpAsync(late, "default", "/api/session", """{"user":"app","password":"new"}"""));
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        await UntilAsync(late, "default", "PING", "PONG");
        Assert.StartsWith("NOAUTH", (await current.CallAsync("PING")).Text);
        Assert.True((await current.CallAsync("AUTH", "app", "new")).IsOk);
        await Poll.UntilAsync("the client signs in", () => redis.IsConnected);
        Assert.StartsWith("-WRONGPASS", await CallAsync(late, "gone", "PING"));
        Assert.StartsWith("NOAUTH", (await outdated.CallAsync("GET", "node-1:0")).Text);
    }

    [Fact]
    public async Task A_restore_brings_back_users_and_settings()
    {
        using var folder = new Folder();
        string archive = $"file://{folder.Path}/archive";
        using var node = new Member("a", $"{folder.Path}/a", 0, $"cluster.archive.url={archive}");
        await node.StartAsync();
        await UntilAsync(node, null, "CONFIG SET requirepass p slowlog-max-len 7", "OK");
        await OkAsync(node, "SET k v");
        await ArchiveCommand.ReachesNowAsync(node.Log, archive);
        await node.KillAsync();

        using var restored = new Member("b", $"{folder.Path}/b", 0);
        var (code, text) = await ArchiveCommand.RunAsync(node.Log, "restore", "--from", archive, "--to", restored.Folder);
        Assert.True(code == 0, text);
        await restored.StartAsync();
        Assert.StartsWith("-NOAUTH", await CallAsync(restored, null, "GET k"));
        await UntilAsync(restored, "default", "GET k", "v");
        Assert.Equal("[slowlog-max-len, 7]", await CallAsync(restored, "default", "CONFIG GET slowlog-max-len"));
    }

    private static async Task OkAsync(Member node, string command) => Assert.Equal("OK", await CallAsync(node, "default", command));

    private static Task<TimeSpan> UntilAsync(Member node, string? user, string command, string wanted) => Poll.UntilAsync(
        $"{command} on {node.Name}", async () => await CallAsync(node, user, command) is var reply && reply == wanted ? null : reply);

    private static async Task<string> CallAsync(Member node, string? user, string command)
    {
        using var client = node.Connect();
        if (user is not null && await client.CallAsync("AUTH", user, "p") is { IsOk: false } refusal) return refusal.ToString();
        return (await client.CallAsync(command.Split(' '))).ToString();
    }

    private static async Task<int> HttpAsync(Member node, string user, string path, string body)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        client.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:p")));
        return (int)(await client.PostAsync($"http://127.0.0.1:{node.HttpPort}{path}", new StringContent(body))).StatusCode;
    }
}
