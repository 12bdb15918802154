using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Server.Http.Documents;
using Cluster.Shards.Slots;
using Cluster.Shards.Topology;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Server.Tests.Control.Health;

/// <summary>The verdict, the alarms and the backup's line agree with each other, and blame only the cause.</summary>
public sealed class FindingsTests
{
    private const string Moment = "2026-01-01T00:00:00.000000Z";

    [Fact]
    public void A_cluster_at_maxmemory_is_degraded_but_passes_its_probes_and_gives_permits()
    {
        var health = ClusterHealthTests.Of("+++ +++") with { IsAtMaxmemory = true };
        var verdict = ClusterStatus.Of(health, TopologyView.Empty, []).Verdict!;
        Assert.Equal(("degraded", "maxmemory", 1), (verdict.Health, Assert.Single(verdict.Alarms).Kind, verdict.Spare));
        Assert.Contains("maxmemory is reached", verdict.Summary);
        var node = health.Nodes[0].Id;
        Assert.Null(health.WhyNotServing(node, hasCaughtUp: true) ?? health.WhyNotStop(node) ?? health.WhyNotReplicated(node));
        Assert.Null(health.WhyWaitToStop(node));
    }

    [Theory]
    [InlineData("feed", 600, 500, true)]
    [InlineData("feed", 400, 500, false)]
    [InlineData("feed", 5000, -300, true)]
    [InlineData("feed", 40, -300, false)]
    [InlineData("feed", 2, 0, false)]
    [InlineData("archive", 5000, -300, false)]
    public void A_slot_is_blamed_for_the_disk_only_if_it_fills_it_and_that_of_the_archive_only_while_a_move_holds_it(
        string name, long keptMiB, long spareMiB, bool isBlamed)
    {
        var slot = new ReplicationSlot
        {
            Name = name, Kind = ReplicationSlotKind.Archiver, Created = default, Restart = default, Confirmed = default, LastSeen = 0,
        };
        var standing = new SlotStatus(slot, SlotState.Reserved, keptMiB << 20, -1, -1, -1);
        Assert.Equal(isBlamed, NodeAlarms.OfSlotRoom([standing], spareMiB << 20, "n0", move: null).Any());
        Assert.Equal(isBlamed, NodeAlarms.OfSlotRoom([standing], spareMiB << 20, "n0", new("/a", "/b", HoldsLog: false)).Any());
        var held = NodeAlarms.OfSlotRoom([standing], spareMiB << 20, "n0", new("/a", "/b", HoldsLog: true));
        Assert.Equal(name == "archive", held.Any(alarm => alarm.Remedy.Contains("`cluster archive move --to /b`")));
    }

    [Fact]
    public void The_backup_is_called_not_restorable_exactly_if_a_node_has_that_alarm()
    {
        var confirmed = new BackupStatus(RestorableTo: null, Moment, VerifiedAt: null, TestRestoredAt: null, IsShort: true);
        var inDoubt = confirmed with { IsInDoubt = true };
        Assert.StartsWith("waiting for uploads", $"{BackupStatus.Join([inDoubt, inDoubt])}");
        Assert.StartsWith("NOT RESTORABLE", $"{BackupStatus.Join([inDoubt, confirmed])}");
    }

    [Fact]
    public void A_node_that_names_no_release_runs_the_last_one_without_that_field()
    {
        Assert.Equal("0.6.0", new NodeFindings([]).From("n0").Release);
        Assert.Equal("9.0.0", new NodeFindings([], Release: "9.0.0").From("n0").Release);
    }
}
