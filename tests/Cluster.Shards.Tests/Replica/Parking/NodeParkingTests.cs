using Cluster.Shards.Replica.Parking;
using Xunit;

namespace Cluster.Shards.Tests.Replica.Parking;

/// <summary>Parked shards while the actor of their link stops or restarts.</summary>
public sealed class NodeParkingTests
{
    private readonly Guid _peer = Guid.NewGuid();
    private readonly HookedTime _time = new();

    [Fact]
    public void A_shard_cannot_park_once_its_link_has_begun_to_close()
    {
        var parking = new NodeParking(_time);
        var pair = parking.Open(_peer, () => { });
        // Vouch reads the clock between finding the pair and entering the shard.
        _time.OnReading = pair.Close;
        Assert.False(parking.Vouch(_peer, 7, 3));
        _time.OnReading = null;
        parking.Open(_peer, () => { });
        Assert.True(parking.Vouch(_peer, 7, 3));
    }

    /// <summary>The leader's lease rests on that heartbeat: a follower that forgot it would vote too early.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_shard_woken_by_a_closing_link_learns_when_its_leader_was_last_heard(bool reopened)
    {
        var parking = new NodeParking(_time);
        var pair = parking.Open(_peer, () => { });
        var leader = new NodePair(() => { });
        leader.Vouch(7, 3, 100);
        parking.Vouch(_peer, 7, 3);
        Assert.True(pair.Take(leader.Write(process: 1, 200), 300, []));
        pair.Close();
        if (reopened) parking.Open(_peer, () => { }).Reset(400);
        Assert.Equal(300, parking.Leave(_peer, 7).HeardAt);
    }

    private sealed class HookedTime : TimeProvider
    {
        public Action? OnReading { get; set; }

        public override long GetTimestamp()
        {
            OnReading?.Invoke();
            return base.GetTimestamp();
        }
    }
}
