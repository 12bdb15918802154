using Cluster.Platform.Memory;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Followers.Snapshots;

public sealed class ResyncStepTests : PartTestKit
{
    private static readonly Effect PositionGone = new() { Cause = ResyncCause.PositionGone, Leader = Second };

    [Fact]
    public void A_repeated_need_for_a_snapshot_is_requested_counted_and_logged_once()
    {
        Parts.Follower.Resync.Needed(PositionGone, Now);
        Parts.Follower.Resync.Needed(PositionGone, Now);
        Node.RunDiskWork();
        Assert.Equal(Second, Assert.Single(Node.Sent, sent => sent.Message is SnapshotRequest).To);
        Assert.Equal(1, Node.Cell.Resyncs.NeededEmpty);
        Assert.Single(Node.Lines);
        Assert.True(Node.Cell.IsStale);
    }

    [Theory, InlineData(0, 31), InlineData(1L << 30, 0)]
    public void Chunks_that_wait_for_the_disk_are_leased_or_dropped(long leasedByOthers, int mebibytesLeased)
    {
        var budget = new MemoryBudget(new MemoryPlan(1L << 30, 1L << 30));
        budget.ChargeLeased(leasedByOthers);
        var fetch = new SnapshotFetch(Node.Local, Node.Services, Node, Node, budget);
        fetch.Begin(Second, "a test", default, Now);
        Node.RunDiskWork();
        long stream = Node.LastSent<SnapshotRequest>().Stream;
        var chunk = new SnapshotAnswer(stream, SnapshotOutcome.Chunk, new ReceivedBytes(new byte[1 << 20]));

        for (int i = 0; i < 32; i++) fetch.Receive(Second, chunk, default, Second, Now);

        Assert.InRange((budget.LeasedBytes - leasedByOthers) >> 20, mebibytesLeased, mebibytesLeased + 1);
        Assert.Equal(mebibytesLeased + 1, fetch.TakeReceived() >> 20);
        fetch.Leave();
        Node.RunDiskWork();
        Assert.Equal(leasedByOthers, budget.LeasedBytes);
    }

    [Fact]
    public void A_replica_that_is_elected_abandons_its_resync()
    {
        Parts.Follower.Resync.Needed(PositionGone, Now);
        Lead();
        Assert.False(Parts.Follower.Resync.IsFetching || Parts.Follower.Resync.NeedsSnapshot || Node.Cell.IsStale);
    }
}
