using Cluster.Archive.Retention;
using Cluster.Archive.Tests.Support;
using Cluster.Archive.Upload;
using Xunit;

namespace Cluster.Archive.Tests.Upload;

/// <summary>A shard has lost records that the archive has, and writes others under their LSNs.</summary>
public sealed class BranchTests
{
    [Theory]
    [InlineData(20, false)]
    [InlineData(400, false)]
    [InlineData(280, true)]
    [InlineData(800, true)]
    public async Task Another_history_gets_a_branch_and_the_old_one_stays_until_retention(int records, bool isReleased)
    {
        using ReplicatedShard before = new(1), after = new(2);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        before.Write(150);
        await bench.CatchUpAsync(archiver, before);
        await archiver.UploadSnapshotAsync(0, before.Store.BeginSnapshot(), default);
        before.Write(200);
        await bench.CatchUpAsync(archiver, before);

        after.FailOver();
        after.Write(records);
        if (isReleased)
            after.Release(after.Store.CommitLsn);
        archiver.Lead([after.Source]);
        await archiver.TakeOverAsync(default);
        after.Write(1);
        await archiver.TakeOverAsync(default);
        await archiver.UploadSnapshotAsync(0, after.Store.BeginSnapshot(), default);
        await bench.CatchUpAsync(archiver, after);
        await archiver.CheckArchivedAsync(default);
        Assert.True(Assert.Single(archiver.TakeLosses()).IsAbandoned);
        after.FailOver();
        after.Write(5);
        await bench.CatchUpAsync(await bench.StartAsync(1), after);

        var retention = new RetentionRunner(bench.Store, UploadBench.Root, ArchiveBench.Retries with { Time = bench.Time });
        foreach (var (days, kept) in new (int, long?)[] { (1, before.Committed.Count), (0, null) })
        {
            await retention.RunAsync(new RetentionPolicy { KeepFor = TimeSpan.FromDays(days), SnapshotsMin = 1 }, default);
            await bench.AssertRestoredAsync(after);
            var chains = (await bench.VerifyAsync()).Shards.Single();
            Assert.Equal((1, kept), (chains.Branch, chains.Abandoned?.Newest!.End.Value));
        }
    }

    [Fact]
    public async Task The_same_history_gets_a_gap_and_no_branch_if_the_archived_end_is_released()
    {
        using var shard = new ReplicatedShard(1);
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        shard.Write(50);
        shard.FailOver();
        await bench.CatchUpAsync(archiver, shard);
        var archived = shard.Store.CommitLsn;
        shard.FailOver();
        shard.Write(500);
        shard.Release(shard.Store.CommitLsn);
        Assert.Null(shard.Source.PointAt(archived));

        archiver.Lead([shard.Source]);
        await archiver.TakeOverAsync(default);

        Assert.Equal((ShardArchiveState.NeedsSnapshot, 0), (archiver.Describe().Single().State, shard.Source.Branch));
    }

    [Theory, InlineData(0), InlineData(365)]
    public async Task Timestamps_from_the_future_do_not_select_the_abandoned_branch(int daysAhead)
    {
        using ReplicatedShard before = new(1), after = new(2) { Clock = TimeSpan.FromHours(1) };
        await using var bench = new UploadBench();
        var archiver = await bench.StartAsync(0);
        before.Write(5);
        await bench.CatchUpAsync(archiver, before);
        before.Clock = TimeSpan.FromDays(daysAhead);
        before.Write(5);
        await bench.CatchUpAsync(archiver, before);
        after.Write(20);
        await bench.AdvanceAsync(archiver, after.Clock);
        await bench.CatchUpAsync(archiver, after);
        await archiver.UploadSnapshotAsync(0, after.Store.BeginSnapshot(), default);
        after.Clock *= 2;
        after.Write(5);
        await bench.AdvanceAsync(archiver, TimeSpan.FromHours(1));
        await bench.CatchUpAsync(archiver, after);
        var chains = (await bench.VerifyAsync()).Shards.Single();
        var target = RestoreTarget.AtTime(chains.Newest!.EndTime);

        var plan = RestorePlanner.Plan([chains], target);

        if (daysAhead == 0)
            Assert.Equal(1, BranchOf(plan));
        else
            Assert.Contains("--if-uncertain later", Assert.Single(plan.Problems).ToString(), StringComparison.Ordinal);
        Assert.Equal(1, BranchOf(RestorePlanner.Plan([chains], target with { IfUncertain = IfUncertain.Later })));
        var lost = RestoreTarget.AtTime(chains.Abandoned!.Times.CompleteThrough(chains.Abandoned.Newest!.End));
        Assert.Equal(0, BranchOf(RestorePlanner.Plan([chains], lost with { IfUncertain = IfUncertain.Earlier })));

        static int BranchOf(RestorePlan plan)
        {
            Assert.Empty(plan.Problems);
            return Assert.Single(plan.Shards).Start.Branch;
        }
    }

    [Fact]
    public async Task A_folder_that_was_set_back_archives_its_segments_although_it_repeats_a_term()
    {
        using ReplicatedShard before = new(1), after = new(1) { Clock = TimeSpan.FromSeconds(1) };
        await using var bench = new UploadBench();
        before.Write(150);
        await bench.CatchUpAsync(await bench.StartAsync(0), before);

        after.Write(200);
        var archiver = await bench.StartAsync(1);
        await bench.CatchUpAsync(archiver, after);

        Assert.Null(archiver.Describe().Single().Problem);
        Assert.NotEqual(0, archiver.Counters.Segments);
        await bench.AssertRestoredAsync(after);
    }

    [Fact]
    public async Task A_deposed_leader_that_finds_the_archive_ahead_starts_no_branch()
    {
        using ReplicatedShard deposed = new(1), current = new(1);
        await using var bench = new UploadBench();
        current.FailOver();
        current.Write(20);
        await bench.CatchUpAsync(await bench.StartAsync(1), current);

        var archiver = await bench.StartAsync(0);
        archiver.Lead([deposed.Source]);
        await archiver.TakeOverAsync(default);
        deposed.Append(50);
        await archiver.TakeOverAsync(default);

        Assert.Equal(ShardArchiveState.Looking, archiver.Describe().Single().State);
    }
}
