using Cluster.Archive.Retention;
using Cluster.Archive.Tests.Support;
using Cluster.Archive.Upload;
using Xunit;

namespace Cluster.Archive.Tests.Retention;

public sealed class RetentionTests
{
    [Fact]
    public async Task Retention_deletes_old_objects_and_keeps_what_retained_snapshots_need()
    {
        using var shard = new ReplicatedShard(1, replicas: 1);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        for (var hour = 0; hour < 10; hour++)
        {
            shard.Write(150);
            await bench.CatchUpAsync(archiver, shard);
            await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), CancellationToken.None);
            await bench.AdvanceAsync(archiver, TimeSpan.FromHours(1));
            for (var tick = 0; tick < 360; tick++)
            {
                shard.Clock += TimeSpan.FromSeconds(10);
                shard.TellTime();
            }
        }

        shard.Write(20);
        await bench.CatchUpAsync(archiver, shard);
        var clearing = new RetentionRunner(bench.Store, UploadBench.Root, ArchiveBench.Retries with { Time = bench.Time });
        var policy = new RetentionPolicy { KeepFor = TimeSpan.FromHours(3.5), SnapshotsMin = 2 };
        var before = bench.Store.Objects.Count;
        var plan = await clearing.PlanAsync(policy, CancellationToken.None);
        Assert.Equal(before, bench.Store.Objects.Count);
        Assert.Equal(4, plan.Shards.Single().Snapshots);
        Assert.Contains(plan.Deletions, static value => value.Kind == ArchiveObjectKind.Segment);
        Assert.Equal(6, plan.Deletions.Count(static value => value.Kind == ArchiveObjectKind.Snapshot));

        await clearing.RunAsync(policy, CancellationToken.None);
        await bench.AssertRestoredAsync(shard);
        Assert.Empty((await clearing.PlanAsync(policy, CancellationToken.None)).Deletions);

        // A new leader finds its place in what is left.
        shard.FailOver();
        shard.Write(5);
        await bench.CatchUpAsync(await bench.StartAsync(1), shard);
        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    public async Task Retention_keeps_an_archive_with_one_snapshot_or_none_restorable()
    {
        using var shard = new ReplicatedShard(2, replicas: 1);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        shard.Write(150);
        await bench.CatchUpAsync(archiver, shard);
        var policy = new RetentionPolicy { KeepFor = TimeSpan.Zero, SnapshotsMin = 1 };
        var clearing = new RetentionRunner(bench.Store, UploadBench.Root, ArchiveBench.Retries with { Time = bench.Time });
        await bench.AdvanceAsync(archiver, TimeSpan.FromDays(400));
        Assert.DoesNotContain(
            (await clearing.PlanAsync(policy, CancellationToken.None)).Deletions, static value => value.Kind != ArchiveObjectKind.Tail);
        await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), CancellationToken.None);
        shard.Write(3);
        await bench.CatchUpAsync(archiver, shard);
        await clearing.RunAsync(policy, CancellationToken.None);
        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    public async Task The_archiver_forgets_the_side_objects_that_a_listing_no_longer_has()
    {
        using var shard = new ReplicatedShard(3, replicas: 1);
        await using var bench = new UploadBench();
        shard.Write(3);
        await bench.CatchUpAsync(await bench.StartAsync(0), shard);
        var sides = new SideReader(bench.Store, UploadBench.Root.Path, ArchiveBench.Retries);
        var names = await sides.ListAsync("tails/", default);
        string[] side = [names.First(static name => ArchiveNames.KindOf(name) == ArchiveNameKind.Side)];
        Assert.Single(await sides.ReadAsync(side, names, default));
        bench.Store.Place(UploadBench.Root.Path + side[0], null);
        Assert.Single(await sides.ReadAsync(side, names, default));
        await sides.ListAsync("tails/", default);
        Assert.Empty(await sides.ReadAsync(side, names, default));
    }

    [Fact]
    public async Task Orphaned_content_is_deleted_after_a_grace_period()
    {
        await using var bench = new UploadBench();
        var name = ArchiveNames.Tail(Guid.NewGuid(), 5, ArchiveEncoding.Plain);
        bench.Store.Place(UploadBench.Root.Path + name, [1]);
        var clearing = new RetentionRunner(bench.Store, UploadBench.Root, ArchiveBench.Retries with { Time = bench.Time });
        var policy = new RetentionPolicy { KeepFor = TimeSpan.Zero, SnapshotsMin = 1 };
        await clearing.RunAsync(policy, CancellationToken.None);
        Assert.Single(bench.Store.Objects);
        bench.Time.Advance(TimeSpan.FromDays(2));
        await clearing.RunAsync(policy, CancellationToken.None);
        Assert.Empty(bench.Store.Objects);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Content_with_an_unreadable_side_object_is_kept(bool snapshot)
    {
        await using var bench = new UploadBench();
        var upload = snapshot
            ? ArchiveNames.Snapshot(0, new Lsn(9), Guid.NewGuid())
            : ArchiveNames.Segment(0, new Term(1), Lsn.First, new Lsn(9), ArchiveEncoding.Lz4);
        var content = snapshot ? ArchiveNames.SnapshotPart(upload, 0, ArchiveEncoding.Lz4) : upload;
        bench.Store.Place(UploadBench.Root.Path + content, [1]);
        bench.Store.Place(UploadBench.Root.Path + upload + ArchiveNames.SideSuffix, [1, 2, 3]);
        await ClearDailyAsync(bench, 4);
        Assert.Equal(2, bench.Store.Objects.Count);
    }

    [Fact]
    public async Task Parts_of_a_snapshot_are_kept_while_its_upload_makes_progress()
    {
        await using var bench = new UploadBench();
        var upload = ArchiveNames.Snapshot(0, new Lsn(9), Guid.NewGuid());
        var part = 0;
        await ClearDailyAsync(
            bench, 4,
            () => bench.Store.Place(UploadBench.Root.Path + ArchiveNames.SnapshotPart(upload, part++, ArchiveEncoding.Plain), [1]));
        Assert.Equal(4, bench.Store.Objects.Count);
    }

    private static async Task ClearDailyAsync(UploadBench bench, int days, Action? before = null)
    {
        var clearing = new RetentionRunner(bench.Store, UploadBench.Root, ArchiveBench.Retries with { Time = bench.Time });
        for (var day = 0; day < days; day++)
        {
            before?.Invoke();
            await clearing.RunAsync(new RetentionPolicy { KeepFor = TimeSpan.Zero, SnapshotsMin = 1 }, CancellationToken.None);
            bench.Time.Advance(TimeSpan.FromDays(1.1));
        }
    }
}
