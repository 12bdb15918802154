using Cluster.Storage.Integrity;
using Cluster.Storage.Slots;
using Xunit;
using static Cluster.Storage.Tests.Integrity.DamageTests;

namespace Cluster.Storage.Tests.Integrity;

/// <summary>A damaged segment that a slot needs, and whose records another replica still has.</summary>
public sealed class HeldElsewhereTests
{
    [Fact]
    public void A_feed_retains_the_segment_until_no_replica_has_the_records()
    {
        using DamagedReplica replica = Filled(1, Feed), other = Filled(2, Feed);
        var range = DamageAndWait(replica, other);
        Assert.Equal(Lsn.First, replica.Store.FirstLsn);
        Assert.True(replica.Damage.HoldsUpSlots);

        other.Destroy(ValueOf(20), Segment);
        range.HeldFrom = HeldBy(other, range);
        Assert.True(range.HeldFrom > range.Extent.First);
        replica.Tend();
        replica.Tend();

        replica.AssertWhole();
    }

    [Fact]
    public void A_feed_that_does_not_pass_retains_the_segment_for_five_minutes()
    {
        using DamagedReplica replica = Filled(1, Feed), other = Filled(2, Feed);
        DamageAndWait(replica, other);
        replica.Run(seconds: 240);
        replica.Tend();
        replica.Tend();
        Assert.Equal(Lsn.First, replica.Store.FirstLsn);

        replica.Run(seconds: 30);
        replica.Tend();
        replica.Tend();

        replica.AssertWhole();
    }

    [Fact]
    public void The_resync_of_a_replica_that_is_held_up_is_not_delayed()
    {
        var slot = SlotOperation.CreateReplica(Guid.NewGuid(), 1, Lsn.First);
        using DamagedReplica replica = Filled(1, slot), other = Filled(2, slot);

        DamageAndWait(replica, other);

        replica.AssertWhole();
    }

    private static SlotOperation Feed => SlotOperation.Create("reader", ReplicationSlotKind.Consumer, restart: Lsn.First);

    /// <summary>The repair fails although the other has the records, and 30 seconds pass.</summary>
    private static DamagedRange DamageAndWait(DamagedReplica replica, DamagedReplica other)
    {
        replica.Destroy(ValueOf(20), Segment);
        replica.Run(seconds: 11);
        replica.SalvageFrom();
        var range = replica.Damage.Ranges[0];
        (range.AllHaveAnswered, range.HeldFrom) = (true, HeldBy(other, range));
        for (var i = 0; i < 3; i++)
            replica.Tend();
        return range;
    }

    private static Lsn? HeldBy(DamagedReplica other, DamagedRange range) =>
        FileRepair.HeldFrom(range, [other.Repair.Answer(FileRepair.QueryFor(range))]);

    private static DamagedReplica Filled(int seed, SlotOperation slot)
    {
        var replica = new DamagedReplica(seed);
        replica.Store.AppendSlots(new Term(1), 1, [slot]);
        for (var i = 0; i < 400; i++)
            replica.Write("key", ValueOf(i));
        replica.Run(seconds: 1);
        return replica;
    }
}
