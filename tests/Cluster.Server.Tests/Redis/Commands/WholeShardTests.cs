using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

/// <summary>What sees all keys of a shard must see each collection as one key, and none of its pages.</summary>
public class WholeShardTests : NodeClients
{
    private static readonly string[] Members = [.. Enumerable.Range(0, 3000).Select(i => $"member:{i}")];

    [Fact]
    public async Task Keys_lists_each_key_of_all_shards_once_and_keeps_its_place_in_a_pipeline()
    {
        await using var live = new LiveShards(3);
        await using var client = live.Connect();
        Assert.Equal(["$-1", ""], await RunAsync(client, "RANDOMKEY", "KEYS *"));
        string[] many = [.. Enumerable.Range(0, 25_000).Select(i => $"{{a}}{i}")];
        await client.CallAsync(["MSET", .. many.SelectMany(key => (string[])[key, "1"])]);
        await client.CallAsync(["SADD", "b", .. Members]);
        string[] replies = await RunAsync(client, "SET c 1", "KEYS *", "DEL c", "KEYS ?", "RANDOMKEY", "KEYS \"\"");
        Assert.Equal(many.Concat(["b", "c"]).Order(), replies[1].Split(' ').Order());
        Assert.Equal(("b", ""), (replies[3], replies[5]));
        Assert.Contains(replies[4], many.Append("b"));
    }

    [Fact]
    public async Task A_transaction_on_the_only_shard_counts_lists_and_flushes_its_own_writes()
    {
        await Main.CallAsync(["SADD", "set", .. Members]);
        string[] replies = await RunAsync(
            Main, "SET old 1", "MULTI", "RPUSH list 1", "DEL old", "DBSIZE", "KEYS [lo]*", "SCAN 0 TYPE set", "FLUSHDB", "SET new 1",
            "RANDOMKEY", "EXEC", "KEYS *");
        Assert.Equal([":1 :1 :2 list 0 set +OK +OK new", "new"], replies[^2..]);
    }

    [Fact]
    public async Task A_script_can_scan_and_delete_more_keys_than_the_actor_has_time_for()
    {
        await Main.CallAsync(["MSET", .. Enumerable.Range(0, 20_000).SelectMany(i => (string[])[$"{i % 2}:{i}", "1"])]);
        const string script = """
            local cursor, deleted = '0', 0
            repeat
              local page = redis.call('scan', cursor, 'match', '1:*', 'count', 500)
              cursor = page[1]
              for _, key in ipairs(page[2]) do deleted = deleted + redis.call('del', key) end
            until cursor == '0'
            return {deleted, redis.call('dbsize'), #redis.call('keys', '*')}
            """;
        Assert.Equal("*3|:10000|:10000|:10000", await Main.CallAsync("EVAL", script, "0"));
    }

    [Fact]
    public async Task Scan_selects_keys_by_their_type()
    {
        await Main.CallAsync(["SADD", "set", .. Members]);
        string[] replies = await RunAsync(Main, "SET text 1", "SCAN 0 TYPE set", "SCAN 0 TYPE string", "SCAN 0 TYPE hash", "DBSIZE");
        Assert.Equal(["+OK", "0 set", "0 text", "0", ":2"], replies);
    }
}
