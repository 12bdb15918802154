using Cluster.Commands.Placement;
using Cluster.Shards.Slots;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Keys;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Shards.Tests.Retention;

public sealed class ReplicaSlotsTests() : PartTestKit(walKeepBytes: 0)
{
    [Theory]
    [InlineData(true, SlotVerdict.Done)]
    [InlineData(false, SlotVerdict.OutcomeUnknown)]
    internal void A_creation_gets_its_reply_at_the_commit_or_at_the_end_of_the_leadership(bool commits, SlotVerdict verdict)
    {
        Lead();
        Parts.Slots.Serve(new CreateSlot("feed", ReplicationSlotKind.Consumer, Lsn.None), Node, Now);
        EndTurn();
        Assert.Empty(Posted.OfType<SlotAnswer>());
        Assert.True(Parts.Slots.IsBusy);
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
    public void A_paused_shard_creates_no_slot_but_still_says_that_one_is_missing()
    {
        Lead();
        Mark(MovePhase.Paused);
        Parts.Slots.Serve(new CreateSlot("feed", ReplicationSlotKind.Consumer, Lsn.None), Node, Now);
        Parts.Slots.Serve(new AdvanceSlot("feed", Lsn.None), Node, Now);
        EndTurn();
        Assert.Equal([SlotVerdict.Moving, SlotVerdict.NoSuchSlot], Posted.OfType<SlotAnswer>().Select(answer => answer.Verdict));
    }

    [Fact]
    public void A_sealed_shard_passes_on_one_of_many_signs_of_life_that_come_together()
    {
        var router = Node.Services.Router;
        router.Adopt(router.Map.WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]));
        router.QueueOf(1).Attach(static () => { });
        Lead();
        Parts.Slots.Serve(new CreateSlot("feed", ReplicationSlotKind.Consumer, Lsn.None), Node, Now);
        Mark(MovePhase.Sealed);
        Commit();
        foreach (long later in (long[])[0, 1, 2, 250_000]) Parts.Slots.Serve(new AdvanceSlot("feed", Lsn.None), Node, Now + later);
        Assert.Equal(2, router.QueueOf(1).Count);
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

    private void Mark(MovePhase phase) =>
        Store.AppendPut(Core.Term, Store.Log.LastTimestamp, session: default, MoveMark.Key, new MoveMark(phase, Move: 1).ToValue());
}
