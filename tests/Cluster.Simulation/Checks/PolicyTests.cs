using Xunit;

namespace Cluster.Simulation.Checks;

/// <summary>Which acknowledged writes the simulation permits a failover to lose.</summary>
public class PolicyTests
{
    [Theory]
    [InlineData(3, 1, true)]
    [InlineData(5, 1, false)]
    [InlineData(5, 2, true)]
    [InlineData(7, 2, false)]
    [InlineData(7, 3, true)]
    [InlineData(2, 1, true)]
    [Trait("Guarantee", "G14")]
    public void Ack_n_survives_a_failover_only_if_its_copies_meet_every_majority(int voters, int others, bool survives)
    {
        Assert.Equal(survives, !ShardChecker.MayLose(WritePolicy.AckN(others), voters));
        Assert.Equal(voters > 2, ShardChecker.MayLose(WritePolicy.Local, voters));
        Assert.All([WritePolicy.All, WritePolicy.Quorum, WritePolicy.Regions(1)], safe => Assert.False(ShardChecker.MayLose(safe, voters)));
    }
}
