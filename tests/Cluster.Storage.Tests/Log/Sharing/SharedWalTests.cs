using Cluster.Storage.Integrity.Checks;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Log.Segments;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.Repair;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Log;

public sealed class SharedWalTests
{
    [Fact]
    public void A_round_of_32_logs_takes_one_sync()
    {
        var bench = new SharedBench(32, fileBytes: 1 << 20).Open().Write(rounds: 1);
        var before = bench.Files.SyncCount;

        bench.Write(rounds: 10);

        Assert.Equal(10, bench.Files.SyncCount - before);
        Assert.All(bench.Shards, static shard => Assert.Equal(11, shard.Acknowledged.Count));
    }

    [Theory]
    [InlineData(1, 40)]
    [InlineData(3, 200_000)]
    public void A_lone_log_and_a_large_write_use_no_shared_file(int shards, int length)
    {
        var bench = new SharedBench(shards).Open();

        bench.Write(rounds: 3, length);

        Assert.Empty(bench.WalFiles);
        Assert.All(bench.Shards, static shard => Assert.Equal(new Lsn(3), shard.Log!.SyncedLsn));
    }

    [Fact]
    public void Idle_logs_sync_their_own_files_and_then_touch_nothing()
    {
        var bench = new SharedBench(8).Open().Write(rounds: 5);
        Assert.All(bench.Shards, static shard => Assert.Equal(new Lsn(1), shard.Log!.SyncedLsn));

        bench.Wait(TimeSpan.FromSeconds(3));
        var before = bench.Files.OperationCount;
        bench.Wait(TimeSpan.FromSeconds(30));

        Assert.Equal(before, bench.Files.OperationCount);
        for (var shard = 0; shard < 8; shard++)
            Assert.Equal(new Lsn(5), ShardStateFile.Peek(bench.Files, SharedBench.FolderOf(shard)).Synced);
    }

    [Fact]
    public void Lasting_writes_use_a_few_files_again_and_a_clean_stop_leaves_none()
    {
        var bench = new SharedBench(8).Open().Write(rounds: 500);
        Assert.InRange(bench.WalFiles.Length, 2, bench.Wal.FilesMax + 1);

        Array.ForEach(bench.Shards, static shard => shard.Log!.Close(Assert.Null));
        bench.Machine.Scheduler.RunAll();
        bench.Wal.Dispose();

        Assert.Empty(bench.WalFiles);
        AssertWhole(bench.Restart(1, powerLoss: true).Open());
    }

    [Fact, Trait("Guarantee", "G1")]
    public void Acknowledged_records_survive_random_crashes_failed_syncs_and_truncations()
    {
        var steps = new HashSet<string>();
        var lives = Loops.Of(150);
        for (var seed = 1; seed <= lives; seed++)
        {
            var random = new Random(seed);
            var bench = new SharedBench(3, fileBytes: 1024);
            bench.Machine.SegmentBytes = 4096 << random.Next(3);
            for (var life = 0; life < 8; life++)
            {
                Live(bench, random);
                steps.UnionWith(bench.Machine.CrashPoints.Seen.Where(static step => step.StartsWith("shared.", StringComparison.Ordinal)));
                bench = bench.Restart((seed * 8) + life, powerLoss: random.Next(3) > 0);
            }

            AssertWhole(bench.Open());
        }

        Assert.Equal(12, steps.Count);
    }

    [Fact, Trait("Guarantee", "G7")]
    public void A_failed_shared_sync_poisons_the_logs_of_its_round_and_acknowledges_nothing()
    {
        var bench = new SharedBench(3).Open().Write(rounds: 3);
        Fail(bench, "sync", ".wal");
        bench.Shards[0].Append(40);
        bench.Shards[1].Append(40);
        bench.Machine.Scheduler.RunAll();

        Assert.Equal([true, true, false], bench.Shards.Select(static shard => shard.Failure is not null));
        Assert.All(bench.Shards, static shard => Assert.Equal(3, shard.Acknowledged.Count));
        AssertWhole(bench.Open().Write(rounds: 3).Restart(1, powerLoss: true).Open());
    }

    [Fact]
    public void Logs_sync_themselves_while_the_shared_file_cannot_be_written()
    {
        var bench = new SharedBench(3).Open().Write(rounds: 3);
        Fail(bench, "write", ".wal", StorageFailure.NoSpace);

        bench.Write(rounds: 2);
        Assert.All(bench.Shards, static shard => Assert.Equal(new Lsn(5), shard.Log!.SyncedLsn));

        bench.Wait(TimeSpan.FromSeconds(11));
        bench.Write(rounds: 1);
        Assert.All(bench.Shards, static shard => Assert.Equal((new Lsn(5), new Lsn(6)), (shard.Log!.SyncedLsn, shard.Log.FlushedLsn)));
    }

    [Fact, Trait("Guarantee", "G1")]
    public void The_entries_of_a_log_that_failed_to_sync_its_segment_are_kept_until_it_opens()
    {
        var bench = new SharedBench(3).Open().Write(rounds: 5);
        Fail(bench, "sync", "shard-0/wal-");
        bench.Wait(TimeSpan.FromSeconds(2));
        Assert.NotNull(bench.Shards[0].Failure);

        bench = bench.Write(rounds: 300).Restart(1, powerLoss: true);
        bench.Shards[1].Open();
        bench.Shards[2].Open();
        bench = bench.Write(rounds: 300).Restart(2, powerLoss: true).Open();

        AssertWhole(bench);
        Assert.Equal(new Lsn(5), bench.Shards[0].Log!.LastLsn);
        Assert.Empty(bench.WalFiles);
    }

    /// <summary>Only the newest round cannot be told from a torn one (docs/operations/repair.md).</summary>
    [Fact, Trait("Guarantee", "G6")]
    public void No_flipped_byte_before_the_last_round_loses_a_record_unnoticed()
    {
        var image = AfterPowerLoss(new SharedBench(2, fileBytes: 1024).Open().Write(rounds: 5));
        var last = LogBench.Payload(5, 1, 40);
        var (noticed, harmless) = (0, 0);
        foreach (var path in image.WalFiles)
        {
            var bytes = image.Files.ReadAll(path);
            var lastRound = bytes.AsSpan().IndexOf(last) is > 0 and var at ? bytes.AsSpan(0, at).LastIndexOf("CLR1"u8) : bytes.Length;
            for (var offset = 0; offset < lastRound; offset++)
            {
                var bench = Copy(image);
                bench.Files.FlipBit(path, (offset * 8L) + (offset % 8));
                foreach (var shard in bench.Shards)
                {
                    var isNoticed = Record.Exception(shard.Open) is WalCorruptException || shard.Log!.Recovery.MayHaveLostAcknowledged;
                    Assert.True(isNoticed || shard.HasAllAcknowledged, $"byte {offset} of {path}");
                    (noticed, harmless) = isNoticed ? (noticed + 1, harmless) : (noticed, harmless + 1);
                    shard.Log?.Close(static _ => { });
                }

                bench.Machine.Scheduler.RunAll();
            }
        }

        Assert.True(noticed > 1000 && harmless > 0, $"{noticed} noticed, {harmless} harmless");
    }

    [Fact, Trait("Guarantee", "G6")]
    public void A_torn_last_round_is_left_out_with_one_warning()
    {
        var bench = AfterPowerLoss(new SharedBench(2).Open().Write(rounds: 3));
        var path = Assert.Single(bench.WalFiles);
        bench.Files.Zero(path, bench.Files.ReadAll(path).AsSpan().IndexOf(LogBench.Payload(3, 1, 40)), 40);

        bench.Open();

        Assert.Equal([(path, false)], bench.Machine.Events.IncompleteShared);
        Assert.All(bench.Shards, static shard => Assert.True(shard.Log is { LastLsn.Value: 2, Recovery.MayHaveLostAcknowledged: false }));
    }

    [Fact]
    public void A_replay_leaves_batches_that_a_repair_has_laid_out_differently()
    {
        var bench = new SharedBench(2).Open().Write(rounds: 1);
        // Records 2 and 3 are one batch, which the log syncs alone. Record 4 is an entry.
        bench.Shards[0].Append(40);
        bench.Shards[0].Append(40);
        bench.Machine.Scheduler.RunAll();
        bench = bench.Write(rounds: 1).Restart(1, powerLoss: false);
        var path = $"{SharedBench.FolderOf(0)}/{new SegmentName(Lsn.First, Lsn.None)}";
        using (var file = bench.Files.Open(path, FileOpening.Write))
        {
            var extent = FileSurvey.OfSegment(file, FileSurvey.HeaderOf(file)!.Value, new Lsn(4), true, null).All.Last();
            var image = new ExtentImage(extent, 0, bench.Files.ReadAll(path).AsMemory((int)extent.Start, extent.Length));
            var records = BatchRebuild.Records(image).Select(static found => found.Record.Bytes).ToArray();
            List<int> starts = [.. extent.BatchStarts![..^1], extent.BatchStarts[^1] - records[^2].Length];
            file.Write(extent.Start, BatchRebuild.Assemble(image, FileSurvey.HeaderOf(file)!.Value.SegmentId, records, starts));
        }

        AssertWhole(bench.Open());
    }

    [Theory, InlineData(0), InlineData(1)]
    public void One_valid_copy_of_the_state_is_enough_to_find_the_entries(int damagedCopy)
    {
        var bench = AfterPowerLoss(new SharedBench(2).Open().Write(rounds: 3));
        bench.Files.FlipBit($"{SharedBench.FolderOf(0)}/{ShardStateFile.FileName}", ((damagedCopy * 4096) + 20) * 8);

        AssertWhole(bench.Open());
    }

    [Fact]
    public void A_dump_tells_an_intact_shared_file_from_a_damaged_one()
    {
        var bench = new SharedBench(2).Open().Write(rounds: 3);
        var (path, text) = (Assert.Single(bench.WalFiles), new StringWriter());

        Assert.True(StorageDump.Write(bench.Files, path, text, records: false));
        Assert.EndsWith("end: 6 entries of the shared WAL", text.ToString().TrimEnd());
        bench.Files.FlipBit(path, 100 * 8);
        Assert.False(StorageDump.Write(bench.Files, path, text, records: false));
        Assert.EndsWith("4 entries are intact", text.ToString().TrimEnd());
    }

    [Theory, InlineData(true, false), InlineData(true, true), InlineData(false, false)]
    public void A_missing_or_emptied_shared_wal_puts_a_log_in_doubt_only_after_a_power_loss(bool powerLoss, bool keepsFolder)
    {
        var bench = new SharedBench(2).Open().Write(rounds: 3);
        bench.Files.DeleteFolder(SharedBench.WalFolder);
        if (keepsFolder)
            bench.Files.CreateFolder(SharedBench.WalFolder);
        bench.Files.SyncFolder(LogBench.Root);

        bench = bench.Restart(1, powerLoss).Open();

        Assert.All(bench.Shards, shard => Assert.Equal(powerLoss, shard.Log!.Recovery.MayHaveLostAcknowledged));
    }

    [Fact, Trait("Guarantee", "G6")]
    public void The_loss_of_any_one_shared_file_is_noticed_by_a_verification_and_by_every_opening()
    {
        var image = AfterPowerLoss(new SharedBench(2, fileBytes: 1024).Open().Write(rounds: 8));
        Assert.True(image.WalFiles.Length > 1);
        foreach (var path in image.WalFiles.Append($"{SharedBench.WalFolder}/{SharedMarker.FileName}"))
        {
            var damaged = Copy(image);
            damaged.Files.Delete(path);
            var bench = Copy(damaged);

            var found = LogVerifier.VerifyPluginLog(bench.Files, SharedBench.FolderOf(0), null, default);
            Assert.Equal($"{path} is missing", found.SharedWalDamage);
            Assert.All(bench.Shards, static shard =>
                Assert.True(Record.Exception(shard.Open) is WalCorruptException || shard.Log!.Recovery.MayHaveLostAcknowledged));
        }
    }

    [Fact]
    public void A_marker_of_version_1_names_its_files_and_a_flipped_bit_in_it_is_damage()
    {
        var (files, path) = (new LogBench(1).Files, $"{SharedBench.WalFolder}/{SharedMarker.FileName}");
        files.CreateFolder(SharedBench.WalFolder);
        using (var file = files.Open(path, FileOpening.Create))
            file.Write(0, File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "fixtures", "shared-marker-v1", SharedMarker.FileName)));

        var found = new SharedMarker(files, SharedBench.WalFolder).Found;
        Assert.Equal(["574fcfeb0b0a3e58.wal", "7992559d4796893b.wal"], found.Select(Path.GetFileName));
        files.FlipBit(path, 30 * 8);
        Assert.Equal($"{path} is damaged", new SharedMarker(files, SharedBench.WalFolder).Damage);
    }

    [Fact]
    public void Tools_see_the_records_that_only_the_shared_wal_has()
    {
        var bench = AfterPowerLoss(new SharedBench(2).Open().Write(rounds: 5));
        var before = bench.Files.OperationCount;

        var found = LogVerifier.VerifyPluginLog(bench.Files, SharedBench.FolderOf(0), null, default);
        Assert.Equal((new Lsn(5), null, before), (found.Last, found.Damage, bench.Files.OperationCount));

        Assert.Equal(new Lsn(5), bench.Machine.Open().Log.LastLsn);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_verification_reports_a_shared_wal_that_is_damaged_or_missing(bool isMissing)
    {
        var bench = AfterPowerLoss(new SharedBench(2).Open().Write(rounds: 5));
        Assert.Null(Verify().SharedWalDamage);

        if (isMissing)
            bench.Files.DeleteFolder(SharedBench.WalFolder);
        else
            bench.Files.FlipBit(bench.WalFiles[0], 100 * 8);

        Assert.StartsWith(SharedBench.WalFolder, Verify().SharedWalDamage);

        LogVerification Verify() => LogVerifier.VerifyPluginLog(bench.Files, SharedBench.FolderOf(0), null, default);
    }

    [Fact]
    public void A_shared_wal_of_version_1_is_replayed()
    {
        var machine = new LogBench(1);
        var golden = Path.Combine(AppContext.BaseDirectory, "fixtures", "shared-wal-v1");
        foreach (var folder in Directory.GetDirectories(golden))
        {
            machine.Files.CreateFolder($"{LogBench.Root}/{Path.GetFileName(folder)}");
            foreach (var path in Directory.GetFiles(folder))
            {
                using var file = machine.Files.Open(
                    $"{LogBench.Root}/{Path.GetFileName(folder)}/{Path.GetFileName(path)}", FileOpening.Create);
                file.Write(0, File.ReadAllBytes(path));
            }
        }

        machine.BootId = Guid.NewGuid();
        machine.Open();

        Assert.False(machine.Log.Recovery.MayHaveLostAcknowledged);
        Assert.Equal(Enumerable.Range(1, 5).Select(lsn => LogBench.Payload(lsn, 1, 40)), machine.Replayed.Select(record => record.Payload));
    }

    private static void AssertWhole(SharedBench bench) => Assert.All(bench.Shards, static shard =>
        Assert.True(shard.HasAllAcknowledged && !shard.Log!.Recovery.MayHaveLostAcknowledged));

    /// <summary>The segments keep nothing but their first batch, which was synced there.</summary>
    private static SharedBench AfterPowerLoss(SharedBench bench)
    {
        bench = bench.Restart(1, powerLoss: true);
        for (var shard = 0; shard < bench.Shards.Length; shard++)
        {
            var path = $"{SharedBench.FolderOf(shard)}/{new SegmentName(Lsn.First, Lsn.None)}";
            Assert.True(BatchHeader.TryRead(bench.Files.ReadAll(path).AsSpan(SegmentHeader.Bytes), out var first));
            using var file = bench.Files.Open(path, FileOpening.Write);
            file.Truncate(SegmentHeader.Bytes + first.Length);
            file.Sync();
        }

        return bench;
    }

    private static SharedBench Copy(SharedBench image)
    {
        var copy = new SharedBench(image.Shards.Length, new LogBench(2, image.Files.Fork()) { BootId = image.Machine.BootId });
        foreach (var (from, to) in image.Shards.Zip(copy.Shards))
            to.Acknowledged.AddRange(from.Acknowledged);
        return copy;
    }

    private static void Fail(SharedBench bench, string name, string path, StorageFailure failure = StorageFailure.Io) =>
        bench.Files.Fault = operation =>
        {
            if (operation.Name != name || !operation.Path.Contains(path, StringComparison.Ordinal))
                return null;
            bench.Files.Fault = null;
            return new StorageFailedException(failure, name, operation.Path);
        };

    /// <summary>Opens the logs and uses them until the machine stops at a random file operation, which may be within an opening.</summary>
    private static void Live(SharedBench bench, Random random)
    {
        bench.Files.CrashAfter = random.Next(random.Next(4) == 0 ? 40 : 600);
        try
        {
            AssertWhole(bench.Open());
            while (!bench.Files.IsHalted)
                Step(bench, bench.Shards[random.Next(bench.Shards.Length)], random);
        }
        catch (Exception error) when (bench.Files.IsHalted && error is SimulatedCrashException or StorageFailedException)
        {
            // The life has ended.
        }
    }

    private static void Step(SharedBench bench, SharedBench.Shard shard, Random random)
    {
        var choice = random.Next(100);
        if (shard.Failure is not null && choice < 10)
        {
            bench.Files.Fault = null;
            shard.Open();
            Assert.True(shard.HasAllAcknowledged);
        }
        else if (choice < 40 && bench.Machine.Scheduler.HasWork)
            bench.Machine.Scheduler.RunOne(random);
        else if (choice < 55)
            bench.Machine.Scheduler.RunRound();
        else if (choice < 57)
            bench.Wait(TimeSpan.FromMilliseconds(random.Next(3000)));
        else if (choice < 58 && random.Next(3) == 0)
            Fail(bench, random.Next(3) == 0 ? "write" : "sync", random.Next(2) == 0 ? ".wal" : "shard-");
        else if (choice < 59 && shard.Failure is null)
            shard.Truncate(random.Next(1, 6));
        else if (shard.Failure is null)
            shard.Append(random.Next(1, 300));
    }
}
