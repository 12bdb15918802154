using System.Globalization;
using System.Text;
using Cluster.Commands.Table;
using Cluster.Platform.Memory;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Status;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>`maxmemory` and the statistics of keys, as clients of a real shard with the smallest budget see them.</summary>
public sealed class EvictionTests() : NodeClients(new MemoryBudget(new MemoryPlan(MemoryPlan.BytesMin, MemoryPlan.BytesMin)))
{
    private const string Full = "-" + MemoryRules.Full;

    private static readonly string Members = string.Join(' ', Enumerable.Range(0, 5000));

    private ShardShares Shares => Shards.Backend.Directory.Shares;

    [Fact]
    public async Task By_default_a_pipeline_is_refused_from_the_bound_on_until_it_deletes()
    {
        string value = new('v', 1000);
        Assert.Equal(
            ["+OK", "+OK", "+OK", Full, Full, Full, Full, ":1", "+OK", ":1", "+OK", ":2"],
            await SendAsync($"CONFIG SET maxmemory 2kb;SET a {value};SET b {value};SET c 1;INCR c;MSET c 1;SADD c 1;EXPIRE a 99;"
                + "RENAME a r;DEL r;SET c 1;DBSIZE"));
    }

    [Fact]
    public async Task A_transaction_that_adds_data_is_refused_whole()
    {
        await SendAsync("SET a 1;MULTI;DEL a;SET b 1");
        await ConnectAsync("CONFIG SET maxmemory 1");
        Assert.Equal(["-EXECABORT Transaction discarded because of: " + MemoryRules.Full], await SendAsync("EXEC"));
        Assert.Equal(
            ["+OK", "+QUEUED", Full, "-EXECABORT Transaction discarded because of previous errors."],
            await SendAsync("MULTI;DEL a;SET b 1;EXEC"));
        Assert.Equal("1 :1", (await SendAsync("MULTI;GET a;DEL a;EXEC"))[^1]);
    }

    [Theory]
    [InlineData("return redis.call('set','k',1)", Full)]
    [InlineData("return redis.call('exists','k')", ":0")]
    [InlineData("redis.call('del','k') return redis.call('set','k',1)", "+OK")]
    [InlineData("#!lua\nreturn 1", Full)]
    [InlineData("#!lua flags=no-writes\nreturn 1", ":1")]
    [InlineData("#!lua flags=allow-oom\nreturn redis.call('set','k',1)", "+OK")]
    public async Task A_script_is_refused_before_its_first_write_or_not_at_all(string script, string reply)
    {
        await SendAsync("CONFIG SET maxmemory 1");
        Assert.StartsWith(reply, await Main.CallAsync("EVAL", script, "0"));
        Assert.Equal([Full], await SendAsync("LPUSH next 1"));
    }

    [Fact]
    public async Task An_eviction_notifies_invalidates_and_aborts_a_watcher()
    {
        await SendAsync("SELECT 3;SET k v;WATCH k");
        var caching = await ConnectAsync("HELLO 3", "SELECT 3", "CLIENT TRACKING ON", "GET k");
        var subscriber = await ConnectAsync("CONFIG SET notify-keyspace-events Ee", "PSUBSCRIBE *");
        await SendAsync("CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru");
        Assert.Equal(["pmessage * __keyevent@3__:evicted k"], await WordsAsync(subscriber));
        Assert.Equal(["invalidate k"], await WordsAsync(caching));
        Assert.Equal("*-1", (await SendAsync("MULTI;GET k;EXEC"))[^1]);
        Assert.Equal(1, await InfoAsync("evicted_keys"));
    }

    [Fact]
    public async Task Scripts_journals_and_leases_are_not_counted_evicted_or_refused()
    {
        string hash = (await SendAsync("SCRIPT LOAD return(7);JOURNAL.APPEND p 0 id 1 1 0 x;JOURNAL.LEASE p name holder 600000"))[0];
        Assert.Equal(ShardShares.EmptyShardBytes, await InfoAsync("used_memory"));
        var store = Shards.StoreOf(0);
        var own = store.Directory.AllLocations().ToList();
        await SendAsync($"SADD set {Members};SETBIT bits 900000 1;SELECT 9;SET k v");
        long evictable = await InfoAsync("used_memory") - ShardShares.EmptyShardBytes;
        for (long bound = evictable / 2; bound > 0; bound /= 2)
        {
            Assert.Equal(["+OK"], await SendAsync($"CONFIG SET maxmemory {bound} maxmemory-policy allkeys-random"));
            Until(() => Shares.EvictedBytesUnder(Shares.Limit) == 0);
        }

        Until(() => store.Count == 0 && store.MarkerCount == 0);
        Assert.Equal(own, store.Directory.AllLocations());
        Assert.All(await SendAsync($"SELECT 0;EVALSHA {hash} 0;JOURNAL.APPEND p 0 new 1 1 0 x"), reply => Assert.NotEqual('-', reply[0]));
    }

    [Theory, InlineData("allkeys-lru"), InlineData("Volatile-TTL")]
    public async Task No_change_of_the_bound_or_the_policy_evicts_nearly_all_that_the_policy_can_evict(string policy)
    {
        const string Refused = "-ERR CONFIG SET failed - nothing was changed: a maxmemory of 512 bytes";
        string value = new('v', 1000);
        await SendAsync(string.Join(';', Enumerable.Range(0, 200).Select(key => $"SET {key} {value}{(key < 100 ? " EX 900" : "")}")));

        Assert.StartsWith(Refused, (await SendAsync($"CONFIG SET maxmemory 512 maxmemory-policy {policy}"))[0]);
        Assert.Equal(["+OK"], await SendAsync("CONFIG SET maxmemory 512"));
        Assert.StartsWith(Refused, (await SendAsync($"CONFIG SET maxmemory-policy {policy}"))[0]);
        Assert.Equal(["+OK"], await SendAsync($"CONFIG SET maxmemory 512mb maxmemory-policy {policy}"));
        Assert.StartsWith(Refused, (await SendAsync("CONFIG SET maxmemory 512"))[0]);
        Assert.Equal([":200"], await SendAsync("DBSIZE"));

        Assert.Equal(["+OK"], await SendAsync("CONFIG SET maxmemory 130kb"));
        Until(() => Shares.LiveBytes <= 130 << 10);
    }

    [Fact]
    public async Task A_volatile_policy_spares_a_hash_of_which_only_the_fields_expire()
    {
        await SendAsync("HSETEX stays EX 900 FIELDS 1 f v;HSETEX goes EX 900 FIELDS 1 f v;EXPIRE goes 800");
        await SendAsync("CONFIG SET maxmemory 1 maxmemory-policy volatile-lru");
        Until(() => Shards.StoreOf(0) is { Count: < 2, MarkerCount: 0 });
        Assert.Equal([":1", ":0", Full], await SendAsync("EXISTS stays;EXISTS goes;HSET stays g v"));
    }

    [Theory, InlineData("UNLINK big"), InlineData("FLUSHDB"), InlineData("EXPIRE big -1")]
    public async Task Used_memory_has_the_pages_of_a_collection_until_it_is_deleted(string deletion)
    {
        await SendAsync("SET other 1;SELECT 1");
        long before = await InfoAsync("used_memory");
        await SendAsync($"ZADD big {Members};RENAME big old;COPY old big;DEL old");
        Assert.InRange(await InfoAsync("used_memory") - before, 50_000, 200_000);
        await SendAsync(deletion);
        Assert.Equal(before, await InfoAsync("used_memory"));
        Until(() => Shards.StoreOf(0) is { Count: 1, MarkerCount: 0 });
        Assert.Equal(before, await InfoAsync("used_memory"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_full_key_directory_evicts_without_a_bound()
    {
        await SendAsync("CONFIG SET maxmemory-policy allkeys-lfu");
        var store = Shards.StoreOf(0);
        long capacity = store.Memory.Plan.KeyBytesMax / 50;
        for (int from = 0; from < capacity * 1.1; from += 5000)
            Assert.Equal("+OK", await Main.CallAsync(["MSET", .. Enumerable.Range(from, 5000).SelectMany(key => new[] { $"{key}", "v" })]));
        Assert.InRange(store.Count, capacity * 0.8, capacity);
    }

    [Fact]
    public async Task A_database_of_one_shard_may_take_the_whole_bound_and_gives_way_to_the_others()
    {
        await using var shards = new LiveShards(3);
        await using var client = shards.Connect();
        var directory = shards.Backend.Directory;
        await RunAsync(client, "CONFIG SET maxmemory 90000 maxmemory-policy allkeys-random");
        foreach (var (database, share) in new[] { (1, 90_000), (0, 30_000) })
        {
            await RunAsync(client, [$"SELECT {database}", .. Enumerable.Range(0, 2000).Select(key => $"SET {key} value")]);
            Until(() => directory.Shares.LiveBytes <= 90_000);
            Assert.InRange(directory[0].Size.Bytes, share - 2000, share);
        }
    }

    [Theory]
    [InlineData("GET k;GET x;MGET k x x;EXISTS k x", 3, 4)]
    [InlineData("HGET h f;HGET h g;HLEN h;HGET x f;HGET x f;TTL h", 4, 2)]
    [InlineData("SET k 2;INCR x;HSET h f 2;DEL y z;OBJECT FREQ k;SCAN 0", 0, 0)]
    [InlineData("MULTI;GET k;GET k;SINTER x y;EXEC", 2, 2)]
    [InlineData("READONLY;GET k;HGET x f", 1, 1)]
    [InlineData("EVAL \"redis.call('get','k') for i=1,5e6 do end redis.call('get','x')\" 0", 1, 1)]
    public async Task Each_key_of_a_read_is_one_hit_or_miss(string commands, long hits, long misses)
    {
        await SendAsync("SET k 1;HSET h f 1;GET k");
        await SendAsync("CONFIG RESETSTAT;" + commands);
        Assert.Equal((hits, misses), (await InfoAsync("keyspace_hits"), await InfoAsync("keyspace_misses")));
    }

    [Theory]
    [InlineData("GET k", true), InlineData("STRLEN k", true), InlineData("SET k 2", true), InlineData("SETNX k 2", true)]
    [InlineData("EXISTS k x;TYPE k;TTL k;OBJECT FREQ k;MEMORY USAGE k;SCAN 0", false)]
    [InlineData("GET x;CLIENT NO-TOUCH ON;GET k;BITCOUNT k;EVAL \"redis.call('get','k')\" 0", false)]
    [InlineData("CLIENT NO-TOUCH ON;TOUCH k", true), InlineData("CLIENT NO-TOUCH ON;TOUCH x k", true)]
    public async Task Only_a_use_ends_the_idle_time(string commands, bool isUse)
    {
        await RestoreAsync("'IDLETIME',9000");
        await SendAsync(commands);
        Assert.Equal(isUse ? 0 : 9, await NumberAsync("OBJECT IDLETIME k") / 1000);
    }

    [Fact]
    public async Task The_frequency_is_known_under_the_default_policy()
    {
        await RestoreAsync("'FREQ',100");
        await SendAsync("SET hot 1;SET cold 1");
        await SendAsync("MGET" + string.Concat(Enumerable.Repeat(" hot", 2000)));
        Assert.InRange(await NumberAsync("OBJECT FREQ k"), 99, 100);
        Assert.InRange(await NumberAsync("OBJECT FREQ hot"), 15, 40);
        Assert.InRange(await NumberAsync("OBJECT FREQ cold"), 4, 5);
    }

    [Fact]
    public async Task Hot_and_large_keys_come_with_their_databases()
    {
        await SendAsync($"MSET {Members};SET text {new string('v', 900)};SELECT 2;SADD set {Members};SWAPDB 2 4;SELECT 4");
        await RunAsync(Main, [.. Enumerable.Repeat("SCARD set", 2000)]);
        var hot = Assert.Single(Shards.Backend.Directory[0].Traffic.Hot.Top(1));
        Assert.Equal((4, "set"), (hot.Database, Encoding.ASCII.GetString(hot.Name)));

        var large = LargeKeys.Find(Shards.StoreOf(0), 2, CancellationToken.None);
        Assert.Equal(
            ["4 set Set", "0 text String"], large.Keys.Select(key => $"{key.Database} {Encoding.ASCII.GetString(key.Name)} {key.Type}"));
        Assert.True(large.IsComplete);
        Assert.False(LargeKeys.Find(Shards.StoreOf(0), 2, new CancellationToken(canceled: true)).IsComplete);
        long before = Shares.LiveBytes;
        await SendAsync("DEL set");
        Assert.Equal(before - Shares.LiveBytes, large.Keys[0].Bytes);
    }

    [Fact]
    public async Task A_miss_and_a_set_over_an_expired_key_are_notified()
    {
        var subscriber = await ConnectAsync("CONFIG SET notify-keyspace-events Exm", "PSUBSCRIBE *");
        await SendAsync("GET a;DEL x y;LLEN b;SET c 1 PXAT 1;SET c 2;EXISTS c d");
        string[] events = ["keymiss a", "keymiss b", "expired c", "keymiss d"];
        Assert.Equal(events.Select(one => "pmessage * __keyevent@0__:" + one), await WordsAsync(subscriber, events.Length));
        Assert.Equal(1, await InfoAsync("expired_keys"));
    }

    private static void Until(Func<bool> condition) => Assert.True(SpinWait.SpinUntil(condition, TimeSpan.FromSeconds(30)));

    private Task<string[]> RestoreAsync(string option) =>
        SendAsync($"SET k 1;EVAL \"redis.call('restore','k',0,redis.call('dump','k'),'REPLACE',{option})\" 0");

    private Task<string[]> SendAsync(string commands)
    {
        return RunAsync(Main, commands.Split(';'));
    }

    private async Task<long> NumberAsync(string command) => long.Parse((await SendAsync(command))[0][1..], CultureInfo.InvariantCulture);

    private async Task<long> InfoAsync(string name) =>
        long.Parse((await Main.CallAsync("INFO")).Split($"|{name}:")[1].Split('|')[0], CultureInfo.InvariantCulture);
}
