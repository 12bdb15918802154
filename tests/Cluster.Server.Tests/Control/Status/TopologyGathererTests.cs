using System.Collections.Immutable;
using System.Text.Json;
using Cluster.Server.Control.Status;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Xunit;

namespace Cluster.Server.Tests.Control.Status;

public class TopologyGathererTests
{
    private static readonly Guid One = new("11111111-1111-1111-1111-111111111111");
    private static readonly Guid Two = new("22222222-2222-2222-2222-222222222222");
    private static readonly Guid Three = new("33333333-3333-3333-3333-333333333333");

    [Fact]
    public void Each_replica_state_comes_from_its_own_node_and_one_that_missed_the_newest_term_is_not_in_service()
    {
        var own = View(new ShardView(0, 1, Three, 5,
            [Replica(One, ShardState.Replicating, 5), Replica(Two, ShardState.Replicating, 0), Replica(Three, ShardState.Leading, 0)]));
        var two = View(new ShardView(0, 2, Two, 9,
            [Replica(One, ShardState.Replicating, 4), Replica(Two, ShardState.Leading, 9), Replica(Three, ShardState.Replicating, 3)]));

        var shard = TopologyGatherer.Merge(own, new Dictionary<Guid, TopologyView> { [One] = own, [Two] = two }).Shards[0];

        Assert.Equal((2, Two, 9), (shard.Term, shard.Leader, shard.CommitLsn));
        Assert.Equal(
            [Replica(One, ShardState.CatchingUp, 5), Replica(Two, ShardState.Leading, 9), Replica(Three, ShardState.Recovering, 3)],
            shard.Replicas.AsEnumerable());
    }

    [Fact]
    public void A_document_that_was_written_is_read_back()
    {
        var view = View(new ShardView(0, 7, null, 5, [Replica(One, ShardState.CatchingUp, 5), Replica(Two, ShardState.Fenced, 0)]));
        Assert.Equal(Write(view), Write(ApiJson.Read<TopologyDocument>(Write(view)).ToView()));

        static byte[] Write(TopologyView view) => JsonSerializer.SerializeToUtf8Bytes(TopologyDocument.Of(view), ApiJson.Compact);
    }

    private static TopologyView View(params ImmutableArray<ShardView> shards) =>
        new(3, [Node(One, "a"), Node(Two, "b"), Node(Three, "c")], shards);

    private static NodeView Node(Guid id, string name) => new(id, name, "akka.tcp://cluster@h:1", "h:2", "h:3", "", NodeStatus.Up);

    private static ReplicaStatus Replica(Guid node, ShardState state, long lsn) =>
        new(node, state == ShardState.Leading ? ShardRole.Leader : ShardRole.Follower, state, lsn, lsn);
}
