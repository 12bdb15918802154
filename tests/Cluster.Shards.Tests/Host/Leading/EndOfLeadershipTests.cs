using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Host.Leading;

public sealed class EndOfLeadershipTests : PartTestKit
{
    public EndOfLeadershipTests() => Lead();

    [Fact]
    public void A_leaving_node_declines_leadership_as_soon_as_it_stops_leading()
    {
        Parts.Status.NodeLeaves(Now);
        Assert.Equal(ShardState.Leading, Node.LastSent<ReplicaStatusMessage>().State);

        Follow(Second);

        Assert.Equal(ShardState.Stopping, Node.LastSent<ReplicaStatusMessage>().State);
    }
}
