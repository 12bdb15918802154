using Cluster.Simulation.Runs;
using Cluster.Simulation.World;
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
        var run = new SeedRun(new SimulationOptions { Seed = 1 }, seeds: 300, workers: 2);
        run.Execute();

        output.WriteLine($"{run}; {run.Coverage}");
        Assert.True(run.Failures.Count == 0, string.Join('\n', run.Failures));
        Assert.Empty(run.Coverage.Missing());
    }

    [Theory]
    [InlineData(209988)] // the end of a log is zeroed at a crash
    [InlineData(219580)] // a follower needs records from the leader's damaged segment
    [InlineData(231882)] // a slot needs the damaged segment, and a replica needs a snapshot
    public void Damage_that_no_repair_in_place_can_mend_passes_all_checks(ulong seed) =>
        Assert.True(Replay(seed).BlocksZeroed > 0);

    [Fact]
    public void A_repair_whose_sync_has_failed_is_repeated_after_a_crash() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 5004136 }) is { BlocksZeroed: > 0, SyncFailures: > 0 });

    [Fact]
    public void The_snapshot_for_a_removed_replica_does_not_keep_a_damaged_segment() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 6010432 }) is { BlocksZeroed: > 0, SnapshotsBegun: > 0 });

    [Fact]
    public void A_resync_goes_on_after_its_receiver_restarts_with_an_earlier_clock() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 7005981 }) is { ClockJumps: > 0, SnapshotsInstalled: > 0 });

    [Fact]
    public void A_vote_outlasts_two_failed_saves_and_the_saves_of_another_shard() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 11100141, Moves = false }).SyncFailures > 1);

    [Fact]
    public void A_failed_sync_at_a_new_shards_leader_does_not_cancel_the_move() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 8025436 }) is { SyncFailures: > 0, MovesFinished: > 0 });

    [Fact]
    public void A_repair_whose_process_dies_before_its_sync_is_completed_by_the_kernels_write_back() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 19406388, Moves = true }).MovesFinished > 0);

    [Fact]
    public void A_replica_that_cannot_repair_a_segment_keeps_it_for_a_slot_while_others_have_its_records() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 19438782, Moves = true }).BlocksZeroed > 0);

    [Fact]
    public void A_driver_whose_replica_is_closed_does_not_keep_breaking_the_copy_of_the_next() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 20115106, HasFeeds = true }).MovesFinished > 0);

    [Fact]
    public void A_driver_whose_replica_was_removed_unnoticed_does_not_keep_breaking_the_copy_of_the_next() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 22021633, Moves = true, HasFeeds = true }).MovesFinished > 0);

    [Fact]
    public void A_replica_recovers_although_its_records_do_not_fill_the_length_in_a_damaged_batch_header() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 23204312, Moves = true }).BlocksZeroed > 0);

    [Fact]
    public void A_failed_sync_of_a_repair_leaves_no_hole_in_what_the_writer_has_not_synced_yet() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 25227994, Moves = true }).SyncFailures > 0);

    [Fact]
    public void A_shard_recovers_from_a_crash_between_the_write_and_the_sync_of_a_repair() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 25817240, Moves = true }).BlocksZeroed > 0);

    [Fact]
    public void A_rest_holds_that_a_leader_publishes_just_before_its_storage_fails() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 22210722, Moves = true }).Rests > 0);

    [Fact]
    public void A_lossy_link_to_a_leader_that_commits_slowly_causes_no_flood_of_forwards() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 17409459, HasFeeds = true }).MessagesLost > 0);

    [Fact]
    public void Moves_and_failovers_lose_no_feed_slot_and_no_confirmation_of_a_parents_end()
    {
        var run = new SeedRun(new SimulationOptions { Seed = 1, HasFeeds = true }, seeds: 30, workers: 2);
        run.Execute();

        Assert.True(run.Failures.Count == 0, string.Join('\n', run.Failures));
        Assert.True(run.Coverage.MovesFinished > 0);
    }

    [Theory, InlineData(401303), InlineData(403907)]
    public void A_late_sweep_spares_the_page_that_has_taken_its_timers_number(ulong seed) =>
        Assert.True(Replay(seed).FieldsExpired > 0);

    [Fact]
    public void Evicting_a_large_key_takes_no_small_ones_beyond_the_need() =>
        Assert.True(Replay(417380).Evictions > 0);

    [Fact]
    public void A_list_that_is_moved_and_flushed_before_either_commits_causes_no_eviction() =>
        Assert.True(SimulatedWorld.Run(new SimulationOptions { Seed = 500529, SharesSyncs = false, Moves = false }).Evictions > 0);

    [Fact]
    public void The_same_seed_gives_the_same_trace()
    {
        for (ulong seed = 1; seed <= 4; seed++)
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
        for (ulong seed = 1; seed <= 60; seed++)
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
        for (ulong seed = 1; seed <= 30; seed++)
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
        var run = new SeedRun(new SimulationOptions { Seed = 1, Scenario = Scenario.Transfers }, seeds: 30, workers: 1);
        run.Execute();

        Assert.True(run.Failures.Count == 0, string.Join('\n', run.Failures));
        Assert.True(run.Coverage is { Transfers: > 100, Unknown: 0 }, run.Coverage.ToString());
    }

    /// <summary>The excluded nodes were only partitioned. They have kept electing, committing and moving replicas.</summary>
    [Fact]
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
        for (ulong seed = 1; seed <= 20; seed++)
        {
            using var world = new SimulatedWorld(new SimulationOptions { Seed = seed, Scenario = Scenario.LostHeartbeats, Parks = true });
            total.Add(world.Run());

            Assert.All(world.Shards, static shard => Assert.Equal(1, shard.Checker.Elections));
        }

        Assert.True(total is { Parkings: > 0, ParkedShardsDoubted: > 0 }, total.ToString());
    }

    /// <summary>Other elections or syncs would give these seeds other histories, without the case that each stands for.</summary>
    private static Coverage Replay(ulong seed) =>
        SimulatedWorld.Run(new SimulationOptions { Seed = seed, ElectsEarly = false, SharesSyncs = false, Moves = false });

    private static ulong FingerprintOf(SimulationOptions options)
    {
        using var world = new SimulatedWorld(options);
        world.Run();
        return world.Fingerprint;
    }
}
