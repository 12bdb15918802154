using Akka.Actor;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Replica;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Batches.Forwarding;

/// <summary>The messages that carry values larger than one reply to a pull.</summary>
public sealed class LargeValueTests : ShardTestKit
{
    private static readonly string Large = string.Concat(Enumerable.Range(0, 300_000).Select(i => $"{i:x8}"));

    [Theory, Trait("Tier", "2")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_large_value_is_sent_ahead_and_its_record_travels_by_reference(bool atLeader)
    {
        using var shards = new TestShards(
            Sys, nodes: 3, settings: s => s with { ElectionTimeout = TimeSpan.FromSeconds(5), WriteTimeout = TimeSpan.FromSeconds(30) });
        int parts = 0, references = 0, without = 0;
        shards.Network.Passes = (_, _, message) =>
        {
            if (message is PullAnswerMessage { Answer.PartTotal: > 0 }) Interlocked.Increment(ref parts);
            if (message is PullAnswerMessage { Bytes: RecordByReference }) Interlocked.Increment(ref references);
            if (message is ForwardRequest { WithoutArguments: true }) Interlocked.Increment(ref without);
            return true;
        };
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var leader = await LeaderOf(shards);
        var node = atLeader ? leader : shards.Nodes.First(n => n != leader);
        await ClientOf(node).SetUntilAcknowledged(0, "large", Large);
        await EverywhereAsync(shards, "large", Large);
        Assert.Equal((0, atLeader ? 0 : 1), (parts, without));
        Assert.True(references >= 2, $"{references} references");
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_large_value_is_written_even_if_the_bytes_sent_ahead_are_lost()
    {
        using var shards = new TestShards(
            Sys, nodes: 3, settings: s => s with { ElectionTimeout = TimeSpan.FromSeconds(5), WriteTimeout = TimeSpan.FromSeconds(30) });
        shards.Network.Passes = (_, _, message) => message is not ArgumentsAhead;
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        foreach (var node in shards.Nodes) await ClientOf(node).SetUntilAcknowledged(0, $"from {node.Id}", Large);
        foreach (var node in shards.Nodes) await EverywhereAsync(shards, $"from {node.Id}", Large);
    }

    /// <summary>The third replica's copy is lost; the leader cannot know.</summary>
    [Fact, Trait("Tier", "2")]
    public async Task A_replica_that_lacks_a_referenced_value_gets_the_record_in_parts()
    {
        using var shards = new TestShards(
            Sys, nodes: 3, settings: s => s with { ElectionTimeout = TimeSpan.FromSeconds(5), WriteTimeout = TimeSpan.FromSeconds(30) });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var leader = await LeaderOf(shards);
        var without = shards.Nodes.First(n => n != leader);
        int parts = 0;
        shards.Network.Passes = (_, to, message) =>
        {
            if (message is PullAnswerMessage { Answer.PartTotal: > 0 } && to == without.Id) Interlocked.Increment(ref parts);
            return message is not ArgumentsAhead || to != without.Id;
        };
        await ClientOf(leader).SetUntilAcknowledged(0, "large", Large);
        await EverywhereAsync(shards, "large", Large);
        Assert.True(parts > 1, $"{parts} parts");
    }

    [Fact]
    public async Task A_write_stays_after_an_earlier_large_write_of_its_connection()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        foreach (var node in shards.Nodes)
        {
            await node.Client().SetUntilAcknowledged(0, "k", "0");
            var client = ClientOf(node);
            var replies = await Task.WhenAll(client.Set(0, "k", Large), client.Set(0, "k", "1"), client.Get(0, "k"));
            // An election on a busy machine may reject any of them, but must not reorder them.
            if (replies.Take(2).All(reply => reply == "OK")) Assert.Equal("1", await client.GetUntilAnswered(0, "k"));
            if (replies.All(reply => !TestClient.IsRefusal(reply))) Assert.Equal("1", replies[2]);
        }
    }

    /// <summary>The values share one block of arguments. The first record must not release it.</summary>
    [Fact, Trait("Tier", "2")]
    public async Task All_large_values_of_a_batch_travel_by_reference()
    {
        using var shards = new TestShards(
            Sys, nodes: 3, settings: s => s with { ElectionTimeout = TimeSpan.FromSeconds(2), WriteTimeout = TimeSpan.FromSeconds(30) });
        int parts = 0;
        shards.Network.Passes = (_, _, message) =>
        {
            if (message is PullAnswerMessage { Answer.PartTotal: > 0 }) Interlocked.Increment(ref parts);
            return true;
        };
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var leader = await LeaderOf(shards);
        var replies = await ClientOf(leader).Submit(0, b =>
        {
            foreach (string key in (string[])["a", "b", "c"]) b.Add(CommandKind.Set, TestClient.Bytes(key), TestClient.Bytes(key + Large));
        });
        Assert.Equal(["OK", "OK", "OK"], replies);
        foreach (string key in (string[])["a", "b", "c"]) await EverywhereAsync(shards, key, key + Large);
        Assert.Equal(0, parts);
    }

    /// <summary>More batches wait for the election than the new leader evaluates in one turn.</summary>
    [Fact, Trait("Tier", "2")]
    public async Task A_large_write_stays_after_earlier_writes_of_its_connection_at_a_new_leader()
    {
        using var shards = new TestShards(
            Sys, nodes: 3, settings: s => s with { ElectionTimeout = TimeSpan.FromSeconds(2), WriteTimeout = TimeSpan.FromSeconds(30) });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "k", "0");
        var leader = await LeaderOf(shards);
        var next = shards.Nodes.First(n => n != leader);
        var third = shards.Nodes.First(n => n != leader && n != next);
        long term = leader.Cell.Leadership.Term;
        var held = new TaskCompletionSource<ArgumentsHeld>(TaskCreationOptions.RunContinuationsAsynchronously);
        // The next leader's forwards are lost, and ArgumentsHeld reaches it only once it leads. So all writes still wait there.
        shards.Network.Passes = (from, to, message) =>
        {
            if (to == next.Id && message is ArgumentsHeld arrived)
            {
                if (from == third.Id) held.TrySetResult(arrived);
                return false;
            }

            if (from == next.Id && next.Cell.Leadership.Leader == from && held.Task.IsCompletedSuccessfully)
                next.Actor!.Tell(new ShardInbound(third.Id, held.Task.Result), ActorRefs.NoSender);
            return from != next.Id || message is not ForwardRequest;
        };
        var client = ClientOf(next);
        Task<string>[] writes = [.. Enumerable.Range(1, 1000).Select(i => client.Set(0, "k", $"{i}")), client.Set(0, "k", Large)];
        await held.Task.WaitAsync(Patience);
        await leader.Client().One(0, b => b.Add(CommandKind.Transfer, next.Id.ToByteArray(bigEndian: true)));
        shards.Network.Passes = null;
        var replies = await Task.WhenAll(writes);
        // An overtaken write would be rejected. A further election on a busy machine may also reject writes.
        if (next.Cell.Leadership.Term <= term + 1) Assert.Equal(0, replies.Count(reply => reply != "OK"));
        if (replies[^1] == "OK") Assert.True(await client.GetUntilAnswered(0, "k") == Large, "an earlier write came last");
    }

    /// <summary>The small writes keep taking numbers of the same stream.</summary>
    [Fact, Trait("Tier", "2")]
    public async Task A_large_value_is_forwarded_once_even_among_small_writes()
    {
        using var shards = new TestShards(Sys, nodes: 3, settings: s => s with
        {
            ElectionTimeout = TimeSpan.FromSeconds(5), WriteTimeout = TimeSpan.FromSeconds(30), LargeBatchStallMicros = 20_000_000,
        });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var leader = await LeaderOf(shards);
        var node = shards.Nodes.First(n => n != leader);
        int whole = 0;
        shards.Network.Passes = (_, _, message) =>
        {
            if (message is ForwardRequest { WithoutArguments: false, Batch.ArgumentBytes: > 1 << 20 }) Interlocked.Increment(ref whole);
            return true;
        };
        using var over = new CancellationTokenSource();
        var load = Task.WhenAll(Enumerable.Range(0, 8).Select(i => Task.Run(async () =>
        {
            var client = ClientOf(node);
            for (int n = 0; !over.IsCancellationRequested; n++) await client.SetUntilAcknowledged(0, $"small {i}", $"{n}");
        })));
        for (int i = 0; i < 8; i++) await ClientOf(node).SetUntilAcknowledged(0, $"large {i}", Large);
        await over.CancelAsync();
        await load;
        Assert.Equal(0, whole);
    }

    /// <summary>A flushed record leaves the log's buffer.</summary>
    [Fact, Trait("Tier", "2")]
    public async Task A_large_record_is_not_read_again_for_each_part()
    {
        using var shards = new TestShards(
            Sys, nodes: 3, bufferBytes: 64 << 10,
            settings: s =>
                s with { AnswerBytesMax = 16 << 10, ElectionTimeout = TimeSpan.FromSeconds(5), WriteTimeout = TimeSpan.FromSeconds(30) });
        shards.Network.Passes = (_, _, message) => message is not ArgumentsAhead;
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var leader = await LeaderOf(shards);
        var away = shards.Nodes.First(n => n != leader);
        await away.Kill();
        await ClientOf(leader).SetUntilAcknowledged(0, "large", Large);
        for (int i = 0; i < 3; i++) await ClientOf(leader).SetUntilAcknowledged(0, $"after {i}", "1");
        long before = leader.Files.ReadBytes;
        away.Start();
        var local = away.Client();
        local.ReadOnly = true;
        await UntilHolds(async () => Assert.Equal("5", await local.Count(0)));
        // The limit allows for reading the record, its neighbours, hints and merges, but not for one read per part.
        Assert.InRange(leader.Files.ReadBytes - before, 0, 16L * Large.Length);
    }

    private static TestClient ClientOf(TestShardNode node)
    {
        var client = node.Client();
        client.Session = new ConnectionSession();
        return client;
    }

    private async Task EverywhereAsync(TestShards shards, string key, string value)
    {
        foreach (var node in shards.Nodes)
        {
            var client = node.Client();
            client.ReadOnly = true;
            await UntilHolds(async () => Assert.True(await client.Get(0, key) == value));
        }
    }
}
