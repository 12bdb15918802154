using Cluster.Archive.Retention;
using Cluster.Archive.Tests.Support;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Restore;

public sealed class RetainedHistoryTests
{
    private const long Month = 30 * 86_400;

    private static readonly RetentionPolicy Policy = new() { KeepFor = TimeSpan.FromSeconds(250), SnapshotsMin = 1 };

    [Theory]
    [InlineData(0, false)]
    [InlineData(Month, false)]
    [InlineData(Month, true)]
    [InlineData(-Month, false)]
    public async Task History_ages_by_the_time_that_has_passed_and_not_by_a_wrong_clock(long error, bool raisesStamps)
    {
        var store = new MemoryObjectStore();
        using var archive = new RealArchive(store, ArchiveEncoding.Plain, -1, 0) { RaisesStamps = raisesStamps };
        Live(archive, periods: 1);
        archive.SetClockError(error);
        Live(archive, periods: 1);
        archive.Finish();
        Assert.Empty((await ClearAsync(store, archive.Place)).Deletions);
        Live(archive, periods: 3);
        Assert.All((await ClearAsync(store, archive.Place)).Shards, static shard => Assert.Equal(3, shard.Snapshots));
    }

    [Fact]
    public async Task Retention_keeps_objects_that_are_recent_by_the_clock_of_the_store()
    {
        var store = new MemoryObjectStore { Clock = new ManualTimeProvider() };
        using var archive = new RealArchive(store, ArchiveEncoding.Plain, -1, 0);
        Live(archive, periods: 5);
        Assert.Empty((await ClearAsync(store, archive.Place)).Deletions);
    }

    [Fact]
    public async Task Retention_interrupted_at_any_deletion_leaves_a_sound_archive_and_can_be_finished()
    {
        var whole = new MemoryObjectStore();
        using var archive = new RealArchive(whole, ArchiveEncoding.Plain, -1, 0);
        Live(archive, periods: 6);
        archive.Finish();
        var finished = whole.Copy();
        Assert.NotEmpty((await ClearAsync(finished, archive.Place)).Deletions);
        for (var at = 0; at < whole.Objects.Count - finished.Objects.Count; at++)
        {
            var (store, left) = (whole.Copy(), at);
            store.Fault = (operation, _) => operation == "delete" && left-- == 0 ? StoreFault.Denied : StoreFault.None;
            await Assert.ThrowsAsync<ObjectStoreException>(() => ClearAsync(store, archive.Place));
            var verified = await ArchiveVerifier.VerifyAsync(store, archive.Place, new() { Decode = false });
            Assert.DoesNotContain(verified.Findings, static finding => !finding.IsNotice);
            Assert.True(RestorePlanner.Plan(verified.Shards, RestoreTarget.AtTime(archive.Now - 250_000_000)).IsPossible);
            await ClearAsync(store, archive.Place);
            Assert.Equal(finished.Objects.Keys.Where(IsSide), store.Objects.Keys.Where(IsSide));
        }

        static bool IsSide(string name) => ArchiveNames.KindOf(name) == ArchiveNameKind.Side;
    }

    [Fact]
    public async Task An_older_generation_serves_its_moments_until_the_newer_one_fulfils_the_policy()
    {
        var store = new MemoryObjectStore();
        using var older = new RealArchive(store, ArchiveEncoding.Plain, -1, 0);
        using var newer = new RealArchive(store, ArchiveEncoding.Plain, -1, 0) { Place = new("", RealArchive.Cluster, 1) };
        store.Clock = older.TrueClock;
        Live(older, periods: 1);
        older.Finish();
        store.Clock = newer.TrueClock;
        newer.Pass(Month);
        Live(newer, periods: 2);
        newer.Finish();
        Assert.Empty((await ClearAsync(store, newer.Place)).Generations);
        var roots = await ArchiveRoots.FindAsync(store, "");
        Assert.Equal(older.Place, await RestoreGeneration.AtAsync(store, roots, older.Now, [], ArchiveBench.Retries, default));
        Assert.Equal(newer.Place, await RestoreGeneration.AtAsync(store, roots, newer.Now, [], ArchiveBench.Retries, default));

        // An abandoned node is still archiving.
        Live(older, periods: 1);
        Live(newer, periods: 2);
        Assert.Empty((await ClearAsync(store, newer.Place)).Generations);
        Live(newer, periods: 1);
        Assert.Equal([older.Place], (await ClearAsync(store, newer.Place)).Generations);
        Assert.Equal([newer.Place], await ArchiveRoots.FindAsync(store, ""));
    }

    [Theory]
    [InlineData(Month, 0, false)]
    [InlineData(-Month, 1, false)]
    [InlineData(-Month, 1, true)]
    public async Task A_wrong_clock_does_not_move_a_moment_to_another_generation(long error, int periodsBefore, bool raisesStamps)
    {
        var store = new MemoryObjectStore();
        using var newer = new RealArchive(store, ArchiveEncoding.Plain, -1, 0)
            { Place = new("", RealArchive.Cluster, 1), RaisesStamps = raisesStamps };

        // The log reaches back to before the recovery.
        newer.Idle(20);
        var before = newer.TrueNow;
        newer.Pass(60);
        Live(newer, periodsBefore);
        newer.SetClockError(error);
        Live(newer, periods: 1);
        newer.Finish();
        var after = newer.TrueNow;
        Live(newer, periods: 1);
        newer.SetClockError(0);
        Live(newer, periods: 1);
        ArchiveRoot[] roots = [RealArchive.Root, newer.Place];
        Assert.Equal(roots[0], await RestoreGeneration.AtAsync(store, roots, before, [], ArchiveBench.Retries, default));
        Assert.Equal(roots[1], await RestoreGeneration.AtAsync(store, roots, after, [], ArchiveBench.Retries, default));
    }

    [Theory]
    [InlineData(3600)]
    [InlineData(-8)]
    public async Task A_generation_that_ended_with_a_wrong_clock_is_not_chosen_silently(long error)
    {
        var store = new MemoryObjectStore();
        using var older = new RealArchive(store, ArchiveEncoding.Plain, -1, 0);
        using var newer = new RealArchive(store, ArchiveEncoding.Plain, -1, 0) { Place = new("", RealArchive.Cluster, 1) };
        older.SetClockError(error);
        Live(older, periods: 1);
        newer.Pass(200);
        Live(newer, periods: 1);
        var refusal = await Assert.ThrowsAsync<UncertainGenerationException>(() =>
            RestoreGeneration.AtAsync(store, [older.Place, newer.Place], older.TrueNow, [], ArchiveBench.Retries, default));
        Assert.Contains($"has jumped by {-error} s", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>Without clock records. The older generation has the same leap at its end, so it seems to cover the moment.</summary>
    [Theory]
    [InlineData("uploads", true)]
    [InlineData("uploads", false)]
    [InlineData("frozen stamps", true)]
    [InlineData("frozen stamps", false)]
    [InlineData("the store's dates", false)]
    public async Task A_moment_in_a_generation_begun_with_its_clock_ahead_is_not_taken_from_the_older_one(string evidence, bool reachesBack)
    {
        var store = new MemoryObjectStore();
        using var older = new RealArchive(store, ArchiveEncoding.Plain, -1, 0) { RaisesStamps = true };
        using var newer = new RealArchive(store, ArchiveEncoding.Plain, -1, 0)
            { Place = new("", RealArchive.Cluster, 1), RaisesStamps = true };
        store.Clock = evidence == "the store's dates" ? newer.TrueClock : null;
        var early = older.TrueNow + 50_000_000;
        Live(older, periods: 1);
        older.SetClockError(900);
        older.Upload(asTail: true);
        newer.Pass(reachesBack ? 60 : 100);
        newer.Idle(reachesBack ? 40 : 0);
        newer.SetClockError(900);
        newer.Pass(10);
        Live(newer, periods: 1);
        newer.Finish();
        var moment = newer.TrueNow;
        if (store.Clock is null)
        {
            newer.Pass(200);
            newer.SetClockError(0);
            newer.Idle(evidence == "uploads" ? 100 : 1200);
            newer.Upload(asTail: false);
        }

        var catalog = await ArchiveCatalog.ReadAsync(store, newer.Place, ArchiveBench.Retries);
        Assert.All(catalog.Objects, value => Assert.True(value.CreatedAt > moment));
        ArchiveRoot[] roots = [older.Place, newer.Place];
        var refusal = await Assert.ThrowsAsync<UncertainGenerationException>(() =>
            RestoreGeneration.AtAsync(store, roots, moment, [], ArchiveBench.Retries, default));
        Assert.Contains("generation 1 may have begun", refusal.Message, StringComparison.Ordinal);
        if (reachesBack || store.Clock is not null)
            Assert.Equal(older.Place, await RestoreGeneration.AtAsync(store, roots, early, [], ArchiveBench.Retries, default));
    }

    /// <summary>Periods of 100 s, each of which begins with snapshots.</summary>
    private static void Live(RealArchive archive, int periods)
    {
        for (var period = 0; period < periods; period++)
        {
            archive.Random(new Random(period), 30);
            archive.Tick();
            archive.Upload(asTail: false);
            archive.Snapshot(-1);
            archive.Snapshot(0);
            archive.Idle(100);
            archive.Upload(asTail: true);
        }
    }

    /// <summary>On a machine whose clock is years ahead.</summary>
    private static Task<RetentionPlan> ClearAsync(MemoryObjectStore store, ArchiveRoot root) =>
        new RetentionRunner(store, root, ArchiveBench.Retries with { Time = new ManualTimeProvider() }).RunAsync(Policy, default);
}
