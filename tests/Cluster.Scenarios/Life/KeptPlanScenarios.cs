using Cluster.Scenarios.Life.Plans;
using Cluster.Scenarios.Workloads;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Life;

/// <summary>
/// Rounds that prove a guarantee, that seeds seldom meet, or that have found a fault. They are chained into three lives, because a founding
/// and the last checks take a minute.
/// </summary>
[Trait("Tier", "3"), Trait("Needs", Lives.Tools)]
public class KeptPlanScenarios(ITestOutputHelper output)
{
    [Fact]
    [Trait("Guarantee", "G26"), Trait("Guarantee", "G27")]
    public Task A_cluster_keeps_every_policy_while_it_loses_disks_grows_to_five_nodes_restarts_and_shrinks() => LiveAsync("""
        found 1 with-regions with-small-files
        edit-user follower
        repeat-first-start
        pause leader 60s
        transfer-without follower 8s
        import-keys + fill-disk leader 5s
        import-keys + fill-disk follower 5s + kill follower 2s
        low-disks 22s
        join
        join + kill follower 2s
        cut-off-a-quorum silently 0.3s
        reshard 4
        restart
        retire oldest + kill follower 2s
        reshard --standalone + kill leader 2s
        retire leader
        """);

    [Fact]
    public Task A_cluster_from_files_rotates_under_kills_undoes_mistakes_and_restores_and_no_stale_file_undoes_anything() => LiveAsync("""
        found 19 from-files with-lease
        repeat-first-start
        edit-user leader
        rotate-crashing secret
        rotate-crashing credentials
        rotate-crashing authority
        repeat-first-start
        restore before-rotation
        undo + reshard 3
        undo + kill leader 2s
        lose-archive
        join
        """);

    [Fact, Trait("Needs", "releases")]
    public Task An_upgraded_cluster_goes_back_with_new_nodes_shards_and_users_and_then_replaces_machines_and_keys() => LiveAsync("""
        found 20 on-last-release
        upgrade
        join
        reshard 2
        edit-user follower
        go-back
        restore recent
        upgrade
        raise
        retire oldest + kill-application views-1 22s
        reshard 3 + freeze-application views-2 22s
        rotate secret
        rotate authority
        dismiss
        replace oldest in-place + crash-loop leader 22s
        rotate-without secret
        rotate-without authority
        rotate-without credentials
        boot-with-wrong-clock follower -31536000 2s
        boot-with-wrong-clock leader 31536000 2s
        """);

    private Task<Tally> LiveAsync(string plan) => output.LiveAsync(Plan.Parse(plan));
}
