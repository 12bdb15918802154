using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;
using Cluster.Actors.Membership;
using Cluster.Actors.Tests.Wire;
using Cluster.Shards.Topology.Reports;
using Xunit;

namespace Cluster.Actors.Tests.Membership;

public sealed class DowningActorTests
{
    private static readonly NodeEntry Node = ControlSamples.Node;
    private static readonly TopologySnapshot Snapshot = new(1, TopologyContent.Initial(Guid.NewGuid(), 1, 1, [Node]), [NodeStatus.Up]);

    [Theory]
    [InlineData(LeaderPenalties.Impaired, true)]
    [InlineData(LeaderPenalties.CutLink, false)]
    public void Only_the_penalty_for_a_cut_link_keeps_a_leader_from_downing(int penalty, bool downs)
    {
        var topology = Snapshot with { Penalties = new Dictionary<Guid, int> { [Node.Id] = penalty } };
        Assert.Equal(downs, DowningActor.CanTellTheDead(topology, Node.Id));
    }

    [Theory]
    [InlineData(MemberStatus.Up, false)]
    [InlineData(MemberStatus.Joining, true)]
    [InlineData(MemberStatus.Leaving, true)]
    [InlineData(MemberStatus.Down, true)]
    public void An_unreachable_node_is_downed_only_if_it_holds_up_a_change(MemberStatus other, bool downs)
    {
        Assert.Equal(downs, DowningActor.IsInTheWay(Address.Parse(Node.Remote), [MemberStatus.Up, other], Snapshot));
        Assert.True(DowningActor.IsInTheWay(Address.Parse("akka.tcp://c@forgotten:1"), [MemberStatus.Up, other], Snapshot));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_member_that_Akka_does_not_monitor_is_reached_while_its_reports_arrive(bool reports)
    {
        var detector = new DefaultFailureDetectorRegistry<Address>(() => throw new NotSupportedException());
        var topology = Snapshot with { Levels = [reports ? FeatureRange.OfThisBuild : null] };
        Assert.Equal(reports, DowningActor.Reaches(Address.Parse(Node.Remote), detector, topology));
    }
}
