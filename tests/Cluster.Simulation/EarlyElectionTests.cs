using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Simulation;

/// <summary>Times are virtual. The election timeout is one second.</summary>
public sealed class EarlyElectionTests
{
    /// <summary>A share needs this many seeds at any scale.</summary>
    private const int Seeds = 30;

    /// <summary>A lease adds the voters' promise.</summary>
    [Theory, Trait("Tier", "2")]
    [InlineData(3, ReadMode.Quorum, 27)]
    [InlineData(5, ReadMode.Quorum, 20)]
    [InlineData(3, ReadMode.Lease, 27)]
    internal void A_killed_leader_is_mostly_replaced_within_100_ms_unless_it_has_a_lease(int replicas, ReadMode reads, int min)
    {
        int replaced = 0;
        long micros = 100_000 + (reads == ReadMode.Lease ? ReplicaSettings.PromiseMicros : 0);
        Run(replicas, reads, (world, leader) =>
        {
            leader.Crash();
            foreach (var node in world.Nodes)
                world.Loop.After(world.Random.Between(2_000, 5_000), () => node.Process?.Links?.ClosedBy(leader));
            world.Loop.After(micros, () => replaced += world.Shards[0].Checker.Elections == 2 ? 1 : 0);
        }, Seeds);

        Assert.InRange(replaced, min, Seeds);
    }

    [Fact]
    public void Links_that_begin_to_flap_one_after_the_other_depose_no_healthy_leader() => Run(3, ReadMode.Quorum, (world, leader) =>
    {
        foreach (var (place, follower) in world.Nodes.Where(node => node != leader).Index())
        {
            for (long at = place * 1_000_000; at < 3_000_000; at += 100_000)
            {
                world.Loop.After(at, () =>
                {
                    follower.Process!.Links!.ClosedBy(leader);
                    leader.Process!.Links!.ClosedBy(follower);
                });
            }
        }

        world.Loop.After(3_900_000, () => Assert.Equal(1, world.Shards[0].Checker.Elections));
    });

    [Fact]
    public void A_new_shard_is_led_by_its_first_voter() => Run(3, ReadMode.Quorum, static (world, leader) =>
        Assert.Equal(world.Shards[0].Leader!.Core!.Configuration.Voters[0].Node, leader.Id));

    private static void Run(int replicas, ReadMode reads, Action<SimulatedWorld, SimulatedNode> withLeader, int? seeds = null)
    {
        for (ulong seed = 1; seed <= (ulong)(seeds ?? Loops.Of(Seeds)); seed++)
        {
            using var world = new SimulatedWorld(new SimulationOptions
            {
                Seed = seed, Replicas = replicas, Spares = 0, Shards = 1, Reads = reads, Parks = seed % 2 == 0,
                Scenario = Scenario.Scripted, FaultMicros = 8_000_000,
            });
            world.Loop.After(4_000_000, () => withLeader(world, world.Shards[0].Leader!.Node));
            world.Run();
        }
    }
}
