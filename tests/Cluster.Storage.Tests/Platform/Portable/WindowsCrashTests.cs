using Cluster.Platform.Portable;
using Cluster.Storage.Tests.Keys.Hints;
using Cluster.Storage.Tests.Keys.Merge;
using Cluster.Storage.Tests.Log;
using Cluster.Storage.Tests.Repair;
using Cluster.Storage.Tests.Snapshots;
using Cluster.Storage.Tests.Store;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Platform.Portable;

/// <summary>The crash tests again, on the portable layer over a disk with Windows's rules.</summary>
public sealed class WindowsCrashTests
{
    [Fact, Trait("Tier", "2")]
    public void A_log_loses_nothing_acknowledged() => WindowsRules.Run(() =>
    {
        var tests = new CrashTests();
        tests.Nothing_acknowledged_is_lost_and_nothing_else_appears_whenever_the_power_fails(0);
        tests.Nothing_acknowledged_is_lost_when_it_crashes_at_a_named_point();
        tests.Nothing_acknowledged_is_lost_when_it_crashes_at_a_point_after_a_failed_sync();
        tests.Nothing_acknowledged_is_lost_when_syncs_fail_and_the_process_then_restarts();
    });

    [Fact]
    public void A_store_keeps_flushed_records_under_random_faults() => WindowsRules.Run(() =>
    {
        var cases = Loops.Of(600);
        var failure = StoreLifeTests.Check(cases, seed: 1, new LifeReport(), DiskLie.None, out _);
        Assert.True(failure is null, failure);
    });

    [Fact]
    public void A_merge_neither_loses_nor_resurrects_a_value() => WindowsRules.Run(() =>
    {
        new MergeModelTests().A_crash_at_any_merge_step_neither_loses_nor_resurrects_a_value();
        new MergeModelTests().A_power_loss_during_a_merge_neither_loses_nor_resurrects_a_value();
    });

    [Fact]
    public void Writing_hints_loses_no_data() => WindowsRules.Run(new HintTests().A_crash_while_writing_hints_loses_no_data);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_installation_leaves_the_old_or_the_new_replica(bool hasOld) => WindowsRules.Run(() =>
    {
        new InstallCrashTests().A_crash_at_a_named_point_leaves_the_old_or_the_new_replica(hasOld);
        new InstallCrashTests().A_crash_at_any_call_leaves_the_old_or_the_new_replica(hasOld, evidence: false);
    });

    [Fact]
    public void A_repair_keeps_every_record() => WindowsRules.Run(() =>
        new InterruptedRepairTests().Every_record_survives_an_opening_and_a_repair_that_are_interrupted_at_any_call(true, false));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_the_portable_layer_makes_new_and_deleted_names_durable(bool isPortable)
    {
        var disk = new SimulatedFileLayer();
        disk.Open("/old", FileOpening.Create).Dispose();
        disk.SyncFolder("/");
        IFileLayer files = isPortable ? new ReopeningFileLayer(new WindowsRules(disk)) : new WindowsRules(disk);
        files.Open("/new", FileOpening.Create).Dispose();
        files.CreateFolder("/folder");
        files.Delete("/old");
        files.SyncFolder("/");

        var boots = Enumerable.Range(0, 30).Select(seed => disk.AfterPowerLoss(new Random(seed))).ToList();
        Assert.Equal(isPortable, boots.All(boot => boot.FileExists("/new")));
        Assert.Equal(isPortable, boots.All(boot => boot.FolderExists("/folder")));
        Assert.Equal(isPortable, boots.All(boot => !boot.FileExists("/old")));
    }

    [Fact]
    public void The_rules_refuse_to_move_replace_or_delete_an_open_file()
    {
        var files = new WindowsRules(new SimulatedFileLayer());
        files.CreateFolder("/f");
        files.Open("/f/closed", FileOpening.Create).Dispose();
        using var open = files.Open("/f/open", FileOpening.Create);
        Assert.Throws<InvalidOperationException>(() => files.Rename("/f/open", "/f/other"));
        Assert.Throws<InvalidOperationException>(() => files.Rename("/f/closed", "/f/open"));
        Assert.Throws<InvalidOperationException>(() => files.Rename("/f", "/g"));
        Assert.Throws<InvalidOperationException>(() => files.Delete("/f/open"));
    }

    [Fact]
    public void A_sync_that_fails_within_a_rename_also_fails_the_next_sync_of_the_writer()
    {
        var disk = new SimulatedFileLayer();
        var files = new ReopeningFileLayer(new WindowsRules(disk));
        using var file = files.Open("/a", FileOpening.Create);
        file.Write(0, "lost"u8);
        disk.Fault = call => call.Name == "sync" ? new StorageFailedException(StorageFailure.Io, call.Name, call.Path) : null;
        Assert.Throws<StorageFailedException>(() => files.Rename("/a", "/b"));
        disk.Fault = null;
        Assert.Throws<StorageFailedException>(file.Sync);
    }

    [Fact]
    public void Without_a_boot_id_a_log_that_does_not_sync_is_doubtful_after_a_crash() => WindowsRules.Run(() =>
    {
        var bench = new LogBench { Fsync = Storage.Log.FsyncMode.Os }.Open().Restart(1, powerLoss: true).Open();
        Assert.True(bench.Log.Recovery.MayHaveLostAcknowledged);
        Assert.Null(bench.Close());
    });
}
