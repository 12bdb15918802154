using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Cluster.Node.Tests;
using Cluster.Node.Tests.Support;
using StackExchange.Redis;
using Xunit;

namespace Cluster.Hosting.Tests;

/// <summary>Software for a single Redis. Of three shards, b, c and a have one each.</summary>
public sealed class OneRedisTests
{
    [Fact]
    public async Task A_standalone_node_lets_a_library_combine_any_keys()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Standalone = true);
        await using var redis = await ConnectAsync(node);
        Assert.True(await redis.GetDatabase().StringSetAsync([new("a", 1), new("b", 2)]));
    }

    [Fact]
    public async Task StackExchange_Redis_uses_a_numbered_database_of_a_cluster()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.identity"] = "cluster");
        await using var redis = await ConnectAsync(node);
        Assert.True(await redis.GetDatabase(1).StringSetAsync("a", 1));
        Assert.Equal(":0\r\n+OK\r\n:1\r\n+OK\r\n", await node.RepliesAsync("EXISTS a", "SELECT 1", "EXISTS a"));
        Assert.StartsWith("*1\r\n*8\r\n$4\r\nname\r\n$6\r\nReJSON\r\n", await node.RepliesAsync("MODULE LIST"));
        Assert.Contains("version\r\n$5\r\n7.4.0", await node.RepliesAsync("HELLO"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task Status_names_refused_commands_of_any_node_and_its_remedy_ends_them()
    {
        await using var nodes = await ThreeShardsAsync();
        string[] commands =
            ["CLIENT SETNAME mailer", "MSET a 1 b 1", "MULTI", "INCR c", "INCR a", "EXEC", "EVAL \"redis.call('incr', 'a')\" 1 b"];
        foreach (var node in nodes.Skip(1)) await node.RepliesAsync(commands);
        string status = await RunAsync("status", "--http", nodes[0].HttpAddress.Authority);
        foreach (var (name, keys) in new[] { ("MSET", "'a', 'b'"), ("MULTI", "'c', 'a'"), ("EVAL", "'b'") })
            Assert.Matches($"advice: {name} was refused 2 times.* name=mailer with {keys} in .*`cluster reshard --standalone`", status);

        await RunAsync("reshard", "--standalone", "--at", nodes[0].Endpoint);
        foreach (var node in nodes)
        {
            await Client.EventuallyAsync(async () => Assert.Contains("redis_mode:standalone", await node.RepliesAsync("INFO server")));
            Assert.DoesNotMatch("(?m)^-", await node.RepliesAsync(commands));
        }

        Assert.DoesNotContain("advice", await RunAsync("status", "--http", nodes[0].HttpAddress.Authority));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_denial_in_a_stopped_script_is_logged_with_its_client_on_the_node_of_that_client()
    {
        await using var nodes = await ThreeShardsAsync();
        foreach (var node in nodes)
        {
            using var app = await LineClient.ConnectAsync(IPEndPoint.Parse(node.Endpoint));
            foreach (string command in new[] { "ACL SETUSER app on nopass +@all ~a ~b", "AUTH app any", "CLIENT SETNAME mailer" })
                Assert.Equal("+OK", await app.CallAsync(command));
            Assert.Contains("non local key", await app.CallAsync("EVAL \"redis.pcall('get', 'secret') redis.call('get', 'a')\" 1 b"));
            await Client.EventuallyAsync(async () =>
                Assert.Matches(@"(?s)^\*1\r.*count\r\n:1\r.*lua.*secret.* name=mailer ", await node.RepliesAsync("ACL LOG")));
        }
    }

    [Fact]
    public async Task Status_shows_only_the_keys_that_its_caller_may_read()
    {
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.shards"] = "3");
        await node.RepliesAsync("MSET a 1 b 1", "ACL SETUSER viewer on >p ~b +@all http:view");
        using var http = new HttpClient { BaseAddress = node.HttpAddress };
        http.DefaultRequestHeaders.Authorization = new("Bearer", "viewer:p");
        foreach (string path in new[] { "/api/status", "/api/overview" })
        {
            Assert.Contains(" with 'b' in ", (string?)JsonNode.Parse(await http.GetStringAsync(path))!["advice"]![0]);
            Assert.DoesNotContain(Convert.ToBase64String("a"u8), await http.GetStringAsync(path + "?view=local"));
        }
    }

    private static Task<ClusterNodes> ThreeShardsAsync() => ClusterNodes.StartAsync(3, options =>
    {
        options.Settings["cluster.shards"] = "3";
        options.Settings["cluster.identity"] = "cluster";
    });

    private static Task<ConnectionMultiplexer> ConnectAsync(ClusterNode node) =>
        ConnectionMultiplexer.ConnectAsync($"{node.Endpoint},connectTimeout=60000,asyncTimeout=60000");

    private static async Task<string> RunAsync(params string[] words)
    {
        using var process = Process.Start(new ProcessStartInfo(BuiltProgram.File, words) { RedirectStandardOutput = true })!;
        return await process.StandardOutput.ReadToEndAsync().WaitAsync(Client.Patience);
    }
}
