using Cluster.Shards.Host;
using Cluster.Shards.Replica;
using Cluster.Shards.Tests.Support;
using Cluster.Shards.Upkeep.Expiry;
using Xunit;

namespace Cluster.Shards.Tests.Host.Leading;

public sealed class LeaderTermTests : PartTestKit
{
    [Fact]
    public void A_follower_has_no_part_of_a_term()
    {
        var ofFollower = Parts.InOrder;
        Assert.Null(Parts.Term);
        Lead();
        Assert.Equal(Parts.Term!.Parts, Parts.InOrder.Except(ofFollower));

        Follow(Second);

        Assert.Null(Parts.Term);
        Assert.Null(Parts.Execution.Scheduler);
        Assert.Equal(ofFollower, Parts.InOrder);
    }

    [Fact]
    public void Two_terms_share_only_the_sweep_whose_batch_may_outlast_a_term()
    {
        Lead();
        var first = Parts.Term!.Parts;
        Follow(Second);
        Lead();

        Assert.IsType<FieldSweep>(Assert.Single(first.Intersect(Parts.Term!.Parts)));
    }

    [Fact]
    public void Writes_do_not_wait_for_the_evictions_of_an_earlier_term()
    {
        Lead();
        Parts.Execution.Throttle.AwaitsEviction = true;
        Assert.False(Parts.Execution.Throttle.MayWrite());

        Follow(Second);
        Lead();

        Assert.True(Parts.Execution.Throttle.MayWrite());
    }

    [Fact]
    public void A_leader_of_a_data_shard_calls_every_kind_of_part_once()
    {
        Lead();
        var kinds = typeof(ReplicaPart).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(ReplicaPart)));

        Assert.Equal(
            kinds.Except([typeof(MetaRequests)]).Select(type => type.Name).Order(),
            Parts.InOrder.Select(part => part.GetType().Name).Order());
    }

    [Fact]
    public void A_replica_has_at_most_twenty_parts() =>
        Assert.InRange(typeof(ReplicaParts).GetProperties().Count(part => part.Name != nameof(ReplicaParts.InOrder)), 1, 20);
}
