using Cluster.Actors.Slots;
using Cluster.Storage;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Actors.Tests.Shards;

public sealed class ReplicaSlotsTests() : PartTestKit(walKeepBytes: 0)
{
    [Theory]
    [InlineData(true, SlotVerdict.Done)]
    [InlineData(false, SlotVerdict.OutcomeUnknown)]
    public void A_creation_gets_its_reply_at_the_commit_or_at_the_end_of_the_leadership(bool commits, SlotVerdict verdict)
    {
        Lead();
        Parts.Slots.Serve(new CreateSlot("feed", ReplicationSlotKind.Consumer, Lsn.None), Node, Now);
        EndTurn();
        Assert.Empty(Posted.OfType<SlotAnswer>());
        Assert.True(Parts.Slots.HasPending);
        if (commits) Commit();
        else Follow(Second);
        Assert.Equal(verdict, Assert.Single(Posted.OfType<SlotAnswer>()).Verdict);
    }

    [Fact]
    public void A_slot_whose_successor_is_pending_does_not_answer_for_it()
    {
        var create = new CreateSlot("feed", ReplicationSlotKind.Consumer, Lsn.None);
        Lead();
        Parts.Slots.Serve(create, Node, Now);
        Commit();
        Posted.Clear();
        foreach (var request in (SlotRequest[])[new DropSlot("feed"), create, new AdvanceSlot("feed", Lsn.None)])
            Parts.Slots.Serve(request, Node, Now);
        EndTurn();
        Assert.Equal(SlotVerdict.NotLeader, Assert.Single(Posted.OfType<SlotAnswer>()).Verdict);
    }

    [Fact]
    public void A_replica_slot_is_limited_to_one_segment_if_no_log_is_kept()
    {
        Lead();
        Parts.Slots.Tick(Now);
        Commit();
        var slots = Node.Cell.Slots.Slots;
        Assert.NotEmpty(slots);
        Assert.All(slots, slot => Assert.Equal(Node.Local.Options.SegmentBytes, slot.RetainedBytes + slot.BytesBeforeLoss));
    }
}
