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
    public void A_feed_that_is_far_behind_gets_its_five_minutes_when_it_comes_to_the_segment()
    {
        using DamagedReplica replica = Filled(1, Feed, writes: 1200), other = Filled(2, Feed, writes: 1200);
        var range = DamageAndWait(replica, other, write: 800);
        Tend(replica, seconds: 310);

        var (slot, read) = (replica.Store.ReplicationSlots.Committed.Find("reader")!, range.Extent.First - 1);
        replica.Store.AppendSlots(new Term(1), 1, [SlotOperation.Advance(slot, read.Next, new SlotProgress(read, read, read), 1)]);
        Tend(replica, seconds: 280);
        Assert.True(replica.Store.FirstLsn <= range.Extent.First);
        Assert.True(replica.Damage.HoldsUpSlots);

        Tend(replica, seconds: 60);
        replica.AssertWhole();
    }

    [Fact]
    public void Damage_in_a_later_segment_does_not_prolong_the_five_minutes()
    {
        using DamagedReplica replica = Filled(1, Feed, writes: 1200), other = Filled(2, Feed, writes: 1200);
        var range = DamageAndWait(replica, other);
        Tend(replica, seconds: 200);
        DamageAndWait(replica, other, write: 800);
        Assert.Equal(Lsn.First, replica.Store.FirstLsn);

        Tend(replica, seconds: 90);

        Assert.True(replica.Store.FirstLsn > range.Extent.Last);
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
    private static DamagedRange DamageAndWait(DamagedReplica replica, DamagedReplica other, int write = 20)
    {
        replica.Destroy(ValueOf(write), Segment);
        replica.Run(seconds: 11);
        replica.SalvageFrom();
        var range = replica.Damage.Ranges.MaxBy(static found => found.Extent.First)!;
        (range.AllHaveAnswered, range.HeldFrom) = (true, HeldBy(other, range));
        Tend(replica, seconds: 30);
        return range;
    }

    private static void Tend(DamagedReplica replica, int seconds)
    {
        for (var passed = 0; passed < seconds; passed += 10)
            replica.Tend();
    }

    private static Lsn? HeldBy(DamagedReplica other, DamagedRange range) =>
        FileRepair.HeldFrom(range, [other.Repair.Answer(FileRepair.QueryFor(range))]);

    private static DamagedReplica Filled(int seed, SlotOperation slot, int writes = 400)
    {
        var replica = new DamagedReplica(seed);
        replica.Store.AppendSlots(new Term(1), 1, [slot]);
        for (var i = 0; i < writes; i++)
            replica.Write("key", ValueOf(i));
        replica.Run(seconds: 1);
        return replica;
    }
}
