using Cluster.Scenarios.Life.Plans;
using Cluster.Scenarios.Workloads;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Life;

/// <summary>Plans that prove a guarantee, that seeds seldom meet, or that have found a fault.</summary>
[Trait("Tier", "3"), Trait("Needs", Lives.Tools)]
public class KeptPlanScenarios(ITestOutputHelper output)
{
    [Fact]
    [Trait("Guarantee", "G26"), Trait("Guarantee", "G27")]
    public Task Growing_to_five_nodes_restarting_in_turn_and_shrinking_leave_no_outcome_unknown() => LiveAsync("""
        found 1 with-regions
        join
        join
        reshard 4
        restart
        retire oldest
        retire leader
        """);

    [Fact]
    public Task Growing_to_five_nodes_with_four_shards_and_shrinking_again_outlive_kills_during_the_moves() => LiveAsync("""
        found 13
        join
        join + kill follower 2s
        reshard 4 + kill leader 2s
        reshard --standalone + kill leader 2s
        retire oldest + kill follower 2s
        retire leader
        """);

    [Fact]
    public Task A_new_node_that_cannot_join_yet_calls_no_password_wrong() => LiveAsync("""
        found 404967308
        replace oldest in-place + crash-loop leader 22s
        """);

    [Fact]
    public Task A_shard_goes_on_among_two_of_five_nodes_that_have_its_majority() => LiveAsync("""
        found 3
        join
        join
        cut-off-a-quorum silently 0.3s
        """);

    [Fact]
    public Task A_leader_that_slept_for_a_minute_and_a_transfer_without_one_voter_keep_every_policy() => LiveAsync("""
        found 5 with-regions
        pause leader 60s
        transfer-without follower 8s
        """);

    [Fact]
    public Task A_node_that_started_with_a_wrong_clock_returns_once_that_is_corrected() => LiveAsync("""
        found 7
        boot-with-wrong-clock follower -31536000 2s
        boot-with-wrong-clock leader 31536000 2s
        """);

    [Fact]
    public Task The_alarm_about_an_emptied_archive_folder_ends_by_its_remedy() => LiveAsync("""
        found 9
        lose-archive
        """);

    [Fact]
    public Task Files_that_are_merged_on_disks_that_fill_up_keep_every_write() => LiveAsync("""
        found 11 with-small-files
        import-keys + fill-disk leader 5s
        import-keys + fill-disk follower 5s + kill follower 2s
        """);

    [Fact]
    public Task Rotations_lose_no_write_when_a_node_and_the_verb_are_killed_at_each_stage() => LiveAsync("""
        found 13
        rotate-crashing secret
        rotate-crashing credentials
        rotate-crashing authority
        restore before-rotation
        """);

    [Fact]
    public Task Rotations_end_once_an_absent_node_is_replaced() => LiveAsync("""
        found 15
        rotate-without secret
        rotate-without authority
        rotate-without credentials
        """);

    [Fact, Trait("Needs", "releases")]
    public Task An_upgraded_cluster_retires_a_machine_and_its_keys_with_no_outcome_unknown() => LiveAsync("""
        found 16 on-last-release
        upgrade
        raise
        restore recent
        retire oldest
        rotate secret
        rotate authority
        dismiss
        """);

    [Fact, Trait("Needs", "releases")]
    public Task The_last_release_goes_on_with_the_nodes_shards_and_users_that_this_build_made_before_the_raise() => LiveAsync("""
        found 20 on-last-release
        upgrade
        join
        reshard 2
        edit-user follower
        go-back
        restore recent
        upgrade
        raise
        """);

    [Fact]
    public Task A_cluster_from_files_grows_rotates_and_restores_and_no_stale_file_undoes_anything() => LiveAsync("""
        found 19 from-files with-lease
        join
        repeat-first-start
        edit-user leader
        rotate secret
        rotate authority
        repeat-first-start
        restart
        restore named
        """);

    [Fact]
    public Task A_mistake_is_undone_through_a_resharding_and_the_death_of_a_leader() => LiveAsync("""
        found 21
        undo + reshard 3
        undo + kill leader 2s
        """);

    [Fact]
    public Task A_first_node_that_has_lost_its_disk_founds_no_second_cluster() => LiveAsync("""
        found 17
        edit-user follower
        repeat-first-start
        """);

    private Task<Tally> LiveAsync(string plan) => output.LiveAsync(Plan.Parse(plan));
}
