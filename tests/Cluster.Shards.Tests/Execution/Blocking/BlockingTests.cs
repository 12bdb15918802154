using System.Buffers.Binary;
using System.Collections.Concurrent;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Blocking;

/// <summary>Blocking commands on three nodes.</summary>
public sealed class BlockingTests : ShardTestKit
{
    private const string Nil = "*-1";

    private sealed record Waiting(BlockedCall Call, Task<string> Reply);

    public enum Change { None, Transfer, Crash }

    [Theory, Trait("Tier", "2")]
    [InlineData(Change.None)]
    [InlineData(Change.Transfer)]
    [InlineData(Change.Crash)]
    [Trait("Guarantee", "G37")]
    public async Task Waiters_on_several_nodes_are_served_in_order_of_arrival(Change change)
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        var nodes = change == Change.Crash ? followers : shards.Nodes;
        var waiters = new List<Waiting>();
        for (int i = 0; i < 9; i++) waiters.Add(await Block(nodes[i % nodes.Count], "BLPOP k 0"));
        if (change == Change.Transfer) await MoveLeader(followers[0]);
        if (change == Change.Crash) await leader.Kill();
        await Run(followers[1], "RPUSH k 0 1 2 3 4 5 6 7 8");
        Assert.Equal(Enumerable.Range(0, 9).Select(i => Popped($"{i}")), await Task.WhenAll(waiters.Select(waiter => waiter.Reply)));
    }

    [Fact, Trait("Tier", "2")]
    public async Task One_push_wakes_one_of_ten_thousand_waiters()
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        var waiters = Enumerable.Range(0, 10_000).Select(_ => Begin(followers[0], "BLPOP k 0")).ToArray();
        await Until(() => waiters.All(waiter => waiter.Call.IsWaiting));
        await Run(leader, "RPUSH k a");
        Assert.Equal(Popped("a"), await waiters[0].Reply);
        int woken = 0;
        shards.Network.Passes = (_, _, message) => Interlocked.Add(ref woken, (message as WaitersWoken)?.Ids.Length ?? 0) >= 0;

        // A node that was slow to answer registers its waiters again, and such a try takes the element without a wake-up (C25).
        for (int next = 1; Volatile.Read(ref woken) == 0; next++)
        {
            await Run(leader, $"RPUSH k {next}");
            Assert.Equal(Popped($"{next}"), await waiters[next].Reply);
        }

        Assert.Equal(1, woken);
    }

    [Fact]
    public async Task A_lost_wake_up_only_delays_the_waiter()
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        var waiter = await Block(followers[0], "BLPOP k 0");
        int lost = 0;
        shards.Network.Passes = (_, _, message) => message is not WaitersWoken || Interlocked.Exchange(ref lost, 1) == 1;
        await Run(leader, "RPUSH k a");
        Assert.Equal(Popped("a"), await waiter.Reply);
    }

    [Fact]
    public async Task The_turn_of_an_unreachable_node_passes_on_and_it_is_served_after_its_return()
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        var (cutOff, next) = (await Block(followers[0], "BLPOP k 0"), await Block(followers[1], "BLPOP k 0"));
        shards.Network.Isolate(followers[0].Id);
        await Run(leader, "RPUSH k a b");
        Assert.Equal(Popped("a"), await next.Reply);
        shards.Network.Reconnect(followers[0].Id);
        Assert.Equal(Popped("b"), await cutOff.Reply);
    }

    [Theory, Trait("Tier", "2")]
    [InlineData("BLPOP", "RPUSH k high1 high2", "RPUSH later low")]
    [InlineData("BZPOPMIN", "ZADD k 1 high1 2 high2", "ZADD later 1 low")]
    public async Task A_waiter_takes_from_its_first_key_with_elements_although_another_is_ahead(string pop, string first, string second)
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        await Block(followers[0], $"{pop} k 0");
        var waiter = await Block(leader, $"{pop} k later 0");
        shards.Network.Isolate(followers[0].Id);
        await Run(leader, first);
        await Run(leader, second);
        Assert.Contains("high1", await waiter.Reply, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Waiters_for_overlapping_keys_in_any_order_leave_no_element_behind()
    {
        using var shards = Start();
        var (leader, _) = await RolesOf(shards);
        var random = new Random(1);
        var waiters = new List<(string[] Keys, Task<string> Reply)>();
        string[] keys = ["a", "b", "c", "d"];
        var pushed = keys.ToDictionary(key => key, _ => 0);
        for (int round = 0; round < 60; round++)
        {
            var pushes = new List<Task>();
            for (int i = 0; i < 6; i++)
            {
                random.Shuffle(keys);
                string[] own = keys[..random.Next(1, 4)];
                waiters.Add((own, Begin(shards.Nodes[random.Next(3)], $"BLPOP {string.Join(' ', own)} 0").Reply));
                if (round > 0) pushes.Add(Run(leader, $"RPUSH {keys[3]} {pushed[keys[3]]++}"));
            }

            await Task.WhenAll(pushes);
            while (waiters.Where(waiter => !waiter.Reply.IsCompleted).ToArray() is var open)
            {
                string[] replies = await Task.WhenAll(waiters.Except(open).Select(waiter => waiter.Reply));
                Assert.Distinct(replies);
                var filled = keys.Where(key => replies.Count(reply => reply.Split(' ')[2] == key) < pushed[key]).ToArray();
                if (!open.Any(waiter => waiter.Keys.Intersect(filled).Any())) break;
                await Task.WhenAny(open.Select(waiter => waiter.Reply)).WaitAsync(Patience);
            }
        }
    }

    [Theory, Trait("Tier", "2")]
    [InlineData("BLMPOP 0 1 k LEFT COUNT #", "RPUSH k first second third")]
    [InlineData("BZMPOP 0 1 k MIN COUNT #", "ZADD k 1 first 2 second 3 third")]
    public async Task A_new_client_does_not_pass_waiters_whose_counts_need_all_elements(string pop, string push)
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        await Block(followers[0], pop.Replace('#', '2'));
        var waiter = await Block(leader, pop.Replace('#', '1'));
        shards.Network.Isolate(followers[0].Id);
        await Run(leader, push);
        Assert.Contains("second", await Begin(leader, pop.Replace('#', '1')).Reply, StringComparison.Ordinal);
        Assert.Contains("first", await waiter.Reply, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nothing_is_popped_for_a_client_whose_departure_the_leader_has_missed()
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        var (gone, next) = (await Block(followers[0], "BLPOP k 0"), await Block(leader, "BLPOP k 0"));
        int lost = 0;
        shards.Network.Passes = (_, _, message) => message is not WaitersLeft || Interlocked.Exchange(ref lost, 1) == 1;
        Assert.True(gone.Call.End(WaitEnd.ClientGone));
        Assert.StartsWith("UNBLOCKED", await gone.Reply, StringComparison.Ordinal);
        await Run(leader, "RPUSH k a");
        Assert.Equal(Popped("a"), await next.Reply);
    }

    [Fact]
    public async Task A_pop_whose_reply_is_lost_for_longer_than_the_write_timeout_takes_one_element()
    {
        using var shards = Start(writeTimeoutMillis: 700);
        var (leader, followers) = await RolesOf(shards);
        var waiter = await Block(followers[0], "BLPOP k 0");
        int lost = 0;
        shards.Network.Passes = (_, to, message) =>
            to != followers[0].Id || message is not ForwardReply { Batch.HasWrite: true } || Interlocked.Increment(ref lost) > 2;
        await Run(leader, "RPUSH k a b");
        Assert.Equal(Popped("a"), await waiter.Reply);
        Assert.Equal(":1", await Run(leader, "LLEN k"));
    }

    [Fact]
    public async Task A_group_read_that_only_created_its_consumer_waits_on_at_the_next_leader()
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        await Run(leader, "XGROUP CREATE s g $ MKSTREAM");
        var committed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        shards.Network.Passes = (from, _, message) =>
        {
            if (from != leader.Id || message is not ForwardReply) return true;
            committed.TrySetResult();
            return false;
        };
        var waiter = Begin(followers[0], "XREADGROUP GROUP g c BLOCK 0 STREAMS s >");
        await committed.Task.WaitAsync(Patience);
        await leader.Kill();
        await Until(() => waiter.Call.IsWaiting || waiter.Reply.IsCompleted);
        await Run(followers[1], "XADD s 1-1 field entry");
        Assert.Contains("entry", await waiter.Reply, StringComparison.Ordinal);
    }

    [Fact, Trait("Tier", "2")]
    public async Task An_outage_ends_no_wait_with_an_error()
    {
        using var shards = Start(writeTimeoutMillis: 700);
        var (leader, followers) = await RolesOf(shards);
        var (patient, impatient) = (await Block(followers[0], "BLPOP k 0"), await Block(followers[0], "BLPOP k 2", millis: 2000));
        shards.Network.Isolate(followers[0].Id);
        var late = Begin(followers[0], "BLPOP k 0");
        Assert.Equal(Nil, await impatient.Reply);
        shards.Network.Reconnect(followers[0].Id);
        await Run(leader, "RPUSH k a b");
        string[] replies = await Task.WhenAll(patient.Reply, late.Reply);
        Assert.Equal([Popped("a"), Popped("b")], replies.Order());
    }

    [Fact]
    public async Task A_short_timeout_at_a_new_leader_does_not_miss_an_element()
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        await Run(leader, "RPUSH k a");
        await MoveLeader(followers[0]);
        Assert.Equal(Popped("a"), await Begin(followers[0], "BLPOP k 0.001", millis: 1).Reply);
    }

    [Fact]
    public async Task Every_element_is_delivered_once_while_waits_time_out_and_the_leader_moves()
    {
        const int elements = 300;
        using var shards = Start();
        await LeaderOf(shards);
        var delivered = new ConcurrentQueue<string>();
        var consumers = Task.WhenAll(Enumerable.Range(0, 9).Select(async i =>
        {
            while (delivered.Count < elements)
            {
                string reply = await Begin(shards.Nodes[i % 3], "BLPOP k 1", millis: 1 + 10 * i).Reply;
                if (reply != Nil) delivered.Enqueue(reply);
            }
        }));
        for (int i = 0; i < elements; i += 3)
        {
            await Run(shards.Nodes[i % 2], $"RPUSH k {i} {i + 1} {i + 2}");
            if (i % 75 == 0) await MoveLeader(shards.Nodes[i / 75 % 3]);
        }

        await consumers.WaitAsync(Patience);
        Assert.Equal(Enumerable.Range(0, elements).Select(i => Popped($"{i}")).Order(), delivered.Order());
    }

    [Fact]
    public async Task Wait_counts_the_replicas_that_have_the_writes()
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        shards.Network.Isolate(followers[1].Id);
        await Run(leader, "RPUSH k a");
        Assert.Equal("1", await WaitFor(followers[0], replicas: 2, millis: 50).Reply);
        var waiting = WaitFor(followers[0], replicas: 2, millis: 0);
        await Until(() => waiting.Call.IsWaiting);
        shards.Network.Reconnect(followers[1].Id);
        Assert.Equal("2", await waiting.Reply);
    }

    [Fact]
    public async Task Wait_confirms_no_write_that_a_change_of_leader_may_have_lost()
    {
        using var shards = Start();
        var (leader, followers) = await RolesOf(shards);
        long term = leader.Cell.Leadership.Term;
        await MoveLeader(followers[0]);
        Assert.Equal("0", await WaitFor(leader, replicas: 1, millis: 0, term).Reply);
    }

    private static string Popped(string element) => $"*2 $1 k ${element.Length} {element}";

    private static Task<string> Run(TestShardNode node, string command) => Connect(node).One(0, batch => AddCall(batch, command));

    private static Waiting Begin(TestShardNode node, string command, long millis = 0) =>
        Submit(node, millis, batch => AddCall(batch, command));

    private static Waiting WaitFor(TestShardNode node, int replicas, long millis, long wroteInTerm = 0)
    {
        byte[] value = new byte[16];
        BinaryPrimitives.WriteInt64LittleEndian(value, replicas);
        BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(8), wroteInTerm);
        return Submit(node, millis, batch => batch.Add(CommandKind.CountReplicas, value: value));
    }

    private static Waiting Submit(TestShardNode node, long millis, Action<CommandBatch> fill)
    {
        var call = new BlockedCall(node.Router.QueueOf(0), millis);
        return new Waiting(call, Connect(node).One(0, fill + (batch => batch.Blocked = call)));
    }

    private static TestClient Connect(TestShardNode node) =>
        new(node.Router) { Session = new ConnectionSession(), Policy = WritePolicy.Quorum };

    private static void AddCall(CommandBatch batch, string command)
    {
        var list = new ArgumentList();
        foreach (string argument in command.Split(' ')) list.Add(TestClient.Bytes(argument));
        batch.Arguments.AddCall(list.Arguments, writes: true, protocol: 2);
    }

    private async Task<Waiting> Block(TestShardNode node, string command, long millis = 0)
    {
        var waiting = Begin(node, command, millis);
        await Until(() => waiting.Call.IsWaiting);
        return waiting;
    }

    private TestShards Start(int writeTimeoutMillis = 10_000)
    {
        var timeout = TimeSpan.FromMilliseconds(writeTimeoutMillis);
        var shards = new TestShards(Sys, nodes: 3, settings => settings with { WriteTimeout = timeout });
        shards.StartAll();
        return shards;
    }

    /// <summary>Returns once the leader serves blocking commands, and all nodes know it.</summary>
    private async Task<(TestShardNode Leader, IReadOnlyList<TestShardNode> Followers)> RolesOf(TestShards shards)
    {
        foreach (var node in shards.Nodes)
        {
            await UntilHolds(async () => Assert.StartsWith(":", await Run(node, "RPUSH ready 1"), StringComparison.Ordinal));
            await Begin(node, "BLPOP ready 0").Reply;
        }

        var leader = await LeaderOf(shards);
        return (leader, [.. shards.Nodes.Where(node => node != leader)]);
    }
}
