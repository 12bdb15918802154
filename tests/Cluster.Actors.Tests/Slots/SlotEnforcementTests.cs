using Akka.Actor;
using Akka.Event;
using Cluster.Shards.Slots;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Records;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Actors.Tests.Slots;

/// <summary>The slot manager and a shard, as actors.</summary>
public sealed class SlotEnforcementTests : ShardTestKit
{
    private static readonly ReplicationSlotLimits FewRecords = new(10, 0, 0);

    [Fact]
    public async Task The_manager_raises_the_alarm_and_its_order_invalidates_the_slot()
    {
        using var shards = new TestShards(Sys, nodes: 1);
        Sys.EventStream.Subscribe(TestActor, typeof(Warning));
        var node = await WithLaggingSlot(shards, FewRecords);
        foreach (string alarm in (string[])["feed of shard 0 is at risk", "feed of shard 0 is invalidated"])
            await FishForMessageAsync<Warning>(warning => $"{warning.Message}".Contains(alarm, StringComparison.Ordinal), Patience);
        Assert.Equal(SlotInvalidation.HorizonRecords, Feed(node).Invalidation);
    }

    [Fact, Trait("Tier", "2")]
    public async Task Without_the_order_a_slot_stays_and_a_late_order_is_checked_again()
    {
        using var shards = new TestShards(Sys, nodes: 1);
        shards.Nodes[0].OrdersGoTo = TestActor;
        var node = await WithLaggingSlot(shards, FewRecords);
        await ExpectMsgAsync<InvalidateSlot>(Patience);
        var order = await ExpectMsgAsync<InvalidateSlot>(Patience);
        Assert.True(Feed(node).IsValid);

        var ofEarlierSlot = order.Seen with { Slot = order.Seen.Slot with { Created = Lsn.First } };
        Assert.Equal(SlotVerdict.Outdated, await Ask(node, order with { Seen = ofEarlierSlot }));
        Assert.Equal(SlotVerdict.Outdated, await Ask(node, order with { Term = new Term(order.Term.Value - 1) }));
        Assert.Equal(SlotVerdict.Done, await Ask(node, new AdvanceSlot("feed", node.Store.CommitLsn)));
        Assert.Equal(SlotVerdict.Outdated, await Ask(node, order));
        Assert.True(Feed(node).IsValid);
    }

    [Fact, Trait("Tier", "2")]
    public async Task An_idle_slot_is_invalidated_on_a_parked_shard()
    {
        using var shards = new TestShards(Sys, nodes: 1, s => s with { ParkAfter = TimeSpan.FromMilliseconds(50) }, parking: true);
        var node = await WithLaggingSlot(shards, new ReplicationSlotLimits(0, 0, 2_000_000));
        await Until(() => node.Cell.Parked);
        await Until(() => Feed(node).Invalidation == SlotInvalidation.IdleTimeout);
    }

    private static ReplicationSlot Feed(TestShardNode node) => node.Store.ReplicationSlots.Committed.Find("feed")!;

    private static async Task<SlotVerdict> Ask(TestShardNode node, SlotRequest request) =>
        (await node.Actor!.Ask<SlotAnswer>(request, Patience)).Verdict;

    private static async Task<TestShardNode> WithLaggingSlot(TestShards shards, ReplicationSlotLimits limits)
    {
        shards.StartAll();
        var node = shards.Nodes[0];
        await node.Client().SetUntilAcknowledged(0, "k", "first");
        Assert.Equal(SlotVerdict.Done, await Ask(node, new CreateSlot("feed", ReplicationSlotKind.Consumer, Lsn.None, limits)));
        // A holder that has reported gets no grace.
        Assert.Equal(SlotVerdict.Done, await Ask(node, new AdvanceSlot("feed", Lsn.First)));
        for (int i = 0; i < 20; i++) await node.Client().SetUntilAcknowledged(0, "k", $"{i}");
        return node;
    }
}
