using System.Text;
using Cluster.Commands.Scripting;
using Cluster.Server.Redis;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>Scripts and functions. The first shard has the key b, and the second has a.</summary>
public sealed class SharedCodeTests : IAsyncLifetime
{
    private readonly LiveShards _live = new(2);
    private readonly RespClient _client, _other;

    public SharedCodeTests() => (_client, _other) = (Connect(), Connect());

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        await _other.DisposeAsync();
        await _live.DisposeAsync();
    }

    [Fact]
    public async Task Each_change_holds_in_another_shard_once_it_is_answered_although_that_stores_nothing()
    {
        Assert.Equal("-ERR Function not found", await _other.CallAsync("FCALL", "f", "1", "a"));
        long before = _live.StoreOf(1).KeysVersion;
        for (int version = 1; version <= 2; version++)
        {
            Assert.Equal("$1|f", await _client.CallAsync("FUNCTION", "LOAD", "REPLACE", Library("f", version)));
            Assert.Equal($":{version}", await _other.CallAsync("FCALL", "f", "1", "a"));
        }

        Assert.Equal("+OK", await _client.CallAsync("FUNCTION", "DELETE", "f"));
        Assert.Equal("-ERR Function not found", await _other.CallAsync("FCALL", "f", "1", "a"));
        Assert.Equal(before, _live.StoreOf(1).KeysVersion);
    }

    [Fact]
    public async Task A_script_is_found_in_another_shard_from_its_load_until_its_flush()
    {
        string[] call = ["EVALSHA", Encoding.ASCII.GetString(ScriptHash.Of("return 7"u8)), "1", "a"];
        Assert.StartsWith("-NOSCRIPT", await _other.CallAsync(call));
        long before = _live.StoreOf(1).KeysVersion;
        await _client.CallAsync("SCRIPT", "LOAD", "return 7");
        Assert.Equal(":7", await _other.CallAsync(call));
        await _client.CallAsync("SCRIPT", "FLUSH");
        Assert.StartsWith("-NOSCRIPT", await _other.CallAsync(call));
        Assert.Equal(before, _live.StoreOf(1).KeysVersion);
    }

    [Theory, InlineData(1), InlineData(5_000_000)]
    public async Task A_transaction_that_waits_for_its_function_runs_once_and_in_order(int loops)
    {
        await _client.CallAsync("FUNCTION", "LOAD", Library("f", 9));
        await _other.SendAsync($"MULTI\r\nINCR a\r\nEVAL 'for i = 1, {loops} do end' 0\r\nFCALL f 0\r\nEXEC\r\nINCR a\r\n");
        foreach (string reply in new[] { "+OK", "+QUEUED", "+QUEUED", "+QUEUED", "*3|:1|$-1|:9", ":2" })
            Assert.Equal(reply, await _other.ReplyAsync());
    }

    [Fact]
    public async Task Without_the_first_shard_a_transaction_with_a_function_changes_nothing()
    {
        await _live.StopAsync(0);
        await _other.CallAsync("MULTI");
        await _other.CallAsync("INCR", "a");
        await _other.CallAsync("FCALL", "f", "0");
        Assert.StartsWith("-TRYAGAIN the first shard", await _other.CallAsync("EXEC"));
        Assert.Equal(":1", await _other.CallAsync("INCR", "a"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_change_succeeds_once_through_each_node_as_in_a_Redis_Cluster()
    {
        string[] load = ["FUNCTION", "LOAD", Library("f", 1)], delete = ["FUNCTION", "DELETE", "f"];
        Assert.Equal("-ERR Library not found", await _client.CallAsync(delete));
        for (int round = 0; round < 2; round++)
        {
            Assert.Equal(["$1|f", "$1|f"], await Task.WhenAll(_client.CallAsync(load), _other.CallAsync(load)));
            Assert.Equal("-ERR Library 'f' already exists", await _other.CallAsync(load));
            Assert.Equal(["+OK", "+OK"], await Task.WhenAll(_client.CallAsync(delete), _other.CallAsync(delete)));
            Assert.Equal("-ERR Library not found", await _other.CallAsync(delete));
        }

        await _client.CallAsync(load);
        await _client.CallAsync("FUNCTION", "LOAD", "REPLACE", Library("f", 2));
        Assert.Equal("-ERR Library 'f' already exists", await _other.CallAsync(load));
    }

    private static string Library(string name, int result) =>
        $"#!lua name={name}\nredis.register_function('{name}', function() return {result} end)";

    /// <summary>As through a node of its own.</summary>
    private RespClient Connect()
    {
        var topology = new FixedTopology();
        return new(new RespServices(Guid.NewGuid(), "node", topology, new RespOptions()) { Backend = _live.Backend });
    }
}
