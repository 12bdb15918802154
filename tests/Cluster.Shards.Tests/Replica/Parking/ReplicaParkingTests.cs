using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Replica.Parking;

public sealed class ReplicaParkingTests : PartTestKit
{
    public ReplicaParkingTests() => Lead();

    [Fact]
    public void A_leader_parks_only_if_it_can_vouch_to_every_member()
    {
        Node.WithoutLink = Third;
        Assert.False(Parts.Parking.TryPark(Now));
        Assert.Empty(Node.VouchedTo);
        Node.WithoutLink = null;
        Assert.True(Parts.Parking.TryPark(Now));
        Assert.Equal([Second, Third], Node.VouchedTo.Order());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Every_append_unparks_but_housekeeping_keeps_the_idle_time(bool isHousekeeping)
    {
        Assert.True(Parts.Parking.TryPark(Now));
        Node.Advance(seconds: 10);
        Store.AppendTime(Core.Term, timestamp: 1);
        if (isHousekeeping) Effects.AnnounceHousekeeping(Now);
        else Effects.Announce(Now);
        Assert.False(Core.Parked);
        Assert.Empty(Node.VouchedTo);
        Commit();
        Assert.Equal(isHousekeeping, Parts.Parking.LeaderMayPark(Now));
    }
}
