using Akka.Actor;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Slots;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>C35 and C36 on shards whose values soon leave memory.</summary>
public sealed class CheapChangeTests : ShardTestKit
{
    private static readonly string Value = new Random(1).GetString("abcdefgh", 100_000);

    [Fact]
    public async Task A_string_with_many_pages_on_disk_is_read_and_changed_in_the_order_of_the_pipeline()
    {
        using var shards = await Start(nodes: 1);
        string patch = new('p', 90_000), patched = Value[..5] + patch + Value[90_005..];
        await Send(shards.Nodes[0].Client(), $"SET a {Value}", $"SETRANGE a 5 {patch}", $"SET b {Value}", $"SET c {Value}");
        var client = await Restart(shards);
        Assert.Equal(
            [patched, "100001", patched[^3..] + "!", patched + "!", "OK", "OK", "2", "0"],
            await Send(client, "GET a", "APPEND a !", "GETRANGE a -4 -1", "GETDEL a", $"SET b {Value}", "SET c 1", "INCR c", "STRLEN a"));
        Assert.Equal(Value, await client.Get(0, "b"));
    }

    [Fact]
    public async Task An_MGET_that_waits_for_a_head_reads_all_its_keys_at_one_moment()
    {
        using var shards = await Start(nodes: 1);
        await Send(shards.Nodes[0].Client(), "SET cold old", $"SET large {Value}", "SET last old");
        var client = await Restart(shards);
        await client.Set(0, "hot", "old");
        using var gate = new ReadBeforeWriteTests.Gate(shards.Nodes[0].Workers);
        var replies = client.Submit(0, batch =>
        {
            foreach (string key in (string[])["hot", "cold", "large", "last"])
                batch.Add(CommandKind.Get, TestClient.Bytes(key), default, CommandFlags.AnyType | (key == "hot" ? 0 : CommandFlags.Joined));
        });
        await Send(shards.Nodes[0].Client(), "SET hot new", "SET cold new", "SET last new");
        gate.Open();
        Assert.Equal(["new", "new", Value, "new"], await replies);
        Assert.Equal(4, shards.Nodes[0].Cell.Traffic.Hits);
    }

    [Fact]
    public async Task A_change_of_a_string_on_disk_reads_and_logs_little()
    {
        using var shards = await Start(nodes: 1);
        var node = shards.Nodes[0];
        await node.Client().Set(0, "k", new string('x', 4 << 20));
        await ReadBeforeWriteTests.Prepare(node.Client());
        Assert.Equal(["x"], await Send(node.Client(), "GETRANGE k 0 0"));
        var (read, logged) = (node.Files.ReadBytes, node.Store.Log.AppendedBytes);
        Assert.Equal([":0", "1", "+OK"], await Send(node.Client(), "SETBIT k 8000000 1", "EXPIRE k 100", "RENAME k l"));
        Assert.InRange(node.Store.Log.AppendedBytes - logged, 1, 4000);
        Assert.InRange(node.Files.ReadBytes - read, 1, 1 << 20);
    }

    [Fact]
    public async Task A_replica_without_a_leader_serves_a_large_string_from_its_disk()
    {
        using var shards = await Start(nodes: 3);
        var leader = await LeaderOf(shards);
        var replica = shards.Nodes.First(node => node != leader);
        await leader.Client().SetUntilAcknowledged(0, "k", Value);
        await UntilHolds(async () => Assert.Equal(["100001"], await Send(leader.Client(), "SETRANGE k 100000 !")));
        await ReadBeforeWriteTests.Prepare(leader.Client());
        await Until(() => replica.Store.CommitLsn == leader.Store.LastLsn);
        shards.Network.Isolate(replica.Id);
        var reader = new TestClient(replica.Router) { ReadOnly = true };
        var (first, second) = (Send(reader, "GET n0", "GET k"), Send(reader, "STRLEN k", "GETRANGE k -2 -1"));
        Assert.Equal(["100", Value + "!", "100001", Value[^1] + "!"], (await first).Concat(await second));
    }

    [Fact]
    public async Task A_feed_gets_the_whole_value_of_every_change_since_its_slot_was_created()
    {
        using var shards = await Start(nodes: 1);
        var (client, actor, store) = (shards.Nodes[0].Client(), shards.Nodes[0].Actor!, shards.Nodes[0].Store);
        var start = store.LastLsn;
        await Send(client, $"SET a {Value}", $"SET b {Value}", $"SET c {Value} NX", "EXPIRE a 100");
        var created = await actor.Ask<SlotAnswer>(new CreateSlot("feed", ReplicationSlotKind.Consumer, Lsn.None), Patience);
        await Send(client, "PERSIST a", "COPY b e", "APPEND b !", "RENAME c d", "EXPIRE d 100");

        Assert.Equal(["set 0:a V", "set 0:b V", "set 0:c V", FedChanges.Copy], ChangesAfter(start));
        Assert.Equal(
            ["set 0:a V", "set 0:e V", "set 0:b V!", "set 0:d V", "set 0:d V"],
            ChangesAfter(created.Slot!.Created).Where(change => change.StartsWith("set", StringComparison.Ordinal)));

        IEnumerable<string> ChangesAfter(Lsn lsn) => FedChanges.Of(store, lsn).Select(change => change.Replace(Value, "V"));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_transaction_grows_two_strings_in_hundreds_of_steps(bool hasFeed)
    {
        using var shards = await Start(nodes: 1);
        var node = shards.Nodes[0];
        if (hasFeed) await node.Actor!.Ask<SlotAnswer>(new CreateSlot("feed", ReplicationSlotKind.Consumer, Lsn.None), Patience);
        string replies = await node.Client().Execute(0, commands =>
        {
            for (int i = 0; i < 500; i++) commands.Add(CommandKind.Append, i % 2 == 0 ? "a"u8 : "b"u8, new byte[8192]);
        });
        Assert.EndsWith(" 2048000 2048000", replies, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Replaced_and_expired_strings_leave_no_page_behind()
    {
        using var shards = await Start(nodes: 1);
        await Send(shards.Nodes[0].Client(), $"SET k {Value}", $"SET k {Value}", "SETBIT k 9000000 1", $"SET k {Value} PX 1");
        await Until(() => shards.Nodes[0].Store is { Count: 0, PageCount: 0, MarkerCount: 0 });
    }

    [Fact]
    public async Task A_string_moves_to_another_database_without_being_written_and_is_read_there_from_disk()
    {
        using var shards = await Start(nodes: 1);
        var node = shards.Nodes[0];
        await Send(node.Client(), $"SET k {Value}", "APPEND k !");
        long logged = node.Store.Log.AppendedBytes;
        Assert.Equal([":1"], await Send(node.Client(), "MOVE k 3"));
        Assert.InRange(node.Store.Log.AppendedBytes - logged, 1, 1000);
        Assert.Equal(
            ["nil", Value + "!", "OK", "100001"],
            await Send(await Restart(shards), "GET k", "SELECT 3", "GET k", $"SET k {Value}", "APPEND k ?"));
    }

    [Fact]
    public async Task The_trash_of_a_sorted_set_is_freed_after_a_move_to_another_database_and_a_restart()
    {
        using var shards = await Start(nodes: 1);
        var client = shards.Nodes[0].Client();
        await Send(client, $"ZADD k {string.Join(' ', Enumerable.Range(0, 6000).Select(i => $"{i} m{i}"))}");
        Assert.Equal([":5999", ":1"], await Send(client, "ZREMRANGEBYRANK k 1 -1", "MOVE k 3"));
        client = await Restart(shards);
        await Until(() => shards.Nodes[0].Store.PageCount == 0);
        Assert.Equal(["*1 $2 m0"], await Send(client, "SELECT 3", "ZRANGE k 0 -1"));
    }

    [Fact]
    public async Task A_script_that_scans_and_writes_meets_each_key_once()
    {
        const string script = """
            for i = 1, 3000 do redis.call('set', 'k' .. i, i) end
            local cursor, sum = '0', 0
            repeat
                local page = redis.call('scan', cursor, 'match', 'k*', 'count', 1)
                for _, key in ipairs(page[2]) do sum = sum + redis.call('incr', key) end
                cursor = page[1]
            until cursor == '0'
            return sum
            """;
        using var shards = await Start(nodes: 1);
        await Send(shards.Nodes[0].Client(), [.. Enumerable.Range(1, 1500).Select(i => $"SET k{2 * i} 0")]);
        Assert.Equal($":{3000 * 3003 / 2}", await shards.Nodes[0].Client().Call(0, "eval", script, "0"));
    }

    /// <summary>In the form that a connection gives them.</summary>
    private static Task<string[]> Send(TestClient client, params string[] commands) => client.Submit(0, batch =>
    {
        foreach (string[] words in commands.Select(command => command.Split(' ')))
        {
            var list = new ArgumentList();
            foreach (string word in words) list.Add(TestClient.Bytes(word));
            if (words is ["SELECT", [var digit]]) batch.Database = (byte)(digit - '0');
            else if (DataCommands.Find(list.Arguments[0])!.Parser is { } parser) batch.Arguments.AddRequest(parser(list.Arguments));
            else TestClient.AddCall(batch, [words[0].ToLowerInvariant(), .. words[1..]]);
        }
    });

    private async Task<TestShards> Start(int nodes)
    {
        var shards = new TestShards(Sys, nodes, usual => usual with { WriteTimeout = TimeSpan.FromSeconds(30) }, bufferBytes: 64 << 10);
        shards.StartAll();
        await shards.Nodes[0].Client().GetUntilAnswered(0, "missing");
        return shards;
    }

    /// <summary>Nothing is cached afterwards.</summary>
    private static async Task<TestClient> Restart(TestShards shards)
    {
        await shards.Nodes[0].Kill();
        shards.Nodes[0].Start();
        var client = shards.Nodes[0].Client();
        await ReadBeforeWriteTests.Prepare(client);
        return client;
    }
}
