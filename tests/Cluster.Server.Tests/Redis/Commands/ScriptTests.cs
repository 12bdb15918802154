using System.Text;
using Cluster.Commands.Scripting;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

/// <summary>Scripts and functions over several shards. Each client has a node's state of its own, as if it used another node.</summary>
public sealed class ScriptTests : IAsyncLifetime
{
    private const string Increment = "return redis.call('incr', KEYS[1])";
    private const string NoScript = "-NOSCRIPT No matching script. Please use EVAL.";

    /// <summary>One of each shard.</summary>
    private static readonly string[] Keys = ["b", "a"];

    private readonly LiveShards _live = new(2);
    private readonly RespClient _client;
    private readonly RespClient _other;

    public ScriptTests() => (_client, _other) = (_live.Connect(), _live.Connect());

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _client.DisposeAsync();
        await _other.DisposeAsync();
        await _live.DisposeAsync();
    }

    [Fact]
    public async Task A_script_that_was_evaluated_through_a_node_is_found_there_for_every_shard()
    {
        Assert.Equal(":1", await _client.CallAsync("EVAL", Increment, "1", Keys[0]));
        Assert.Equal(":1", await _client.CallAsync("EVALSHA", HashOf(Increment).ToUpperInvariant(), "1", Keys[1]));
        Assert.Equal("*2|:1|:0", await _client.CallAsync("SCRIPT", "EXISTS", HashOf(Increment), "*"));
        Assert.Equal(NoScript, await _other.CallAsync("EVALSHA", HashOf(Increment), "1", Keys[0]));
    }

    [Fact]
    public async Task Concurrent_changes_of_a_library_leave_all_shards_with_the_same_code()
    {
        for (int round = 0; round < 40; round++)
        {
            string[] rival = round % 2 == 0 ? ["FUNCTION", "FLUSH"] : ["FUNCTION", "LOAD", "REPLACE", Returning(-round)];
            string[] replies =
                await Task.WhenAll(_client.CallAsync("FUNCTION", "LOAD", "REPLACE", Returning(round)), _other.CallAsync(rival));
            Assert.DoesNotContain(replies, reply => reply[0] == '-');
            Assert.Equal(await _client.CallAsync("FCALL", "f", "1", Keys[0]), await _client.CallAsync("FCALL", "f", "1", Keys[1]));
        }
    }

    [Fact]
    public async Task A_loaded_script_is_found_through_every_node_until_it_is_flushed()
    {
        Assert.Equal("$40|" + HashOf(Increment), await _client.CallAsync("SCRIPT", "LOAD", Increment));
        Assert.Equal("+OK", await _client.CallAsync("FLUSHALL"));
        foreach (string key in Keys) Assert.Equal(":1", await _other.CallAsync("EVALSHA", HashOf(Increment), "1", key));
        Assert.Equal(":2", await _client.CallAsync("DBSIZE"));
        Assert.Equal("+OK", await _client.CallAsync("SCRIPT", "FLUSH"));
        foreach (var client in new[] { _client, _other })
            Assert.Equal(NoScript, await client.CallAsync("EVALSHA", HashOf(Increment), "1", Keys[1]));
    }

    [Fact]
    public async Task A_long_script_is_stored_when_it_is_first_called_by_hash()
    {
        string script = $"--{new string('x', 30_000)}\n{Increment}";
        Assert.Equal(":1", await _client.CallAsync("EVAL", script, "1", Keys[0]));
        Assert.Equal(":1", await _client.CallAsync("EVALSHA", HashOf(script), "1", Keys[1]));
        Assert.Equal(":2", await _other.CallAsync("EVALSHA", HashOf(script), "1", Keys[1]));
        Assert.Equal(":2", await _other.CallAsync("EVALSHA", HashOf(script), "1", Keys[0]));

        // The first node now sends only the hash, so it notices a flush through another node. Sending the source again repairs that.
        Assert.Equal("+OK", await _other.CallAsync("SCRIPT", "FLUSH"));
        Assert.Equal(NoScript, await _client.CallAsync("EVALSHA", HashOf(script), "1", Keys[1]));
        Assert.Equal(":3", await _client.CallAsync("EVAL", script, "1", Keys[1]));
        Assert.Equal(":4", await _client.CallAsync("EVALSHA", HashOf(script), "1", Keys[1]));
    }

    [Fact]
    public async Task A_function_reaches_every_shard_and_survives_FLUSHALL()
    {
        const string library = $"#!lua name=counters\nredis.register_function('bump', function(KEYS) {Increment} end)";
        Assert.Equal("$8|counters", await _client.CallAsync("FUNCTION", "LOAD", library));
        Assert.Equal("-ERR Library 'counters' already exists", await _client.CallAsync("FUNCTION", "LOAD", library));
        Assert.Equal("+OK", await _client.CallAsync("FLUSHALL"));
        foreach (string key in Keys) Assert.Equal(":1", await _other.CallAsync("FCALL", "bump", "1", key));
    }

    [Fact]
    public async Task A_script_uses_only_keys_of_its_shard()
    {
        Assert.StartsWith("-CROSSSLOT", await _client.CallAsync("EVAL", "return 1", "2", Keys[0], Keys[1]));
        const string undeclared = "return redis.call('incr', ARGV[1])";
        Assert.Equal(":1", await _client.CallAsync("EVAL", undeclared, "1", Keys[1], $"{{{Keys[1]}}}x"));
        string refusal = await _client.CallAsync("EVAL", undeclared, "1", Keys[1], Keys[0]);
        Assert.StartsWith("-ERR Script attempted to access a non local key", refusal);
    }

    [Theory, Trait("Guarantee", "G35")]
    [InlineData("'set','b',1"), InlineData("'sort','a','by','{b}*'"), InlineData("'dbsize'"), InlineData("'randomkey'")]
    public async Task A_script_that_needs_another_shard_changes_nothing_although_it_catches_the_error(string call)
    {
        await _client.CallAsync("RPUSH", "a", "1");
        string script = $"for i = 1, 2 do redis.call(i == 1 and 'rpush' or 'del', 'a', 'a') pcall(redis.pcall, {call}) end";
        Assert.Matches("^-.*(shard|non local)", await _client.CallAsync("EVAL", script, "1", "a"));
        Assert.Equal(":1", await _client.CallAsync("LLEN", "a"));
    }

    [Theory, Trait("Guarantee", "G35")]
    [InlineData("MSET a 1 b 1"), InlineData("RENAME a b"), InlineData("EVAL redis.pcall('get','b') 0")]
    [InlineData("SCRIPT FLUSH"), InlineData("FUNCTION FLUSH")]
    public async Task A_transaction_changes_nothing_if_one_of_its_commands_needs_another_shard(string command)
    {
        await _client.CallAsync("MULTI");
        await _client.CallAsync("INCR", "a");
        Assert.Equal("+QUEUED", await _client.CallAsync(command.Split(' ')));
        Assert.StartsWith("-", await _client.CallAsync("EXEC"));
        Assert.Equal(":0", await _client.CallAsync("EXISTS", "a"));
    }

    [Fact]
    public async Task A_script_without_keys_joins_the_shard_of_its_transaction()
    {
        await _client.CallAsync("MULTI");
        await _client.CallAsync("EVAL", "return 7", "0");
        await _client.CallAsync("SCRIPT", "LOAD", Increment);
        await _client.CallAsync("EVALSHA", HashOf(Increment), "1", Keys[1]);
        await _client.CallAsync("INCR", Keys[1]);
        Assert.Equal($"*4|:7|$40|{HashOf(Increment)}|:1|:2", await _client.CallAsync("EXEC"));
    }

    [Fact]
    public async Task Writes_before_a_script_error_stay()
    {
        Assert.StartsWith("-ERR user_script:1: no", await _client.CallAsync("EVAL", "redis.call('incr', KEYS[1]) error('no')", "1", "k"));
        Assert.Equal("$1|1", await _client.CallAsync("GET", "k"));
    }

    [Fact]
    public async Task A_script_that_moves_to_a_worker_takes_effect_once()
    {
        Assert.Equal(":2", await _client.CallAsync("EVAL", "redis.call('incr', KEYS[1]) for i = 1, 1e7 do end " + Increment, "1", "k"));
        Assert.Equal("$1|2", await _client.CallAsync("GET", "k"));
    }

    [Fact]
    public async Task A_killed_script_leaves_none_of_its_writes()
    {
        const string notBusy = "-NOTBUSY No scripts in execution right now.";
        await _client.SendAsync(RespClient.Encode("EVAL", "redis.call('incr', KEYS[1]) while true do end", "1", Keys[1]));
        Assert.True(SpinWait.SpinUntil(() => _live.Backend.Directory.Scripts.Oldest()?.Duration.TotalMilliseconds > 1, 20_000));
        Assert.Equal("+OK", await _other.CallAsync("SET", Keys[0], "another shard goes on"));
        Assert.Equal("+OK", await _other.CallAsync("CONFIG", "SET", "busy-reply-threshold", "1"));
        Assert.StartsWith("-BUSY", await _other.CallAsync("FUNCTION", "KILL"));
        Assert.Equal("+OK", await _other.CallAsync("SCRIPT", "KILL"));
        Assert.Equal("-ERR Script killed by user with SCRIPT KILL...", await _client.ReplyAsync());
        Assert.Equal("$-1", await _client.CallAsync("GET", Keys[1]));
        Assert.Equal(notBusy, await _other.CallAsync("SCRIPT", "KILL"));
    }

    [Theory]
    [InlineData("local t = {} for i = 1, 2^17 do t[i] = i end for i = 1, 2^17 do t[i] = nil end local f = pairs(t) while true do f(t) end")]
    [InlineData("local a = ('\\0'):rep(1e6) local b = a .. 'x' while a < b do end")]
    [InlineData("local a, t = ('\\0'):rep(1e6), {} for i = 1, 500 do t[i] = a end while true do table.sort(t) end")]
    public async Task A_script_with_slow_instructions_leaves_the_actor_and_can_be_killed(string script)
    {
        await _client.SendAsync(RespClient.Encode("EVAL", script, "1", Keys[1]));
        Assert.True(SpinWait.SpinUntil(() => _live.Backend.Directory.Scripts.Oldest()?.Duration.TotalMilliseconds > 1, 10_000));
        Assert.Equal("+OK", await _other.CallAsync("SCRIPT", "KILL"));
        Assert.Equal("-ERR Script killed by user with SCRIPT KILL...", await _client.ReplyAsync());
    }

    private static string Returning(int number) => $"#!lua name=one\nredis.register_function('f', function() return {number} end)";

    private static string HashOf(string script) => Encoding.ASCII.GetString(ScriptHash.Of(Encoding.ASCII.GetBytes(script)));
}
