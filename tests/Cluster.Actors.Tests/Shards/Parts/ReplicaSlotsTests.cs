using Cluster.Actors.Slots;
using Cluster.Storage;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Actors.Tests.Shards;

public sealed class ReplicaSlotsTests : PartTestKit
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
}
