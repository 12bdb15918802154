using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Sessions;

/// <summary>Reads, and writes that change nothing, before a later write of their connection (R11, C74 to C77).</summary>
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
    public async Task A_write_that_changed_nothing_keeps_a_reply_that_fits_no_stamp()
    {
        using var shards = await WithMember();
        var client = await ForwardingClient(shards);
        await client.SetUntilAcknowledged(0, "long", new string('v', 1000));

        string[] replies = await AcrossFailover(
            shards,
            client,
            batch => batch.Add(CommandKind.Set, "long"u8, "new"u8, CommandFlags.IfAbsent | CommandFlags.ReturnOld),
            batch => TestClient.AddCall(batch, "srem", "queues", "mail"));

        Assert.Equal([new string('v', 1000), ":1"], replies);
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public async Task Reads_of_every_kind_between_applied_writes_get_the_replies_of_their_places()
    {
        using var shards = await WithMember();
        var client = await ForwardingClient(shards);
        await client.SetUntilAcknowledged(0, "long", new string('v', 1000));

        string[] replies = await AcrossFailover(
            shards,
            client,
            batch =>
            {
                batch.Add(CommandKind.Count);
                batch.Add(CommandKind.Get, "long"u8);
                batch.Add(CommandKind.Get, "a"u8, flags: CommandFlags.Joined);
                TestClient.AddCall(batch, "eval_ro", "return redis.call('scard', 'queues')", "0");
                TestClient.AddTransaction(batch, commands => commands.Add(CommandKind.Exists, "a"u8));
                batch.Add(CommandKind.Set, "a"u8, "1"u8);
                TestClient.AddCall(batch, "sinter", "queues", "queues");
                TestClient.AddCall(batch, "eval", "return redis.call('sadd', 'queues', 'video')", "0");
                batch.Add(CommandKind.Get, "a"u8);
                batch.Add(CommandKind.Get, "first"u8);
                batch.Add(CommandKind.Set, "a"u8, "2"u8);
                TestClient.AddCall(batch, "scard", "queues");
            });

        Assert.Equal(["3", new string('v', 1000), "nil", ":1", "0", "OK", "*1 $4 mail", ":1", "1", "1", "OK", ":2"], replies);
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public async Task Reads_of_other_keys_are_repeated_behind_later_writes_and_cost_no_bytes_in_the_log()
    {
        using var shards = await WithMember();
        var client = await ForwardingClient(shards);
        string value = new('v', 50_000);
        await client.SetUntilAcknowledged(0, "long", value);
        var leader = await LeaderOf(shards);
        long before = leader.Store.Log.AppendedBytes, after = 0;

        string[] replies = await AcrossFailover(
            shards,
            client,
            beforeDeath: () => after = leader.Store.Log.AppendedBytes,
            batch => batch.Add(CommandKind.Get, "long"u8),
            batch =>
            {
                batch.Add(CommandKind.Get, "long"u8);
                batch.Arguments.AddWithNumber(CommandKind.Increment, "a"u8, 1);
                TestClient.AddCall(batch, "scard", "queues");
            },
            batch => batch.Arguments.AddWithNumber(CommandKind.Increment, "a"u8, 1));

        Assert.Equal([value, value, "1", ":1", "2"], replies);
        Assert.InRange(after - before, 1, 5_000);
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public async Task A_write_is_deferred_behind_replies_that_are_too_long_to_keep_also_by_the_next_leader()
    {
        using var shards = await WithMember();
        var client = await ForwardingClient(shards);
        string value = new('v', 100_000);
        await client.SetUntilAcknowledged(0, "long", value);

        client.Allowance = ReplyAllowance.Of(chain: 1, ReplyAllowance.BytesMax);
        string[] afterRead = await client.Submit(0, batch =>
        {
            batch.Add(CommandKind.Get, "long"u8);
            batch.Add(CommandKind.Delete, "long"u8);
        });
        client.Allowance = ReplyAllowance.Of(chain: 2, ReplyAllowance.BytesMax);
        string[] afterUnchanged = await AcrossFailover(
            shards,
            client,
            batch => batch.Add(CommandKind.Set, "long"u8, "new"u8, CommandFlags.IfAbsent | CommandFlags.ReturnOld),
            batch => batch.Add(CommandKind.Delete, "long"u8));

        Assert.Equal([value, "deferred"], afterRead);
        Assert.Equal([value, "deferred"], afterUnchanged);
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public async Task The_next_leader_does_not_let_a_retry_pass_a_deferred_command()
    {
        using var shards = await WithMember();
        var client = await ForwardingClient(shards);
        var leader = await LeaderOf(shards);
        await client.SetUntilAcknowledged(0, "long", new string('v', 20_000));
        client.Allowance = ReplyAllowance.Of(chain: 1, bytes: 16 << 10);
        int requests = 0, replies = 0;
        shards.Network.Passes = (from, to, message) =>
        {
            if (message is ForwardRequest { Batch.Count: > 0 }) Interlocked.Increment(ref requests);
            // Only the first batch's reply arrives, and only after the second batch was sent.
            if (message is not ForwardReply { Outcome: ForwardOutcome.Answered } reply || from != leader.Id)
                return to != leader.Id || message is ForwardRequest || Volatile.Read(ref requests) >= 2;
            Interlocked.Increment(ref replies);
            return reply.Batch!.Count > 1;
        };

        var first = client.Submit(0, batch =>
        {
            batch.Add(CommandKind.Set, "a"u8, "1"u8);
            batch.Add(CommandKind.Get, "long"u8);
            batch.Add(CommandKind.Get, "first"u8);
        });
        var second = client.Set(0, "later", "1");
        Assert.Equal("deferred", (await first)[2]);
        await Until(() => Volatile.Read(ref replies) >= 2);
        await leader.Kill();

        Assert.Equal("deferred", await second);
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
    public async Task A_deposed_leader_fails_no_command_of_its_own_client()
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

        Assert.Equal(["3", "3"], [await read, await unchanged]);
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

    private Task<string[]> AcrossFailover(TestShards shards, TestClient client, params Action<CommandBatch>[] batches) =>
        AcrossFailover(shards, client, static () => { }, batches);

    /// <summary>The leader evaluates all batches before it can reply to one. It commits them, and dies with their replies.</summary>
    private async Task<string[]> AcrossFailover(
        TestShards shards, TestClient client, Action beforeDeath, params Action<CommandBatch>[] batches)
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
        beforeDeath();
        await leader.Kill();
        await last;
        return [.. (await Task.WhenAll(pending)).SelectMany(static one => one)];
    }
}
