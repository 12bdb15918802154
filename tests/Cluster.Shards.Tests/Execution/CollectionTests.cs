using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Tests.Support;
using Xunit;
using static Cluster.Shards.Tests.Support.TestClient;

namespace Cluster.Shards.Tests.Execution;

/// <summary>Collections on real shards: beside string commands, on replicas and through failovers.</summary>
public sealed class CollectionTests : ShardTestKit
{
    public static TheoryData<string> Removals => ["del", "set", "mset", "expire now", "expire later", "transaction", "flushall"];

    [Fact]
    public async Task String_commands_reject_a_collection_and_key_commands_keep_it()
    {
        using var shards = await Start(nodes: 1);
        var client = shards.Nodes[0].Client();
        await client.Call(0, Fill("list", 100));
        string[] replies = await client.Submit(0, b =>
        {
            b.Add(CommandKind.Get, "list"u8);
            b.Add(CommandKind.Append, "list"u8, "x"u8);
            b.Arguments.AddWithNumber(CommandKind.Increment, "list"u8, 1);
            b.Add(CommandKind.Set, "list"u8, "x"u8, CommandFlags.ReturnOld);
            b.Add(CommandKind.GetDelete, "list"u8);
            b.Add(CommandKind.Get, "list"u8, flags: CommandFlags.AnyType);
            b.Arguments.AddWithNumber(CommandKind.Expire, "list"u8, -3_600_000_000);
            b.Add(CommandKind.Persist, "list"u8);
            b.Add(CommandKind.Count);
            AddCall(b, "llen", "list");
            AddCall(b, "hlen", "list");
        });
        Assert.Equal(
            "WRONGTYPE WRONGTYPE WRONGTYPE WRONGTYPE WRONGTYPE nil 1 1 2 :100 WRONGTYPE",
            string.Join(' ', replies.Select(reply => reply.Split(' ')[0])));
    }

    [Theory, Trait("Tier", "2"), MemberData(nameof(Removals))]
    public async Task A_collection_that_is_removed_leaves_no_page_on_any_replica(string removal)
    {
        using var shards = await Start(nodes: 3);
        var client = shards.Nodes[0].Client();
        client.Session = new ConnectionSession();
        foreach (int elements in (int[])[3, 2000]) await FillAndRemove(shards, client, elements, removal);
    }

    private async Task FillAndRemove(TestShards shards, TestClient client, int elements, string removal)
    {
        await client.Delete(0, "list");
        Assert.Equal($":{elements}", await client.Call(0, Fill("list", elements)));
        await Until(() => shards.Nodes.All(node => node.Store.PageCount >= elements));
        await client.Submit(0, b =>
        {
            if (removal == "del") b.Add(CommandKind.Delete, "list"u8);
            else if (removal == "set") b.Add(CommandKind.Set, "list"u8, "v"u8);
            else if (removal == "expire now") b.Arguments.AddWithNumber(CommandKind.Expire, "list"u8, 1);
            else if (removal == "expire later") b.Arguments.AddWithNumber(CommandKind.Expire, "list"u8, -50_000);
            else if (removal == "transaction") AddTransaction(b, c => c.Add(CommandKind.Delete, "list"u8));
            else if (removal == "flushall") b.Add(CommandKind.FlushAll);
            else
            {
                b.Arguments.AddSetMany();
                b.Arguments.AddPair("list"u8, "v"u8);
            }
        });
        await Until(() => shards.Nodes.All(node => node.Store is { PageCount: 0, MarkerCount: 0 }));
    }

    [Fact]
    [Trait("Guarantee", "G19")]
    public async Task A_READONLY_read_of_a_collection_is_answered_whether_or_not_it_needs_the_leader()
    {
        using var shards = await Start(nodes: 3, actorStepsMax: 10_000);
        var leader = await LeaderOf(shards);
        Assert.Equal(":2000", await leader.Client().Call(0, Fill("list", 2000)));
        var follower = shards.Nodes.First(node => node != leader);
        var reader = follower.Client();
        reader.ReadOnly = true;
        await UntilHolds(async () => Assert.Equal(":2000", await reader.Call(0, "llen", "list")));
        Assert.StartsWith("*2000 ", await reader.Call(0, "lrange", "list", "0", "-1"));
        Assert.StartsWith("WRONGTYPE", await reader.Get(0, "list"));
        foreach (var other in shards.Nodes.Where(node => node != follower)) await other.Kill();
        Assert.Equal(":2000", await reader.Call(0, "llen", "list"));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Pipelines_that_take_many_turns_are_answered_in_order(bool atLeader)
    {
        using var shards = await Start(nodes: 3, actorStepsMax: 10_000);
        var leader = await LeaderOf(shards);
        var node = shards.Nodes.First(node => node == leader == atLeader);
        var (writer, reader) = (node.Client(), node.Client());
        writer.Session = new ConnectionSession();
        reader.ReadOnly = true;
        await writer.Call(0, ["rpush", "list", .. Enumerable.Repeat("e", 2000)]);
        await UntilHolds(async () => Assert.Equal(":2000", await reader.Call(0, "llen", "list")));
        var writes = Enumerable.Range(0, 10).Select(_ => writer.Submit(0, b =>
        {
            for (int i = 0; i < 10; i++) AddCall(b, "lrem", "list", "0", "absent");
            AddCall(b, "rpush", "list", "e");
        })).ToList();
        var reads = Enumerable.Range(0, 30).Select(_ => reader.Call(0, "lpos", "list", "absent")).ToList();
        var lengths = (await Task.WhenAll(writes)).Select(replies => replies[^1]);
        Assert.Equal(Enumerable.Range(2001, 10).Select(length => $":{length}"), lengths);
        Assert.All(await Task.WhenAll(reads), reply => Assert.Equal("$-1", reply));
    }

    [Fact]
    [Trait("Guarantee", "G38")]
    public async Task Pops_in_flight_at_a_dead_leader_return_every_long_element_once()
    {
        const int elements = 600;
        using var shards = await Start(nodes: 3);
        var leader = await LeaderOf(shards);
        var client = shards.Nodes.First(node => node != leader).Client();
        client.Session = new ConnectionSession();
        await client.Call(0, Fill("list", elements));
        var popped = new List<string>();
        var killed = Task.CompletedTask;
        while (popped.Count < elements)
        {
            var pops = Enumerable.Range(0, 5).Select(_ => client.Submit(0, b =>
            {
                for (int i = 0; i < 4; i++) AddCall(b, "lpop", "list");
            })).ToList();
            if (popped.Count == elements / 2) killed = leader.Kill();
            popped.AddRange((await Task.WhenAll(pops)).SelectMany(replies => replies));
        }

        await killed;
        Assert.Equal(Fill("list", elements)[2..].Select(element => $"${element.Length} {element}"), popped);
    }

    [Fact]
    [Trait("Guarantee", "G38")]
    public async Task The_next_leader_repeats_the_long_reply_of_a_named_pop()
    {
        using var shards = await Start(nodes: 3);
        var leader = await LeaderOf(shards);
        await leader.Client().Call(0, Fill("list", 3));
        Assert.True(NamedWrite.TryReadId(Bytes(NamedWrite.NewId(new(TimeProvider.System))), new(TimeProvider.System), out var session));
        Task<string> Pop(TestShardNode node) => node.Client().One(0, b =>
        {
            AddCall(b, "lpop", "list");
            b.Attempt.NameWrite(new NamedWrite(session, 1));
        });

        string first = await Pop(leader);
        await leader.Kill();
        var next = await LeaderOf(shards);
        Assert.Equal(first, await Pop(next));
        Assert.Equal(":2", await next.Client().Call(0, "llen", "list"));
    }

    /// <summary>Each element has a page of its own.</summary>
    private static string[] Fill(string key, int elements) =>
        ["rpush", key, .. Enumerable.Range(0, elements).Select(number => number + new string('e', 300))];

    private async Task<TestShards> Start(int nodes, long actorStepsMax = 200_000)
    {
        var shards = new TestShards(Sys, nodes, s => s with { WriteTimeout = TimeSpan.FromSeconds(18), ActorStepsMax = actorStepsMax });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        await Until(() => shards.Nodes.All(node => node.Cell.CommitLsn > 0));
        return shards;
    }
}
