using Cluster.Actors.Shards;
using Cluster.Actors.Shards.Core;
using Xunit;

namespace Cluster.Actors.Tests.Shards;

public sealed class ResyncStepTests : PartTestKit
{
    private static readonly Effect PositionGone = new() { Cause = ResyncCause.PositionGone, Leader = Second };

    [Fact]
    public void A_repeated_need_for_a_snapshot_is_requested_counted_and_logged_once()
    {
        Parts.Resync.Needed(PositionGone, Now);
        Parts.Resync.Needed(PositionGone, Now);
        Node.RunDiskWork();
        Assert.Equal(Second, Assert.Single(Node.Sent, sent => sent.Message is SnapshotRequest).To);
        Assert.Equal(1, Node.Cell.Resyncs.NeededEmpty);
        Assert.Single(Node.Lines);
        Assert.True(Node.Cell.IsStale);
    }

    [Fact]
    public void A_replica_that_is_elected_abandons_its_resync()
    {
        Parts.Resync.Needed(PositionGone, Now);
        Lead();
        Assert.False(Parts.Resync.IsFetching || Parts.Resync.NeedsSnapshot || Node.Cell.IsStale);
    }
}
