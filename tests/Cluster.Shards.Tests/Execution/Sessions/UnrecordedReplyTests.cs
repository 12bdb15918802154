using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Sessions;

/// <summary>Writes that change nothing, and are followed by a later batch of their connection (R11).</summary>
public sealed class UnrecordedReplyTests : ShardTestKit
{
    [Fact]
    [Trait("Guarantee", "G18")]
    public async Task Writes_that_changed_nothing_keep_their_replies_when_a_later_write_outlives_the_leader()
    {
        using var shards = await WithMember();
        var client = await ForwardingClient(shards);

        string[] replies = await AcrossFailover(
            shards,
            client,
            batch => TestClient.AddCall(batch, "sadd", "queues", "mail"),
            batch => batch.Add(CommandKind.Delete, "later"u8),
            batch => batch.Add(CommandKind.Set, "later"u8, "1"u8),
            batch =>
            {
                TestClient.AddCall(batch, "sadd", "queues", "video");
                TestClient.AddCall(batch, "srem", "queues", "audio");
            },
            batch => TestClient.AddCall(batch, "sadd", "queues", "audio"),
            batch => TestClient.AddCall(batch, "srem", "queues", "mail"));

        Assert.Equal([":0", "0", "OK", ":1", ":0", ":1", ":1"], replies);
        await UntilHolds(async () => Assert.Equal("*2 :0 :1", await client.Call(0, "smismember", "queues", "mail", "audio")));
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public async Task Replies_that_fit_no_stamp_are_rejected_and_do_not_become_unknown()
    {
        using var shards = await WithMember();
        var client = await ForwardingClient(shards);
        await client.SetUntilAcknowledged(0, "long", new string('v', 1000));

        string[] replies = await AcrossFailover(
            shards,
            client,
            batch => batch.Add(CommandKind.Set, "long"u8, "new"u8, CommandFlags.IfAbsent | CommandFlags.ReturnOld),
            batch => TestClient.AddCall(batch, "srem", "queues", "mail"));

        Assert.StartsWith("TRYAGAIN ", replies[0]);
        Assert.Equal(":1", replies[1]);
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public async Task A_pipeline_that_changes_nothing_is_evaluated_again_with_its_reads()
    {
        using var shards = await WithMember();
        var client = await ForwardingClient(shards);

        string[] replies = await AcrossFailover(
            shards,
            client,
            batch =>
            {
                batch.Add(CommandKind.Get, "first"u8);
                TestClient.AddCall(batch, "sadd", "queues", "mail");
            },
            batch => TestClient.AddCall(batch, "srem", "queues", "audio"));

        Assert.Equal(["1", ":0", ":0"], replies);
    }

    [Fact]
    public async Task Writes_that_changed_nothing_and_were_answered_get_no_record_at_a_later_write()
    {
        using var shards = await WithMember();
        var client = await ForwardingClient(shards);
        var leader = await LeaderOf(shards);

        // The leader may append a record of its own in one of the rounds.
        await UntilHolds(async () =>
        {
            long before = leader.Cell.AppendedLsn;
            for (int i = 0; i < 5; i++) Assert.Equal(":0", await client.Call(0, "sadd", "queues", "mail"));
            Assert.Equal("OK", await client.Set(0, "later", "1"));
            Assert.Equal(before + 1, leader.Cell.AppendedLsn);
        });
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public async Task A_deposed_leader_fails_no_write_of_its_own_client_and_repeats_no_earlier_read()
    {
        using var shards = await WithMember();
        var leader = await LeaderOf(shards);
        var other = shards.Nodes.First(node => node != leader);
        var client = leader.Client();
        client.Session = new ConnectionSession();

        // Its leadership is never confirmed. Its records get out if a pull is waiting, and otherwise the writes are evaluated again.
        shards.Network.Passes = (_, to, _) => to != leader.Id;
        var read = client.Get(0, "first");
        var unchanged = client.Set(0, "first", "2", CommandFlags.IfAbsent | CommandFlags.ReturnOld);
        var later = client.Set(0, "later", "1");
        await Until(() => leader.Cell.State != ShardState.Leading);
        await other.Client().SetUntilAcknowledged(0, "first", "3");
        shards.Network.Passes = null;

        Assert.StartsWith("TRYAGAIN ", await read);
        Assert.True(await unchanged is "1" or "3", await unchanged);
        Assert.Equal("OK", await later);
    }

    private async Task<TestShards> WithMember()
    {
        var shards = new TestShards(
            Sys, nodes: 3, settings: s => s with { ElectionTimeout = TimeSpan.FromSeconds(2), WriteTimeout = Patience });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        Assert.Equal(":1", await (await ForwardingClient(shards)).Call(0, "sadd", "queues", "mail"));
        return shards;
    }

    private async Task<TestClient> ForwardingClient(TestShards shards)
    {
        var leader = await LeaderOf(shards);
        var client = shards.Nodes.First(node => node != leader).Client();
        client.Session = new ConnectionSession();
        return client;
    }

    /// <summary>The leader evaluates all batches before it can reply to one. It commits them, and dies with their replies.</summary>
    private async Task<string[]> AcrossFailover(TestShards shards, TestClient client, params Action<CommandBatch>[] batches)
    {
        var leader = await LeaderOf(shards);
        int requests = 0;
        int replies = 0;
        shards.Network.Passes = (from, to, message) =>
        {
            if (message is ForwardRequest { Batch.Count: > 0 }) Interlocked.Increment(ref requests);
            if (message is ForwardReply { Outcome: ForwardOutcome.Answered } && from == leader.Id)
            {
                Interlocked.Increment(ref replies);
                return false;
            }

            return to != leader.Id || message is ForwardRequest || Volatile.Read(ref requests) > batches.Length;
        };
        var pending = batches.Select(fill => client.Submit(0, fill)).ToArray();

        // This read follows them in the stream, so they are in the leader's mailbox when it is sent.
        var last = client.Get(0, "first");
        await Until(() => Volatile.Read(ref replies) >= batches.Length + 1);
        await leader.Kill();
        await last;
        return [.. (await Task.WhenAll(pending)).SelectMany(static one => one)];
    }
}
