using Cluster.Platform.Memory;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>A real shard with the smallest budget.</summary>
public sealed class FullMemoryTests() : NodeClients(new MemoryBudget(new MemoryPlan(MemoryPlan.BytesMin, MemoryPlan.BytesMin)))
{
    private MemoryBudget Budget => Shards.StoreOf(0).Memory;

    [Fact]
    public async Task A_full_shard_refuses_what_adds_keys_and_serves_the_rest_until_deletes_make_room()
    {
        string members = string.Join(' ', Enumerable.Range(0, 3000));
        await RunAsync(Main, "SET old 1", "RPUSH list " + members, "HSET hash " + members);
        await FillAsync();

        string[] adding =
        [
            "SET new 1", "MSET old 9 new 1", "INCR new", "APPEND new x", "COPY list new", "SADD new a", "RPUSH list " + members,
            "EVAL \"redis.call('set','old',9) redis.call('set','new',1)\" 0",
        ];
        Assert.All(await RunAsync(Main, adding), reply => Assert.StartsWith("-OOM ", reply));
        Assert.StartsWith("-OOM ", (await RunAsync(Main, "MULTI", "SET old 9", "SET new 1", "EXEC"))[^1]);
        Assert.Equal(["-OOM", "0"], (await RunAsync(Main, "LPUSH new a", "LPOP list")).Select(reply => reply.Split(' ')[0]));
        Assert.Equal(
            [":0", ":2", ":1", "+OK", ":2999", "+OK", ":1"],
            await RunAsync(Main, "EXISTS new", "INCR old", "EXPIRE old 999", "RENAME old o", "LLEN list", "LTRIM list 9 99", "DEL hash"));

        Assert.Equal(":9000", await Main.CallAsync(["DEL", .. Enumerable.Range(0, 9000).Select(key => $"{key}")]));
        Assert.Equal(["+OK", "+OK"], await RunAsync(Main, "SET new 1", "FLUSHALL"));
        Assert.InRange(Budget.KeyBytes, 0, Budget.Plan.KeyBytesMax / 100); // The checksums of the log remain.
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_journal_on_a_full_shard_adds_no_key_but_keeps_its_leases_queries_and_deletions()
    {
        const string append = "JOURNAL.APPEND p 0 old 1 1 0 x";
        Assert.StartsWith("-EXECABORT", (await RunAsync(Main, "MULTI", append, "EXEC"))[2]);
        await RunAsync(Main, append);
        await FillAsync();

        string[] refused = await RunAsync(Main, "JOURNAL.APPEND p 0 new 1 1 0 x", "JOURNAL.SAVE p old 1 1 0 0 1 x");
        Assert.All(refused, reply => Assert.StartsWith("-OOM ", reply));
        Assert.DoesNotContain("OOM", (await RunAsync(Main, "JOURNAL.CLOSE a 1 q"))[0]);
        Assert.Equal([":1", ":1"], await RunAsync(Main, "JOURNAL.LEASE p name holder 1000", "JOURNAL.DELETE p old 1"));
    }

    [Theory]
    [InlineData("SETRANGE k 60000000 x")]
    [InlineData("SETRANGE k 7000000 x")]
    [InlineData("SETBIT k 500000000 1")]
    [InlineData("EVAL \"local v=string.rep('x',1e6) redis.call('set','k',v) for i=1,50 do redis.call('set',i,v) end\" 0")]
    public async Task A_short_command_that_writes_more_than_fits_is_refused_and_gives_its_memory_back(string command)
    {
        Assert.StartsWith("-OOM ", (await RunAsync(Main, command))[0]);
        Assert.Equal([":0", "+OK"], await RunAsync(Main, "EXISTS k", "SET k v"));
        Assert.Equal(0, Budget.LeasedBytes);
    }

    [Fact]
    public async Task A_retry_without_memory_for_its_kept_reply_is_told_that_it_was_applied_and_gets_the_reply_later()
    {
        string session = $"CLUSTER SESSION {(await RunAsync(Main, "CLUSTER SESSION NEW"))[0]} 1", value = new('x', 2 << 20);
        await Main.CallAsync("SET", "k", value);
        Assert.Equal(["+OK", value], await RunAsync(Main, session, "GETDEL k"));
        using (var otherWork = new MemoryLease(Budget))
        {
            Assert.True(otherWork.TryGrowTo(Budget.LeasedBytesMax - MemoryLease.SmallBytes));
            Assert.StartsWith("-APPLIED ", (await RunAsync(Main, session, "GETDEL k"))[1]);
        }

        Assert.Equal(["+OK", value], await RunAsync(Main, session, "GETDEL k"));
    }

    [Fact]
    public async Task The_commands_of_a_script_do_not_add_up_their_temporary_memory()
    {
        await Main.CallAsync(["SADD", "s", .. Enumerable.Range(0, 100).Select(member => $"{member}".PadRight(1000))]);
        using var otherWork = new MemoryLease(Budget);
        Assert.True(otherWork.TryGrowTo(Budget.LeasedBytesMax - 2 * MemoryLease.SmallBytes));
        Assert.Equal(":1", await Main.CallAsync("EVAL", "for i=1,50 do redis.call('zunion',2,'s','s') end return 1", "0"));
    }

    [Fact]
    public async Task A_script_that_outlives_its_shard_gives_its_memory_back()
    {
        var budget = new MemoryBudget(Budget.Plan);
        var shards = new LiveShards(1, memory: budget);
        await using var client = shards.Connect();
        await using (shards)
        {
            ((FixedTopology)client.Services.Topology).Current = Main.Services.Topology.Current;
            // The first loop moves it to a worker.
            await client.SendAsync("EVAL \"for i=1,1e7 do end redis.call('set','k',('x'):rep(2e6)) while true do end\" 0\r\n");
            Assert.True(SpinWait.SpinUntil(() => budget.LeasedBytes > 0, TimeSpan.FromSeconds(30)));
        }

        Assert.True(SpinWait.SpinUntil(() => budget.LeasedBytes == 0, TimeSpan.FromSeconds(30)));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_full_shard_lets_workers_move_elements_to_new_keys()
    {
        await RunAsync(Main, "RPUSH jobs a b c d e", "SADD set a b");
        await FillAsync();
        string[] moves = ["LMOVE jobs w1 LEFT LEFT", "BLMOVE jobs w2 LEFT LEFT 0", "RPOPLPUSH jobs w3", "SMOVE set w4 a"];
        Assert.Equal(["a", "b", "e", ":1"], await RunAsync(Main, moves));
        Assert.Equal("+OK", await Main.CallAsync("EVAL", "#!lua flags=allow-oom\nreturn redis.call('set','w5',1)", "0"));
    }

    private async Task FillAsync()
    {
        for (int from = 0; Budget.KeyRoom > 0; from += 5000)
            Assert.Equal("+OK", await Main.CallAsync(["MSET", .. Enumerable.Range(from, 5000).SelectMany(key => new[] { $"{key}", "v" })]));
    }
}
