using Cluster.Simulation.Runs;
using Cluster.Simulation.World;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Simulation;

/// <summary>To replay a failure: `dotnet run -c Release --project tests/Cluster.Simulation -- --seed N`.</summary>
public sealed class SimulationTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Guarantee", "G1"), Trait("Guarantee", "G3"), Trait("Guarantee", "G35")]
    public void No_seed_loses_an_acknowledged_write_or_reads_a_stale_value()
    {
        var run = new SeedRun(new SimulationOptions { Seed = 1 }, Loops.Of(300), workers: 2);
        run.Execute();

        output.WriteLine($"{run}; {run.Coverage}");
        Assert.True(run.Failures.Count == 0, string.Join('\n', run.Failures));
        if (Loops.AreFull)
            Assert.Empty(run.Coverage.Missing());
    }

    [Fact]
    public void The_checks_also_hold_without_shared_syncs()
    {
        var options = new SimulationOptions { Seed = 1, SharesSyncs = false, Moves = false };
        var run = new SeedRun(options, Loops.Of(10), workers: 2);
        run.Execute();

        Assert.True(run.Failures.Count == 0, string.Join('\n', run.Failures));
    }

    [Fact]
    public void Moves_and_failovers_lose_no_feed_slot_and_no_confirmation_of_a_parents_end()
    {
        var run = new SeedRun(new SimulationOptions { Seed = 1, HasFeeds = true }, Loops.Of(30), workers: 2);
        run.Execute();

        Assert.True(run.Failures.Count == 0, string.Join('\n', run.Failures));
        if (Loops.AreFull)
            Assert.True(run.Coverage.MovesFinished > 0);
    }

    [Fact]
    public void The_same_seed_gives_the_same_trace()
    {
        for (ulong seed = 1; seed <= (ulong)Loops.Of(4); seed++)
        {
            var options = new SimulationOptions { Seed = seed, Recovers = seed % 4 == 0 };
            List<string> first = [], second = [];

            ulong untraced = FingerprintOf(options);
            Assert.Equal(untraced, FingerprintOf(options with { Trace = first.Add, TracesMessages = true }));
            Assert.Equal(untraced, FingerprintOf(options with { Trace = second.Add, TracesMessages = true }));
            Assert.Equal(first, second);
        }
    }

    [Fact]
    public void A_dead_leader_is_replaced_within_two_and_a_half_election_timeouts()
    {
        for (ulong seed = 1; seed <= (ulong)Loops.Of(60); seed++)
        {
            using var world = new SimulatedWorld(new SimulationOptions
            {
                Seed = seed, Replicas = 3, Spares = 0, Shards = 1, Scenario = Scenario.LeaderDies, FaultMicros = 8_000_000,
            });
            world.Run();

            Assert.True(world.Clients.LongestPause <= 2_500_000, $"seed {seed}: {world.Clients.LongestPause} µs");
        }
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void Leaders_are_elected_and_replaced_over_round_trips_of_nearly_a_third_of_the_election_timeout(int replicas)
    {
        for (ulong seed = 1; seed <= (ulong)Loops.Of(30); seed++)
        {
            using var world = new SimulatedWorld(new SimulationOptions
            {
                Seed = seed, Replicas = replicas, Spares = 0, Shards = 1, Scenario = Scenario.LeaderDies, FaultMicros = 12_000_000,
            });
            world.Network.MinimumDelay = 150_000;
            // The leader dies in the seventh second.
            world.Loop.After(5_000_000, () => Assert.Equal(1, world.Shards[0].Checker.Elections));
            world.Loop.After(11_000_000, () => Assert.Equal(2, world.Shards[0].Checker.Elections));
            world.Run();
        }
    }

    [Fact]
    public void Leadership_transfers_cause_no_client_error()
    {
        var run = new SeedRun(new SimulationOptions { Seed = 1, Scenario = Scenario.Transfers }, Loops.Of(30), workers: 1);
        run.Execute();

        Assert.True(run.Failures.Count == 0, string.Join('\n', run.Failures));
        Assert.True(run.Coverage.Unknown == 0 && run.Coverage.Transfers > (Loops.AreFull ? 100 : 0), run.Coverage.ToString());
    }

    [Fact, Trait("Guarantee", "G18")]
    public void No_call_fails_in_a_failover_while_its_node_lives_and_replies_keep_the_order_of_their_connection()
    {
        var run = new SeedRun(new SimulationOptions { Seed = 1, Scenario = Scenario.Failovers }, Loops.Of(30), workers: 1);
        run.Execute();

        Assert.True(run.Failures.Count == 0, string.Join('\n', run.Failures));
        Assert.True(run.Coverage.ForwardsRetried > 0, run.Coverage.ToString());
    }

    /// <summary>The excluded nodes were only partitioned. They have kept electing, committing and moving replicas.</summary>
    [Fact, Trait("Tier", "2")]
    public void Nodes_excluded_by_a_recovery_are_rejected_and_stop_when_they_return_after_ten_minutes()
    {
        var total = new Coverage();
        for (ulong seed = 1; seed <= 3; seed++)
        {
            using var world = new SimulatedWorld(new SimulationOptions
            {
                Seed = seed, Recovers = true, Places = true, HasSlotHolders = true, Spares = 2,
                ApartMicros = 600_000_000, FaultMicros = 660_000_000, FaultIntervalMicros = 10_000_000,
            });
            total.Add(world.Run());

            var excluded = Array.FindAll(world.Nodes, static node => !node.IsCurrent);
            Assert.True(excluded.Length >= 2);
            Assert.All(excluded, static node => Assert.False(node.IsUp));
            Assert.Equal(excluded.Length, world.Coverage.ExcludedNodesRetired);
        }

        Assert.True(total is { Recoveries: 3, ElectionsApart: > 30, CommitsApart: > 1500, TopologiesApart: > 0 }, total.ToString());
    }

    [Fact]
    public void Waking_a_parked_shard_causes_no_election()
    {
        var total = new Coverage();
        for (ulong seed = 1; seed <= (ulong)Loops.Of(20); seed++)
        {
            using var world = new SimulatedWorld(new SimulationOptions { Seed = seed, Scenario = Scenario.LostHeartbeats, Parks = true });
            total.Add(world.Run());

            Assert.All(world.Shards, static shard => Assert.Equal(1, shard.Checker.Elections));
        }

        if (Loops.AreFull)
            Assert.True(total is { Parkings: > 0, ParkedShardsDoubted: > 0 }, total.ToString());
    }

    private static ulong FingerprintOf(SimulationOptions options)
    {
        using var world = new SimulatedWorld(options);
        world.Run();
        return world.Fingerprint;
    }
}
