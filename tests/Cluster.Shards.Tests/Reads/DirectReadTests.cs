using System.Globalization;
using Cluster.Commands.Table;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Keys.Merge;
using Xunit;

namespace Cluster.Shards.Tests.Reads;

/// <summary>C70 to C72 and S40, on real threads and files.</summary>
public sealed class DirectReadTests : ShardTestKit
{
    [Fact]
    public async Task A_sole_voter_answers_on_the_calling_thread_and_counts_the_reads()
    {
        using var shards = await Start(nodes: 1);
        var (node, client) = (shards.Nodes[0], Direct(shards.Nodes[0]));
        await client.Set(0, "a", "1");
        Assert.Equal(["1", "nil", "1"], await Get(client, "a", "b", "a"));
        Assert.Equal(1, client.AnsweredDirectly);
        Assert.Equal((2L, 1L, 3L), (node.Cell.Traffic.Hits, node.Cell.Traffic.Misses, node.Cell.Counters.Reads));
    }

    [Theory]
    [InlineData(false, 6)]
    [InlineData(true, 5)]
    public async Task A_direct_read_is_a_use_of_its_key_unless_the_client_touches_nothing(bool noTouch, int frequency)
    {
        using var shards = await Start(nodes: 1);
        var (store, client) = (shards.Nodes[0].Store, Direct(shards.Nodes[0]));
        await client.Set(0, "a", "1");
        await client.Submit(0, batch =>
        {
            batch.NoTouch = noTouch;
            batch.Add(CommandKind.Get, "a"u8);
        });
        Assert.Equal(1, client.AnsweredDirectly);
        Assert.Equal(frequency, store.Directory.Access.HeatOf(store.Directory.MarkOf(store.HashOf("a"u8))!.Value).Frequency);
    }

    [Fact]
    public async Task An_expired_key_and_a_collection_are_left_to_the_shard()
    {
        using var shards = await Start(nodes: 1);
        var client = Direct(shards.Nodes[0]);
        await client.One(0, batch => batch.Arguments.AddWithNumber(CommandKind.Set, "old"u8, 1, "1"u8, CommandFlags.Expires));
        await client.Call(0, "hset", "hash", "field", "1");
        Assert.Equal(["nil"], await Get(client, "old"));
        Assert.Equal("1", await client.Count(0));
        Assert.StartsWith("WRONGTYPE", await client.Get(0, "hash"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_renewed_string_is_read_on_the_calling_thread_until_it_has_a_patch()
    {
        using var shards = await Start(nodes: 1);
        var (writer, client, value) = (shards.Nodes[0].Client(), Direct(shards.Nodes[0]), new string('s', 6000));
        await writer.Call(0, "set", "session", value, "ex", "100");
        await writer.Call(0, "expire", "session", "200");
        Assert.Equal(1, shards.Nodes[0].Store.PageCount);
        Assert.Equal([value], await Get(client, "session"));
        await writer.Call(0, "setrange", "session", "0", "x");
        Assert.Equal(["x" + value[1..]], await Get(client, "session"));
        Assert.Equal(1, client.AnsweredDirectly);
    }

    [Theory, InlineData(5), InlineData(20_000)]
    public async Task The_fields_of_a_cache_entry_are_read_on_the_calling_thread_and_counted(int bytes)
    {
        using var shards = await Start(nodes: 1);
        var (node, client, data) = (shards.Nodes[0], Direct(shards.Nodes[0]), new string('d', bytes));
        await client.Call(0, "hset", "entry", "absexp", "-1", "data", data);
        await client.Set(0, "a", "1");
        string[] replies = await client.Submit(0, batch =>
        {
            TestClient.AddCall(batch, "hmget", "entry", "absexp", "sldexp", "data");
            batch.Add(CommandKind.Get, "a"u8);
            TestClient.AddCall(batch, "hget", "absent", "data");
        });
        Assert.Equal([$"*3 $2 -1 $-1 ${bytes} {data}", "1", "$-1"], replies);
        Assert.Equal((1, 2L, 1L), (client.AnsweredDirectly, node.Cell.Traffic.Hits, node.Cell.Traffic.Misses));
    }

    [Fact]
    public async Task Every_direct_command_replies_as_the_shard_does_for_small_paged_absent_and_wrong_keys()
    {
        using var shards = await Start(nodes: 1);
        var (direct, queued) = (Direct(shards.Nodes[0]), shards.Nodes[0].Client());
        foreach (int count in (int[])[2, 200])
        {
            string[] members = [.. Enumerable.Range(0, count).Select(number => $"{number}")];
            await queued.Call(0, ["hset", $"Hash{count}", .. members.SelectMany(member => (string[])[member, $"value of {member}"])]);
            await queued.Call(0, ["sadd", $"Set{count}", "a member that is no number", .. members]);
            await queued.Call(0, ["zadd", $"SortedSet{count}", .. members.SelectMany(member => (string[])[member, member])]);
            string filler = new('x', 20 * count);
            await queued.Call(0, "json.set", $"Json{count}", "$", $$"""{"1":[1],"filler":"{{filler}}"}""");
        }

        await queued.Set(0, "string", "1");
        foreach (var command in DataCommands.All.Where(command => command.HasAny(CommandTraits.Direct)))
        {
            int before = direct.AnsweredDirectly;
            foreach (string key in (string[])[$"{command.Group}2", $"{command.Group}200", "absent", "string"])
            {
                string[] call = command.Arity == 2 ? [command.Name, key] : [command.Name, key, "1"];
                if (command.Group == CommandGroup.Json) call = [command.Name, key, "$.1", .. command.Arity == -4 ? (string[])["1"] : []];
                Assert.Equal(await queued.Call(0, call), await direct.Call(0, call));
            }

            // An error comes from the shard, and these have one for a missing key too.
            bool needsKey = command.Name is "json.strlen" or "json.arrlen" or "json.arrindex" or "json.objlen" or "json.objkeys";
            Assert.Equal((command.Name, needsKey ? 2 : 3), (command.Name, direct.AnsweredDirectly - before));
        }
    }

    [Fact]
    public async Task Expiring_fields_and_long_reads_are_left_to_the_shard()
    {
        using var shards = await Start(nodes: 1);
        var client = Direct(shards.Nodes[0]);
        await client.Call(0, "hsetex", "expiring", "EX", "1000", "FIELDS", "1", "field", "1");
        await client.Call(0, ["sadd", "large", .. Enumerable.Range(0, 30_000).Select(number => $"m{number}")]);
        Assert.Equal("$1 1", await client.Call(0, "hget", "expiring", "field"));
        Assert.StartsWith("*30000 ", await client.Call(0, "smembers", "large"), StringComparison.Ordinal);
        Assert.Equal(0, client.AnsweredDirectly);
    }

    /// <summary>Both values have pages of their own, which one record changes.</summary>
    [Fact]
    public async Task A_direct_read_of_a_hash_sees_its_pages_at_one_commit_and_no_older_than_the_last_reply()
    {
        using var shards = await Start(nodes: 1);
        var (writer, reader, padding) = (shards.Nodes[0].Client(), Direct(shards.Nodes[0]), new string('.', 300));
        int acknowledged = 0;
        await writer.Call(0, "hset", "hash", "first", $"0{padding}", "second", $"0{padding}");
        var writing = Task.Run(async () =>
        {
            for (int number = 1; number <= 200; number++)
            {
                await writer.Call(0, "hset", "hash", "first", $"{number}{padding}", "second", $"{number}{padding}");
                Volatile.Write(ref acknowledged, number);
            }
        });
        for (int least = 0; least < 200 && !writing.IsFaulted;)
        {
            least = Volatile.Read(ref acknowledged);
            string[] lines = (await reader.Call(0, "hmget", "hash", "first", "second")).Split(' ');
            Assert.Equal(lines[2], lines[4]);
            Assert.InRange(int.Parse(lines[2].TrimEnd('.'), CultureInfo.InvariantCulture), least, 200);
        }

        await writing;
        Assert.True(reader.AnsweredDirectly > 0);
    }

    [Fact]
    public async Task A_swap_of_databases_shows_in_direct_reads()
    {
        using var shards = await Start(nodes: 1);
        var client = Direct(shards.Nodes[0]);
        await client.Set(0, "a", "1");
        await client.Call(0, "swapdb", "0", "1");
        Assert.Equal(["nil", "1"], await client.Submit(0, batch =>
        {
            batch.Add(CommandKind.Get, "a"u8);
            batch.Database = 1;
            batch.Add(CommandKind.Get, "a"u8);
        }));
        Assert.Equal(1, client.AnsweredDirectly);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_leader_without_a_majority_returns_nothing_that_its_connections_have_read()
    {
        using var shards = await Start(nodes: 3);
        var leader = await LeaderOf(shards);
        var client = Direct(leader);
        await client.SetUntilAcknowledged(0, "a", "1");
        await UntilHolds(async () => Assert.Equal(("1", true), (await client.Get(0, "a"), leader.Cell.Counters.DirectReads > 0)));
        foreach (var other in shards.Nodes.Where(node => node != leader)) await other.Kill();
        Assert.True(TestClient.IsRefusal(await client.Get(0, "a")));
        Assert.Equal(0, client.AnsweredDirectly);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_lease_does_not_hide_a_write_that_was_acknowledged_before_its_commit()
    {
        using var shards = await Start(nodes: 3, ReadMode.Lease);
        var leader = await LeaderOf(shards);
        var client = Direct(leader);
        await client.SetUntilAcknowledged(0, "a", "old");
        await UntilHolds(async () => Assert.Equal(("old", true), (await client.Get(0, "a"), client.AnsweredDirectly > 0)));
        shards.Network.Isolate(leader.Id);
        client.Policy = WritePolicy.Local;
        bool isWritten = await client.Set(0, "a", "new") == "OK";
        string reply = await client.Get(0, "a");
        Assert.True(TestClient.IsRefusal(reply), $"{reply}, after a write that was acknowledged: {isWritten}");
    }

    [Fact]
    public async Task A_follower_answers_READONLY_reads_on_the_calling_thread()
    {
        using var shards = await Start(nodes: 3);
        var leader = await LeaderOf(shards);
        await leader.Client().SetUntilAcknowledged(0, "a", "1");
        var client = Direct(shards.Nodes.First(node => node != leader));
        client.ReadOnly = true;
        await UntilHolds(async () => Assert.Equal(("1", true), (await client.Get(0, "a"), client.AnsweredDirectly > 0)));
    }

    /// <summary>Each writer sets its two keys to the next number in one record.</summary>
    [Theory, Trait("Tier", "2")]
    [InlineData(1, ReadMode.Quorum)]
    [InlineData(3, ReadMode.Quorum)]
    [InlineData(3, ReadMode.Lease)]
    internal async Task Readers_on_many_threads_see_whole_and_current_writes_across_merges_and_reopening(int nodes, ReadMode mode)
    {
        const int writers = 3, readers = 4, restarts = 2;
        using var shards = await Start(nodes, mode);
        long[] acknowledged = new long[writers];
        using var stop = new CancellationTokenSource();
        var clients = Enumerable.Range(0, writers).Select(pair => Task.Run(() => Write(pair)))
            .Concat(Enumerable.Range(0, readers).Select(seed => Task.Run(() => Read(seed)))).ToArray();
        for (int restart = 0; restart <= restarts && !clients.Any(task => task.IsCompleted); restart++)
        {
            var leader = await LeaderOf(shards);
            var (first, reads) = (leader.Store.FirstLsn, leader.Cell.Counters.DirectReads);
            await Until(() => clients.Any(task => task.IsCompleted) || shards.Leader != leader
                || (leader.Store.FirstLsn > first && leader.Cell.Counters.DirectReads > reads + 1000));
            if (restart == restarts) break;
            await leader.Kill();
            leader.Start();
        }

        await stop.CancelAsync();
        await Task.WhenAll(clients);
        Assert.True(shards.Nodes.Sum(node => node.Cell.Counters.DirectReads) > 1000);

        async Task Write(int pair)
        {
            for (long number = 1; !stop.IsCancellationRequested; number++)
            {
                byte[] value = TestClient.Bytes(ValueOf(pair, number));
                string reply = await (await LeaderAtOnce(shards)).Client().One(0, batch =>
                {
                    batch.Arguments.AddSetMany();
                    batch.Arguments.AddPair(TestClient.Bytes($"first{pair}"), value);
                    batch.Arguments.AddPair(TestClient.Bytes($"garbage{pair}"), new byte[10_000]);
                    batch.Arguments.AddPair(TestClient.Bytes($"second{pair}"), value);
                });
                if (reply == "OK") Volatile.Write(ref acknowledged[pair], number);
                // A write of unknown outcome could still pass the next one.
                else if (!TestClient.IsRefusal(reply)) await UntilHolds(Barrier);
            }
        }

        async Task Barrier() => Assert.Equal("OK", await (await LeaderAtOnce(shards)).Client().Set(0, "barrier", ""));

        async Task Read(int seed)
        {
            long[] seen = new long[writers];
            for (int pair = seed % writers; !stop.IsCancellationRequested; pair = (pair + 1) % writers)
            {
                await Task.Yield();
                long least = Math.Max(seen[pair], Volatile.Read(ref acknowledged[pair]));
                string[] replies = await Get(Direct(await LeaderAtOnce(shards)), $"first{pair}", $"second{pair}");
                if (replies.Any(TestClient.IsRefusal)) continue;
                Assert.Equal(replies[0], replies[1]);
                seen[pair] = replies[0] == "nil" ? 0 : long.Parse(replies[0].Split(' ')[0], CultureInfo.InvariantCulture);
                Assert.InRange(seen[pair], least, long.MaxValue);
                if (seen[pair] > 0) Assert.Equal(ValueOf(pair, seen[pair]), replies[0]);
            }
        }
    }

    private static string ValueOf(int pair, long number) => $"{number} {new string((char)('a' + pair), (int)(number * 37 % 5000))}";

    private static TestClient Direct(TestShardNode node) => new(node.Router) { ReadsDirectly = true };

    private static Task<string[]> Get(TestClient client, params string[] keys) => client.Submit(0, batch =>
    {
        foreach (string key in keys)
            batch.Add(CommandKind.Get, TestClient.Bytes(key), default, batch.Count == 0 ? 0 : CommandFlags.Joined);
    });

    private async Task<TestShardNode> LeaderAtOnce(TestShards shards) => shards.Leader ?? await LeaderOf(shards);

    private async Task<TestShards> Start(int nodes, ReadMode mode = ReadMode.Quorum)
    {
        var shards = new TestShards(Sys, nodes, settings => settings with { Reads = mode }, bufferBytes: 256 << 10,
            local: options => options with { Merge = new MergeOptions { MinBytes = 0, FileBytes = 1 << 20 }, WalKeepBytes = 0 });
        shards.StartAll();
        await LeaderOf(shards);
        return shards;
    }
}
