using Cluster.Actors;
using Cluster.Commands.Placement;
using Cluster.Server.Control.Health;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Reports;
using Xunit;

namespace Cluster.Server.Tests.Control.Health;

public sealed class ShardAvailabilityTests
{
    private static readonly NodeEntry Self = new(Guid.NewGuid(), "self", "akka.tcp://c@h:2", "", "", "");

    private readonly NodeEntry _leader = new(Guid.NewGuid(), "leader", "akka.tcp://c@h:1", "", "", "");
    private readonly ShardDirectory _directory = new(1);
    private readonly NodeContext _node = new()
    {
        Contact = new() { Self = Self, DataFolder = "", ProcessId = 1, StartedAt = 1, Seeds = [], Expect = 1, Shards = 1, Replicas = 3 },
        BootstrapStore = null!, Clocks = null!, Host = null!, OpenShards = null!, Time = null!, Membership = null!,
    };

    [Theory]
    [InlineData(false, ShardState.Recovering, true, null)]
    [InlineData(false, ShardState.Recovering, false, "no leader is reachable (shard 0)")]
    [InlineData(true, ShardState.Recovering, true, null)]
    [InlineData(true, ShardState.Replicating, false, null)]
    [InlineData(true, ShardState.Fenced, true, "the replica on this node has failed (shard 0)")]
    internal void Only_a_running_replica_vouches_for_an_unreachable_leader(bool hasReplica, ShardState state, bool isHeard, string? problem)
    {
        (_directory[0].HasLocalReplica, _directory[0].State, _directory[0].Leadership) = (hasReplica, state, new(1, _leader.Id));
        _node.Members.SetCount(1);
        _node.Members.Take(new NodeReport(_leader.Id, 1, 1, 0, 1, [new LedShard(0, 1, true, [_leader.Id], [])]), 1, (_, _) => { });
        _node.Topology = new TopologySnapshot(1, TopologyContent.Initial(Guid.NewGuid(), 1, 1, [_leader]), [NodeStatus.Up])
        {
            Levels = [isHeard ? FeatureRange.Unsaid : null],
        };
        Assert.Equal(problem, new ShardAvailability(_node, _directory).Problem());
    }

    [Theory]
    [InlineData(true, null)]
    [InlineData(false, "no leader is reachable (shard 0)")]
    public void A_leader_counts_only_while_the_link_to_it_is_up(bool isLinked, string? problem)
    {
        var cell = _directory[0];
        (cell.HasLocalReplica, cell.State, cell.Leadership) = (true, ShardState.Replicating, new(1, _leader.Id));
        _node.Links.Of(_leader.Id).Connected = isLinked;
        Assert.Equal(problem, new ShardAvailability(_node, _directory).Problem());
    }

    [Fact]
    public void A_node_without_peers_is_readable_if_it_has_a_whole_copy_and_takes_any_age()
    {
        var availability = new ShardAvailability(_node, _directory);
        Assert.NotNull(availability.ReadProblem(takesAnyAge: true));
        (_directory[0].HasLocalReplica, _directory[0].State, _directory[0].CommitLsn) = (true, ShardState.Replicating, 1);
        Assert.Null(availability.ReadProblem(takesAnyAge: true));
        Assert.NotNull(availability.ReadProblem(takesAnyAge: false));
    }

    [Fact]
    public void Only_serving_shards_need_a_leader()
    {
        var map = _directory.Map.WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]);
        _directory.Adopt(map);
        Assert.Equal("no leader is reachable (shard 0)", new ShardAvailability(_node, _directory).Problem());
        _directory.Adopt(map.Finished);
        Assert.Equal("no leader is reachable (shards 1, 2)", new ShardAvailability(_node, _directory).Problem());
    }

    [Fact]
    public void A_long_list_of_shards_is_cut_short() => Assert.Equal(
        "no leader is reachable (shards 0, 1, 2, 3, 4, 5, 6, 7 and 1016 more)",
        new ShardAvailability(_node, new ShardDirectory(1024)).Problem());
}
