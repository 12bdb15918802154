using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

/// <summary>CONFIG, CLIENT, SLOWLOG and the identity of a node.</summary>
public class ServerControlTests
{
    [Theory]
    [InlineData("hash-max-ziplist-value 1kb", "hash-max-listpack-value", "1024")]
    [InlineData("lazyfree-lazy-expire YES", "lazyfree-lazy-expire", "yes")]
    [InlineData("maxclients 7 timeout 30", "timeout", "30")]
    [InlineData("timeout 30 appendonly no", "timeout", "0")]
    [InlineData("timeout 30 timeout 31", "timeout", "0")]
    [InlineData("timeout -1", "timeout", "0")]
    [InlineData("timeout 30 port 0", "timeout", "30")]
    [InlineData("timeout 30 port 1", "timeout", "0")]
    [InlineData("appendonly no", "appendonly", "yes")]
    public async Task CONFIG_SET_applies_all_values_or_none(string values, string name, string expected)
    {
        await using var client = new RespClient(new FakeShards());
        await client.CallAsync($"CONFIG SET {values}".Split(' '));
        Assert.EndsWith("|" + expected, await client.CallAsync("CONFIG", "GET", name));
    }

    [Fact]
    public async Task A_standalone_node_shows_no_cluster_and_keeps_its_own_subcommands()
    {
        await using var node = new OneNode(Identity.Standalone);
        Assert.Contains("|mode|$10|standalone|", await node.CallAsync("HELLO"));
        Assert.Matches("redis_mode:standalone.*cluster_enabled:0", await node.CallAsync("INFO"));
        Assert.Equal("-ERR This instance has cluster support disabled", await node.CallAsync("CLUSTER NODES"));
        Assert.Equal("+OK", await node.CallAsync("CLUSTER POLICY all"));
    }

    [Fact]
    public async Task CLIENT_KILL_closes_the_connections_that_pass_all_filters()
    {
        await using var node = new OneNode();
        var app = await node.ConnectAsAppAsync("+@all");
        Assert.Equal(":0", await node.CallAsync("CLIENT KILL USER app TYPE pubsub"));
        Assert.Equal(":1", await node.CallAsync("CLIENT KILL TYPE normal"));
        await app.Ended;
        Assert.Equal(":1", await node.CallAsync("CLIENT KILL USER default SKIPME no"));
        await node.Admin.Ended;
    }

    [Fact]
    public async Task A_pause_of_writes_holds_a_write_and_what_follows_it()
    {
        await using var node = new OneNode();
        var writer = node.Connect();
        await node.CallAsync("CLIENT PAUSE 600000 WRITE");
        await writer.SendAsync("GET k\r\nSET k 1\r\nGET k\r\n");
        Assert.Equal("$-1", await writer.ReplyAsync());
        Assert.Contains("blocked_clients:1", await node.CallAsync("INFO clients"));
        Assert.Equal("$-1", await node.CallAsync("GET k"));
        await node.CallAsync("CLIENT UNPAUSE");
        Assert.Equal(["+OK", "$1|1"], [await writer.ReplyAsync(), await writer.ReplyAsync()]);
    }

    [Fact]
    public async Task Commands_run_while_their_replies_are_off_or_skipped()
    {
        await using var node = new OneNode();
        await node.Admin.CallAsync("SET", "large", new string('x', 1 << 20));
        string reads = string.Concat(Enumerable.Repeat("GET large\r\n", 20));
        await node.Admin.SendAsync($"CLIENT REPLY OFF\r\n{reads}INCR n\r\nCLIENT REPLY ON\r\nCLIENT REPLY SKIP\r\nINCR n\r\nINCR n\r\n");
        Assert.Equal(["+OK", ":3"], [await node.Admin.ReplyAsync(), await node.Admin.ReplyAsync()]);
    }

    [Fact]
    public async Task An_idle_connection_is_closed_but_a_subscriber_stays()
    {
        await using var node = new OneNode();
        var subscriber = node.Connect();
        await subscriber.CallAsync("SUBSCRIBE", "a");
        await node.CallAsync("CONFIG SET timeout 1");
        TickUntilEnded(node, node.Admin);
        Assert.Equal(":1", await node.Connect().CallAsync("PUBLISH", "a", "x"));
    }

    [Theory]
    [InlineData("normal 512kb 0 0")]
    [InlineData("normal 0 512kb 2")]
    public async Task A_client_with_too_many_unread_replies_is_closed(string limit)
    {
        await using var node = new OneNode();
        Assert.Equal("+OK", await node.Admin.CallAsync("CONFIG", "SET", "client-output-buffer-limit", limit));
        await node.Admin.CallAsync("SET", "large", new string('x', 1 << 20));
        var reader = node.Connect();
        await reader.SendAsync("GET large\r\n");
        TickUntilEnded(node, reader);
        Assert.Contains("evicted_clients:1|", await node.CallAsync("INFO stats"));
    }

    [Fact]
    public async Task The_slow_log_shortens_arguments_and_hides_passwords()
    {
        await using var node = new OneNode();
        await node.CallAsync("CONFIG SET slowlog-log-slower-than 0");
        await node.CallAsync("SET k " + new string('x', 130));
        Assert.Contains("x... (2 more bytes)|", await node.CallAsync("SLOWLOG GET 1"));
        string[] commands = ["AUTH a secret", "HELLO 2 AUTH a secret", "ACL SETUSER a >secret", "CONFIG SET requirepass secret"];
        foreach (string command in commands) await node.CallAsync(command);
        string log = await node.CallAsync("SLOWLOG GET -1");
        Assert.Contains("requirepass|$10|(redacted)", log);
        Assert.DoesNotContain("secret", log);
    }

    [Fact]
    public async Task The_latency_monitor_keeps_spikes_at_or_above_its_threshold()
    {
        await using var node = new OneNode();
        await node.CallAsync("CONFIG SET latency-monitor-threshold 100000");
        foreach (long millis in (long[])[99_999, 300_000, 100_000]) node.Services.Statistics.Latency.Record(millis);
        Assert.EndsWith("|:300000", await node.CallAsync("LATENCY LATEST"));
        Assert.DoesNotContain(":99999", await node.CallAsync("LATENCY HISTORY command"));
        Assert.Equal(":1", await node.CallAsync("LATENCY RESET"));
        Assert.Equal("*0", await node.CallAsync("LATENCY LATEST"));
    }

    [Fact]
    public async Task INFO_counts_errors_by_command_and_by_code()
    {
        await using var node = new OneNode();
        foreach (string command in (string[])["SET k v", "HGET k f", "HGET k", "CLIENT ID"]) await node.CallAsync(command);
        string info = await node.CallAsync("INFO all");
        Assert.Matches("cmdstat_hget:calls=1,[^|]*rejected_calls=1,failed_calls=1", info);
        Assert.Contains("cmdstat_client|id:calls=1,", info);
        Assert.Contains("errorstat_ERR:count=1|errorstat_WRONGTYPE:count=1|", info);
    }

    private static void TickUntilEnded(OneNode node, RespClient client)
    {
        var ended = client.Ended;
        SpinWait.SpinUntil(() =>
        {
            node.Services.Guard.Tick();
            return ended.IsCompleted;
        });
        Assert.True(ended.IsCompletedSuccessfully);
    }
}
