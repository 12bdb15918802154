using Akka.Actor;
using Cluster.Shards.Slots;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Shards.Tests.Slots;

/// <summary>Replication slots on running replicas, across leader changes.</summary>
public sealed class SlotTests : ShardTestKit
{
    private const int Keys = 40;

    [Fact]
    [Trait("Guarantee", "G39")]
    public async Task A_slot_creation_succeeds_only_when_committed_and_can_be_repeated()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        var leader = await LeaderOf(shards);
        shards.Network.Isolate(leader.Id);
        var lost = await Ask(leader, new CreateSlot("archive", ReplicationSlotKind.Archiver, Lsn.None));
        Assert.NotEqual(SlotVerdict.Done, lost.Verdict);
        shards.Network.Reconnect(leader.Id);

        // The request can be repeated. After a success, every replica gets the slot.
        var slot = (await Create(shards, "archive"))!;
        await Until(() => shards.Nodes.All(n => n.Store.ReplicationSlots.Committed.Find("archive")?.Created == slot.Created));
        Assert.Equal(slot.Created, (await Create(shards, "archive"))!.Created);
        var other = await AskLeader(shards, new CreateSlot("archive", ReplicationSlotKind.Consumer, Lsn.None));
        Assert.Equal(SlotVerdict.NameTaken, other.Verdict);
        Assert.Equal(SlotVerdict.InvalidName,
            (await AskLeader(shards, new CreateSlot("replica:1", ReplicationSlotKind.Archiver, Lsn.None))).Verdict);
        Assert.Equal(SlotVerdict.NoSuchSlot, (await AskLeader(shards, new AdvanceSlot("other", new Lsn(1)))).Verdict);
    }

    [Fact]
    public async Task An_isolated_leader_confirms_no_slot_request_even_if_it_changes_nothing()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        await Create(shards, "archive");
        var leader = await LeaderOf(shards);
        shards.Network.Isolate(leader.Id);
        var known = Ask(leader, new CreateSlot("archive", ReplicationSlotKind.Archiver, Lsn.None));
        var unknown = Ask(leader, new DropSlot("other"));
        Assert.NotEqual(SlotVerdict.Done, (await known).Verdict);
        Assert.NotEqual(SlotVerdict.Done, (await unknown).Verdict);
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G39")]
    public async Task A_slot_holds_the_log_across_leaders_until_it_advances()
    {
        using var shards = WithShortLog(Sys);
        shards.StartAll();
        var writer = shards.Nodes[0].Client();
        await writer.SetUntilAcknowledged(0, "first", "1");
        var slot = (await Create(shards, "archive"))!;
        for (int i = 0; i < 5; i++)
        {
            await Fill(writer);
            var leader = await LeaderOf(shards);
            await leader.StopActor();
            leader.StartActor();
        }

        await Fill(writer);
        await UntilHolds(() => Assert.All(shards.Nodes, n =>
            Assert.True(n.Cell.Storage is { MergedThrough.Value: > 0 } || n.Store.LogBytesFrom(Lsn.First) > 0)));
        Assert.All(shards.Nodes, n => Assert.True(n.Store.FirstLsn <= slot.Restart, $"the log begins with {n.Store.FirstLsn}"));

        // Any node can read the held log. Once the slot advances, every node releases it.
        var after = slot.Restart - 1;
        var end = shards.Nodes.Max(n => n.Store.CommitLsn);
        var reader = shards.Nodes[1];
        while (after < end)
        {
            using var records =
                await reader.Actor!.Ask<CommittedRecords>(new ReadRecords(after, 100_000, TimeSpan.FromSeconds(1)), Patience);
            Assert.NotEqual(ReadVerdict.Released, records.Verdict);
            for (var rest = records.Bytes.Span; !rest.IsEmpty;)
            {
                Assert.True(RecordView.TryParse(rest, out var record));
                Assert.Equal(after.Next, record.Lsn);
                after = record.Lsn;
                rest = rest[record.Length..];
            }

            Assert.True(records.Commit >= after);
            Assert.Equal(after, records.Last);
        }

        Assert.Equal(SlotVerdict.Done, (await AskLeader(shards, new AdvanceSlot("archive", after, Record: true))).Verdict);
        await Fill(writer);
        await Until(() => shards.Nodes.All(n => n.Store.FirstLsn > slot.Restart));
        using var gone = await reader.Actor!.Ask<CommittedRecords>(new ReadRecords(slot.Restart - 1, 1000), Patience);
        Assert.Equal(ReadVerdict.Released, gone.Verdict);
    }

    [Fact]
    [Trait("Guarantee", "G39")]
    public async Task Reading_or_advancing_never_creates_a_slot()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        await Until(() => shards.Nodes.All(n => n.Store.ReplicationSlots.Committed.Slots.Length == 3));
        using var read = await shards.Nodes[0].Actor!.Ask<CommittedRecords>(new ReadRecords(Lsn.None, 1000), Patience);
        Assert.Equal(ReadVerdict.Done, read.Verdict);
        Assert.Equal(SlotVerdict.NoSuchSlot, (await AskLeader(shards, new AdvanceSlot("stranger", Lsn.None, Record: true))).Verdict);
        Assert.Equal(SlotVerdict.OfReplica,
            (await AskLeader(shards, new AdvanceSlot(ReplicationSlotName.OfReplica(shards.Nodes[0].Id), new Lsn(2)))).Verdict);
        Assert.All(shards.Nodes, n => Assert.Equal(3, n.Store.ReplicationSlots.Newest.Slots.Length));
    }

    [Fact]
    public async Task A_waiting_reader_gets_the_next_commit_or_times_out_empty()
    {
        using var shards = new TestShards(Sys, nodes: 1);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        await Until(() => shards.Nodes[0].Cell.Slots.Slots.Count > 0); // its own slot is the last record that comes by itself
        var node = shards.Nodes[0];
        var last = node.Store.CommitLsn;
        var waiting = node.Actor!.Ask<CommittedRecords>(new ReadRecords(last, 1000, TimeSpan.FromSeconds(50)), Patience);
        await node.Client().SetUntilAcknowledged(0, "b", "2");
        using (var records = await waiting)
        {
            Assert.Equal(ReadVerdict.Done, records.Verdict);
            Assert.True(records.Last > last);
        }

        using var none = await node.Actor!.Ask<CommittedRecords>(
            new ReadRecords(node.Store.CommitLsn + 100, 1000, TimeSpan.FromMilliseconds(50)), Patience);
        Assert.Equal((ReadVerdict.Done, 0), (none.Verdict, none.Bytes.Length));
    }

    private static TestShards WithShortLog(ActorSystem system) => new(
        system,
        nodes: 3,
        bufferBytes: 64 << 10,
        local: options => options with
        {
            SegmentBytes = 64 << 10,
            WalKeepBytes = 128 << 10,
            Merge = new MergeOptions { MinBytes = 0, Ratio = 0.01, BytesPerSecond = 1L << 30, FileBytes = 1 << 20 },
        });

    private static Task<SlotAnswer> Ask(TestShardNode node, SlotRequest request) => node.Actor!.Ask<SlotAnswer>(request, Patience);

    /// <summary>Repeats the request until a leader gives a definite reply.</summary>
    private async Task<SlotAnswer> AskLeader(TestShards shards, SlotRequest request)
    {
        SlotAnswer? answer = null;
        await UntilHolds(async () =>
        {
            answer = await Ask(await LeaderOf(shards), request);
            Assert.False(answer.Verdict is SlotVerdict.NotLeader or SlotVerdict.OutcomeUnknown);
        });
        return answer!;
    }

    private async Task<ReplicationSlot?> Create(TestShards shards, string name)
    {
        var answer = await AskLeader(shards, new CreateSlot(name, ReplicationSlotKind.Archiver, Lsn.None));
        Assert.Equal(SlotVerdict.Done, answer.Verdict);
        return answer.Slot;
    }

    private static async Task Fill(TestClient writer)
    {
        string padding = new('x', 16 << 10);
        for (int i = 0; i < Keys; i++) await writer.SetUntilAcknowledged(0, $"k{i}", padding);
    }
}
