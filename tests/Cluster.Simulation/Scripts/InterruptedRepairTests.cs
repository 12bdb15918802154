using Xunit;

namespace Cluster.Simulation.Scripts;

/// <summary>The sync of a repair in place fails, or never runs.</summary>
public sealed class InterruptedRepairTests
{
    [Fact]
    public void A_repair_whose_sync_has_failed_is_repeated_after_a_crash() => Script.Run(script =>
    {
        var batch = DamageSealedSegment(script);
        script.FailNextSync(batch.Node, batch.Segment.Path);
        Script.Crash(batch.Node, losesPower: false);

        script.Open(batch.Node);

        script.Until(() => batch.IsIntact);
        Assert.False(IsDamagedOnDisk(script), "the repair is only in the page cache");
    });

    [Fact]
    public void A_repair_whose_process_dies_before_its_sync_is_completed_by_the_next_opening() => Script.Run(script =>
    {
        var batch = LeaveRepairInPageCache(script);

        script.Open(batch.Node);

        Assert.False(IsDamagedOnDisk(script), "the repair is only in the page cache");
    });

    [Fact]
    public void A_shard_recovers_from_a_crash_between_the_write_and_the_sync_of_a_repair() => Script.Run(script =>
    {
        var batch = LeaveRepairInPageCache(script);
        batch.Node.Start();
        Script.Crash(batch.Node, losesPower: true);
        Assert.False(batch.IsIntact);

        script.Open(batch.Node);

        script.Until(() => batch.IsIntact);
        Assert.False(IsDamagedOnDisk(script));
    });

    [Fact]
    public void A_failed_sync_of_a_repair_leaves_no_hole_in_what_the_writer_has_not_synced_yet() => Script.Run(script =>
    {
        var (follower, synced) = (script.Followers[0], script.Write());
        script.Converge();
        script.AwaitStoredSync(follower);
        var batch = StoredBatch.Of(follower, synced);
        // A repeated repair writes its whole extent, which would fill a hole in it.
        var extents = batch.Segment.Checked.Extents;
        extents.Close(extents.At(batch.Start)!);
        script.SendWrite(script.Leader.Node, bytes: 3000);
        var writersSync = script.HoldNextSync(follower);
        batch.Zero(script.World);
        script.FailNextSync(batch.Node, batch.Segment.Path);
        var flushed = follower.Local.Store.FlushedLsn;

        writersSync.Run();

        Assert.True(follower.Local.Store.FlushedLsn == flushed, "records count as durable whose pages a failed sync has lost");
        script.Until(() => follower.Core is null);
        Script.Crash(batch.Node, losesPower: true);
    });

    private static bool IsDamagedOnDisk(Script script) => script.World.Faults.IsDamaged(script.Shard);

    private static StoredBatch DamageSealedSegment(Script script)
    {
        var (follower, record) = (script.Followers[0], script.Write());
        script.Seal(follower);
        var batch = StoredBatch.Of(follower, record);
        Assert.True(batch.Segment.IsSealed);
        batch.Zero(script.World);
        return batch;
    }

    private static StoredBatch LeaveRepairInPageCache(Script script)
    {
        var batch = DamageSealedSegment(script);
        script.DieAtNextSync(batch.Node, batch.Segment.Path);
        Assert.True(batch.IsIntact);
        Assert.True(IsDamagedOnDisk(script), "a repair counts as done before its sync");
        return batch;
    }
}
