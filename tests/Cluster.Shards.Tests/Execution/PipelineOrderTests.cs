using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>A connection's commands take effect in order, even if they wait for the disk and the leader changes.</summary>
public sealed class PipelineOrderTests : ShardTestKit
{
    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G25")]
    public async Task Pipelines_match_the_model_across_transfers_and_nothing_is_rejected()
    {
        using var shards = Start(nodes: 3, electionSeconds: 2);
        // The client's node is in turn the old leader, a bystander and the new leader.
        await RunModel(shards.Nodes[0], mayBeRefused: false, changes: 18, round => MoveLeader(shards.Nodes[round % 3]));
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G18")]
    public async Task Pipelines_match_the_model_across_failovers()
    {
        using var shards = Start(nodes: 3);
        await RunModel(shards.Nodes[0], mayBeRefused: true, changes: 6, async round =>
        {
            var leader = shards.Nodes[round % 2];
            await MoveLeader(leader);
            await Depose(shards, leader);
        });
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G17")]
    public async Task Scan_and_count_at_a_new_leader_include_every_acknowledged_key()
    {
        // The next leader must outlast the time in which it hears no follower.
        using var shards = Start(nodes: 3, electionSeconds: 2);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "<key1>", "1");
        var leader = await LeaderOf(shards);
        long before = leader.Cell.AppendedLsn;
        // The followers get the record, but never learn that it is committed.
        shards.Network.Passes = (from, _, message) =>
            !(from == leader.Id && message is PullAnswerMessage m && m.Answer.Commit.Value > before);
        await leader.Client().SetUntilAcknowledged(0, "<key2>", "1");
        shards.Network.Isolate(leader.Id);
        // The next leader commits nothing until it has scanned.
        shards.Network.Passes = (_, _, message) => message is not (Pull or Ack);
        var replies = Task.WhenAll(shards.Nodes.Where(node => node != leader).Select(node => node.Client().Submit(0, batch =>
        {
            batch.Arguments.AddScan(default, 1000, default);
            batch.Add(CommandKind.Count);
        })));
        TestShardNode? heir = null;
        await Until(() => (heir = shards.Nodes.FirstOrDefault(n => n != leader && n.Cell.State == ShardState.Leading)) is not null);
        string committed = await new TestClient(heir!.Router) { ReadOnly = true }
            .One(0, batch => batch.Arguments.AddScan(default, 1000, default));
        Assert.DoesNotContain("<key2>", PipelineModel.KeysOf(committed));
        shards.Network.Passes = null;

        Assert.All(await replies, reply => Assert.Equal(("<key1><key2>", "2"), (PipelineModel.KeysOf(reply[0]), reply[1])));
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G18")]
    public async Task A_read_never_sees_a_later_write_whose_batch_waited_for_the_disk()
    {
        using var shards = Start(nodes: 5, electionSeconds: 1);
        var leader = await WithColdValues(shards);
        var heir = shards.Nodes.First(node => node != leader);
        var others = shards.Nodes.Where(node => node != leader && node != heir).ToArray();
        var client = Connect(leader);
        using var gate = new ReadBeforeWriteTests.Gate(leader.Workers);
        // Two of five commit nothing, but the heir gets every record.
        foreach (var node in others) shards.Network.Isolate(node.Id);
        var replies = client.Submit(0, batch =>
        {
            batch.Add(CommandKind.Get, "hot"u8);
            WriteThenReadCold(batch);
        });
        await Until(() => leader.Cell.AppendedLsn > leader.Cell.CommitLsn && heir.Cell.DurableLsn == leader.Cell.AppendedLsn);
        shards.Network.Isolate(leader.Id);
        foreach (var node in others.Take(2)) shards.Network.Reconnect(node.Id);
        await Depose(shards, leader);

        gate.Open();
        Assert.Equal(["old", "OK", "100"], await replies);
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public async Task Reads_from_disk_before_writes_of_their_keys_defer_nothing()
    {
        using var shards = Start(nodes: 1);
        var client = Connect(await WithColdValues(shards));
        client.Allowance = ReplyAllowance.Of(chain: 1, ReplyAllowance.BytesMax);

        string[] replies = await client.Submit(0, batch =>
        {
            foreach (string key in (string[])["n0", "n1"])
            {
                batch.Add(CommandKind.Get, TestClient.Bytes(key));
                batch.Add(CommandKind.Set, TestClient.Bytes(key), "new"u8);
            }
        });

        Assert.Equal(["100", "OK", "101", "OK"], replies);
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public async Task A_read_sees_an_earlier_write_whose_batch_waited_for_the_disk()
    {
        using var shards = Start(nodes: 3);
        var leader = await WithColdValues(shards);
        var client = Connect(leader);
        using var gate = new ReadBeforeWriteTests.Gate(leader.Workers);
        shards.Network.Isolate(leader.Id);
        var write = client.Submit(0, WriteThenReadCold);
        var read = client.Get(0, "hot");
        await Depose(shards, leader);

        Assert.Equal("new", await read);
        Assert.Equal(["OK", "100"], await write);
    }

    [Fact]
    public async Task The_next_leader_answers_a_forward_whose_replica_closed_during_a_disk_read()
    {
        using var shards = Start(nodes: 3);
        var leader = await WithColdValues(shards);
        using var gate = new ReadBeforeWriteTests.Gate(leader.Workers);
        var write = Connect(shards.Nodes.First(node => node != leader)).Submit(0, WriteThenReadCold);
        await UntilHolds(async () => Assert.Equal("new", await leader.Client().Get(0, "hot")));
        // Without the notice of resignation the sender still listens to this replica.
        shards.Network.Passes = (from, _, message) => from != leader.Id || message is ForwardReply;
        await leader.StopActor();
        gate.Open();

        Assert.Equal(["OK", "100"], await write);
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(CommandKind.Get)]
    [InlineData(CommandKind.GetDelete)]
    [Trait("Guarantee", "G25")]
    internal async Task A_transfer_finishes_a_forward_that_waits_for_the_disk(CommandKind cold)
    {
        using var shards = Start(nodes: 3, electionSeconds: 2);
        var leader = await WithColdValues(shards);
        var followers = shards.Nodes.Where(node => node != leader).ToArray();
        using var gate = new ReadBeforeWriteTests.Gate(leader.Workers);
        var replies = Connect(followers[0]).Submit(0, batch =>
        {
            batch.Add(CommandKind.Get, "hot"u8);
            batch.Add(CommandKind.Set, "hot"u8, "new"u8);
            batch.Add(cold, "n0"u8);
        });
        await UntilHolds(async () => Assert.Equal("new", await leader.Client().Get(0, "hot")));
        shards.Network.Passes = (_, _, message) =>
        {
            if (message is ForwardReply { Outcome: ForwardOutcome.Moving }) gate.Open();
            return true;
        };
        await MoveLeader(followers[1]);

        Assert.Equal(["old", "OK", "100"], await replies);
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    [InlineData(1, 2)]
    public async Task No_write_overtakes_a_deferred_command_during_a_transfer(int from, int to)
    {
        using var shards = Start(nodes: 3, electionSeconds: 2);
        var client = Connect(shards.Nodes[0]);
        await client.SetUntilAcknowledged(0, "large", new string('x', 20_000));
        await MoveLeader(shards.Nodes[from]);
        string[] replies = await client.Submit(0, batch =>
        {
            batch.Allowance = ReplyAllowance.Of(chain: 1, bytes: 0);
            batch.Add(CommandKind.Get, "large"u8);
            batch.Add(CommandKind.Get, "large"u8);
        });
        Assert.Equal("deferred", replies[1]);
        await MoveLeader(shards.Nodes[to]);

        Assert.Equal("deferred", await Delete(chain: 1));
        Assert.Equal("1", await Delete(chain: 2));

        Task<string> Delete(int chain) => client.One(0, batch =>
        {
            batch.Allowance = ReplyAllowance.Of(chain, bytes: 0);
            batch.Add(CommandKind.Delete, "large"u8);
        });
    }

    [Fact]
    public async Task A_full_disk_queue_rejects_only_the_commands_that_need_the_disk()
    {
        using var shards = Start(nodes: 1);
        var leader = await WithColdValues(shards);
        using var gate = new ReadBeforeWriteTests.Gate(leader.Workers);
        while (leader.Workers.TryRun(gate))
        {
        }

        Assert.Equal(["OK", "TRYAGAIN too many reads wait for the disk"], await Connect(leader).Submit(0, WriteThenReadCold));
    }

    private static void WriteThenReadCold(CommandBatch batch)
    {
        batch.Add(CommandKind.Set, "hot"u8, "new"u8);
        batch.Add(CommandKind.Get, "n0"u8);
    }

    private static TestClient Connect(TestShardNode node) => new(node.Router) { Session = new ConnectionSession() };

    private TestShards Start(int nodes, double electionSeconds = 0.6)
    {
        var election = TimeSpan.FromSeconds(electionSeconds);
        var shards = new TestShards(Sys, nodes, s => s with { ElectionTimeout = election, WriteTimeout = Patience }, bufferBytes: 64 << 10);
        shards.StartAll();
        return shards;
    }

    private async Task<TestShardNode> WithColdValues(TestShards shards)
    {
        var client = shards.Nodes[0].Client();
        client.Policy = CommitPolicy.All;
        await ReadBeforeWriteTests.Prepare(client);
        await client.SetUntilAcknowledged(0, "hot", "old");
        return await LeaderOf(shards);
    }

    private async Task Depose(TestShards shards, TestShardNode leader)
    {
        shards.Network.Isolate(leader.Id);
        await Until(() => leader.Cell.State != ShardState.Leading && shards.Leader is not null);
        shards.Network.Reconnect(leader.Id);
    }

    private async Task RunModel(TestShardNode node, bool mayBeRefused, int changes, Func<int, Task> change)
    {
        var model = new PipelineModel(Connect(node), seed: 1, mayBeRefused);
        using var stop = new CancellationTokenSource();
        var running = Task.Run(() => model.Run(stop.Token));
        for (int round = 0; round <= changes && !running.IsCompleted; round++)
        {
            int wanted = model.Checked + 200;
            await Until(() => model.Checked >= wanted || running.IsCompleted);
            if (round < changes) await change(round);
        }

        await stop.CancelAsync();
        await running;
    }
}
