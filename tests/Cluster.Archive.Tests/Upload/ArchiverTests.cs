using Cluster.Archive.Tests.Support;
using Cluster.Archive.Upload;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Upload;

public sealed class ArchiverTests
{
    /// <summary>A failing run prints its seed.</summary>
    [Fact]
    public async Task The_archive_stays_complete_through_failovers_store_faults_merges_and_snapshots()
    {
        var lives = Loops.Of(12);
        for (var seed = 1; seed <= lives; seed++)
        {
            try
            {
                await LiveAsync(seed);
            }
            catch (Exception error) when (error is not OutOfMemoryException)
            {
                throw new Xunit.Sdk.XunitException($"life {seed}: {error}");
            }
        }
    }

    private static async Task LiveAsync(int seed)
    {
        var random = new Random(seed);
        using var shard = new ReplicatedShard(seed, replicas: 3);
        await using var bench = new UploadBench { Encrypt = seed % 2 == 0 };
        var archiver = await bench.StartAsync(shard.Leader);
        var faulty = new Random(seed);
        for (var step = 0; step < 150; step++)
        {
            archiver.Lead([shard.Source]);
            bench.Time.Advance(TimeSpan.FromSeconds(1));
            var faults = random.Next(3) == 0;
            bench.Store.Fault = (_, _) => faults && faulty.Next(4) == 0 ? (StoreFault)faulty.Next(1, 3) : StoreFault.None;
            try
            {
                await StepAsync(random, shard, archiver);
            }
            catch (ObjectStoreException)
            {
                // An injected store fault. The round is retried.
            }

            if (random.Next(12) != 0)
                continue;
            bench.Store.Fault = null;
            shard.FailOver();
            archiver = await bench.StartAsync(shard.Leader);
        }

        bench.Store.Fault = null;
        shard.Write(1);
        await bench.CatchUpAsync(archiver, shard);
        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    [Trait("Guarantee", "G45")]
    public async Task Uncommitted_records_are_not_archived()
    {
        using var shard = new ReplicatedShard(1);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        shard.Write(5);
        var committed = shard.Source.Committed;
        shard.Append(200);
        Assert.True(shard.Store.Log.SealedThrough > committed);
        archiver.Lead([shard.Source]);
        await archiver.TakeOverAsync(CancellationToken.None);
        await archiver.UploadSegmentsAsync(CancellationToken.None);
        await archiver.UploadTailsAsync(CancellationToken.None);
        Assert.Equal((committed, 0), (archiver.Describe()[0].Archived, archiver.Counters.Segments));
        shard.FailOver();
        await bench.CatchUpAsync(await bench.StartAsync(1), shard);
        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    public async Task A_store_outage_is_reported_as_lag_and_skips_no_records()
    {
        using var shard = new ReplicatedShard(2);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        await bench.CatchUpAsync(archiver, shard);
        foreach (var fault in new[] { StoreFault.Error, StoreFault.Full, StoreFault.Denied })
        {
            bench.Store.Fault = (_, _) => fault;
            shard.Write(100);
            bench.Time.Advance(TimeSpan.FromSeconds(20));
            await Assert.ThrowsAsync<ObjectStoreException>(() => archiver.UploadTailsAsync(CancellationToken.None));
            await Assert.ThrowsAsync<ObjectStoreException>(() => archiver.UploadSegmentsAsync(CancellationToken.None));
            var status = archiver.Describe()[0];
            Assert.True(
                status is { GapRecords: >= 100, GapBytes: > 0, HeldBytes: > 0 } && status.GapAge >= TimeSpan.FromSeconds(19), $"{status}");
            bench.Store.Fault = null;
            await bench.CatchUpAsync(archiver, shard);
        }

        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    public async Task Idle_time_does_not_count_as_archive_lag()
    {
        using var shard = new ReplicatedShard(8);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        await bench.CatchUpAsync(archiver, shard);
        shard.Write(1);
        var before = await UploadAsync();
        shard.TellTime();
        shard.Clock += TimeSpan.FromSeconds(9);
        bench.Time.Advance(TimeSpan.FromSeconds(9));
        shard.Write(1);
        var behind = await UploadAsync();
        Assert.True(
            behind.Age - before.Age < TimeSpan.FromSeconds(1) && behind.Lag - before.Lag < TimeSpan.FromSeconds(1),
            $"{before}, then {behind}");

        async Task<(TimeSpan Age, TimeSpan Lag)> UploadAsync()
        {
            var waits = archiver.Describe()[0].GapAge;
            await archiver.UploadTailsAsync(CancellationToken.None);
            return (waits, archiver.Counters.LastLag);
        }
    }

    [Fact]
    public async Task A_failed_segment_upload_is_reported_and_not_skipped()
    {
        using var shard = new ReplicatedShard(3);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        shard.Write(100);
        archiver.Lead([shard.Source]);
        await archiver.TakeOverAsync(CancellationToken.None);
        bench.Store.Fault = (operation, name) =>
        {
            // The first name already holds other content.
            if (operation == "put" && name.Contains("wal-0000000000000001", StringComparison.Ordinal)
                && !bench.Store.Objects.ContainsKey(name))
                bench.Store.Place(name, [1, 2, 3]);
            return StoreFault.None;
        };
        await archiver.UploadSegmentsAsync(CancellationToken.None);
        var status = archiver.Describe()[0];
        Assert.Equal(Lsn.None, status.Segments);
        Assert.Contains("already exists with different content", status.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_new_leader_whose_log_starts_after_the_archive_records_a_gap()
    {
        using var shard = new ReplicatedShard(4);
        await using var bench = new UploadBench();
        await bench.CatchUpAsync(await bench.StartAsync(0), shard);
        shard.Write(300);
        shard.FailOver();
        shard.Release(shard.Source.Committed - 20);
        Assert.True(shard.Source.First > new Lsn(100));

        var archiver = await bench.StartAsync(1);
        archiver.Lead([shard.Source]);
        await archiver.TakeOverAsync(CancellationToken.None);
        Assert.Equal(ShardArchiveState.NeedsSnapshot, archiver.Describe()[0].State);
        await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), CancellationToken.None);
        shard.Write(10);
        await bench.CatchUpAsync(archiver, shard);
        var verified = await bench.VerifyAsync();
        Assert.Contains(verified.Findings, static finding => finding.Kind == ArchiveFindingKind.RecordedGap);
        Assert.DoesNotContain(verified.Findings, static finding =>
            finding.Kind is ArchiveFindingKind.Hole or ArchiveFindingKind.NoStart);
        Assert.Equal(shard.Source.Committed, verified.Shards.Single(static chains => chains.Shard == 0).Newest!.End);
    }

    [Fact]
    public async Task Records_released_before_archiving_are_recorded_as_a_gap()
    {
        using var shard = new ReplicatedShard(4);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        await bench.CatchUpAsync(archiver, shard);
        var head = archiver.Describe()[0].Archived;
        shard.Write(300);
        shard.Release(shard.Source.Committed - 20);
        Assert.True(shard.Source.First > head.Next);

        await archiver.UploadSegmentsAsync(CancellationToken.None);
        await archiver.UploadTailsAsync(CancellationToken.None);
        Assert.Equal((ShardArchiveState.NeedsSnapshot, 0L), (archiver.Describe()[0].State, archiver.Counters.Segments));
        await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), CancellationToken.None);
        shard.Write(10);
        await bench.CatchUpAsync(archiver, shard);
        var verified = await bench.VerifyAsync();
        Assert.Contains(verified.Findings, static finding => finding.Kind == ArchiveFindingKind.RecordedGap);
        Assert.DoesNotContain(verified.Findings, static finding =>
            finding.Kind is ArchiveFindingKind.Hole or ArchiveFindingKind.NoStart);
    }

    [Theory]
    [InlineData("/tails/", true)]
    [InlineData("/wal-", false)]
    public async Task The_archiver_detects_lost_objects_even_if_the_lease_is_lost_too(string lost, bool isRepaired)
    {
        using var shard = new ReplicatedShard(12);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        shard.Write(200);
        await bench.CatchUpAsync(archiver, shard);
        shard.Write(5);
        await bench.CatchUpAsync(archiver, shard);
        var archived = archiver.Describe()[0].Archived;
        await archiver.CheckArchivedAsync(CancellationToken.None);
        Assert.Empty(archiver.TakeLosses());

        // The side objects remain. Missing content alone must count as a loss.
        foreach (var name in bench.Store.Objects.Keys.Where(name =>
            name.Contains(".lease", StringComparison.Ordinal)
                || (name.Contains(lost, StringComparison.Ordinal) && !name.EndsWith(ArchiveNames.SideSuffix, StringComparison.Ordinal))))
            bench.Store.Place(name, null);
        await archiver.CheckArchivedAsync(CancellationToken.None);
        var loss = Assert.Single(archiver.TakeLosses());
        Assert.Equal((0, archived, isRepaired), (loss.Shard, loss.Last, loss.IsRepaired));
        Assert.Equal(isRepaired ? ShardArchiveState.Archiving : ShardArchiveState.NeedsSnapshot, archiver.Describe()[0].State);
        if (!isRepaired)
            await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), CancellationToken.None);
        await bench.CatchUpAsync(archiver, shard);
        await archiver.CheckArchivedAsync(CancellationToken.None);
        Assert.Empty(archiver.TakeLosses());
        var newest = (await bench.VerifyAsync()).Shards.Single(static chains => chains.Shard == 0).Newest!;
        Assert.Equal(shard.Source.Committed, newest.End);
    }

    [Fact]
    public async Task A_second_process_of_a_node_archives_only_after_the_lease_is_released()
    {
        using var shard = new ReplicatedShard(5);
        await using var bench = new UploadBench();
        var first = await bench.StartAsync(0);
        await bench.CatchUpAsync(first, shard);
        var second = await bench.StartAsync(0);
        Assert.True(second.IsExcluded && !first.IsExcluded);
        shard.Write(3);
        second.Lead([shard.Source]);
        await second.TakeOverAsync(CancellationToken.None);
        Assert.Equal(
            ObjectStoreProblem.Denied,
            (await Assert.ThrowsAsync<ObjectStoreException>(() => second.UploadTailsAsync(CancellationToken.None))).Problem);
        await first.ReleaseAsync(CancellationToken.None);
        await bench.CatchUpAsync(second, shard);
        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    public async Task A_restarted_node_regains_its_lease_immediately_but_a_copy_does_not()
    {
        using var shard = new ReplicatedShard(8);
        await using var bench = new UploadBench();
        var first = await bench.StartAsync(0, "life");
        await bench.CatchUpAsync(first, shard);

        // Only one process can lock a folder, so the first has exited. Another folder with the same files is a copy.
        var next = await bench.StartAsync(0, "life");
        Assert.True(next.MayUpload);
        var copy = await bench.StartCopyAsync(0, "life", "copy");
        Assert.True(copy.IsExcluded && !copy.MayUpload);
    }

    [Fact]
    public async Task A_snapshot_of_an_idle_shard_leaves_no_hole_before_it()
    {
        using var shard = new ReplicatedShard(9);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        await bench.CatchUpAsync(archiver, shard);
        shard.Store.AppendTime(shard.Source.Term, 0);
        shard.Write(0);
        await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), CancellationToken.None);
        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    public async Task A_snapshot_registered_during_a_tail_upload_is_linked_to_the_chain()
    {
        using var shard = new ReplicatedShard(11);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        await bench.CatchUpAsync(archiver, shard);

        // Record 11 is not a regular mark of the range 1 to 30.
        shard.Write(10);
        var begun = shard.Store.BeginSnapshot();
        shard.Write(19);
        Task? snapshot = null;
        bench.Store.Fault = (operation, name) =>
        {
            // The tail in flight spans the snapshot's end, which was unknown when its side object was built.
            if (operation == "put" && name.Contains("/tails/", StringComparison.Ordinal))
                snapshot ??= archiver.UploadSnapshotAsync(0, begun, CancellationToken.None);
            return StoreFault.None;
        };
        await archiver.UploadTailsAsync(CancellationToken.None);
        await snapshot!;
        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    public async Task A_snapshot_upload_that_has_run_for_hours_survives_a_store_failure()
    {
        using var shard = new ReplicatedShard(10);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        await bench.CatchUpAsync(archiver, shard);
        var (isDown, isBack) = (false, false);
        bench.Store.Fault = (operation, name) =>
        {
            if (operation != "put" || !name.Contains("/snapshots/", StringComparison.Ordinal) || Volatile.Read(ref isBack))
                return StoreFault.None;
            if (!isDown)
                bench.Time.Advance(TimeSpan.FromHours(3));
            isDown = true;
            return StoreFault.Error;
        };
        var upload = archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), CancellationToken.None);

        // Wait until the immediate retries have failed too.
        Assert.True(SpinWait.SpinUntil(() => archiver.Counters.Failures > 0 || upload.IsCompleted, TimeSpan.FromSeconds(60)));
        Volatile.Write(ref isBack, true);
        await archiver.RenewLeaseAsync(CancellationToken.None);
        await upload;
        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    public void The_metadata_of_a_tail_matches_a_scan_of_its_records()
    {
        using var shard = new ReplicatedShard(6);
        shard.Write(90);
        shard.FailOver();
        shard.Write(90);
        for (var first = 0; first < 100; first += 7)
        {
            var from = shard.Source.PointAt(new Lsn(first))!.Value;
            var through = new Lsn(first + 1 + (first * 5 % 60));
            using var target = new MemoryStream();
            var said = shard.Source.CopyTo(
                target, 0, from, through, long.MaxValue, new FileStamp(ReplicatedShard.Cluster, 5, 6),
                new HashSet<Lsn> { new(first + 3) }, out var end);
            Assert.Equal(shard.Source.PointAt(through), end);
            target.Position = 0;
            var found = RangeScan.Read(target, target.Length, through, ReplicatedShard.Cluster, 0, "made here", [new Lsn(first + 3)]);
            Assert.True(RangeScan.IsSame(found, said));
            Assert.Equal(found.Bytes, said.Bytes);
        }
    }

    private static async Task StepAsync(Random random, ReplicatedShard shard, NodeArchiver archiver)
    {
        switch (random.Next(10))
        {
            case < 4:
                shard.Write(random.Next(1, 40));
                break;
            case 4:
                shard.Append(random.Next(1, 30));
                break;
            case 5:
                await archiver.UploadSegmentsAsync(CancellationToken.None);
                break;
            case 6:
                await archiver.MergeTailsAsync(CancellationToken.None);
                break;
            case 7 when random.Next(3) == 0 && !archiver.IsExcluded:
                var begun = shard.Store.BeginSnapshot();
                if (random.Next(2) == 0)
                    shard.Write(random.Next(1, 40));
                if (random.Next(2) == 0)
                    await archiver.UploadTailsAsync(CancellationToken.None);
                await archiver.UploadSnapshotAsync(0, begun, CancellationToken.None);
                break;
            default:
                await archiver.RenewLeaseAsync(CancellationToken.None);
                await archiver.TakeOverAsync(CancellationToken.None);
                await archiver.UploadTailsAsync(CancellationToken.None);
                break;
        }
    }
}
