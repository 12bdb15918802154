using Cluster.Archive.Tests.Support;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Restore;

/// <summary>Archives whose clock goes wrong, compared with a model that knows the true time of every write.</summary>
public sealed class ClockIncidentTests
{
    private const long Year = 365 * 86_400;

    private static readonly long[] Errors = [60, -60, 3600, -3600, Year, -Year];
    private static readonly long[] SmallErrors = [5, -5, 8, -8, 15, -15];

    public static IEnumerable<object[]> Incidents => Errors.SelectMany(static error => new object[][] { [error, false], [error, true] });

    [Theory]
    [MemberData(nameof(Incidents))]
    public async Task A_restore_to_any_moment_after_the_clock_was_set_right_is_complete(long error, bool raisesStamps)
    {
        using var life = new Life(raisesStamps, new Random(1));
        life.Run(3);
        life.Incident(error, rounds: 2);
        life.Moments.Clear();
        life.Run(1);
        await life.AssertAsync(mayRefuse: false);

        // Real time passes the wrong stamps.
        life.Archive.Pass(Math.Max(0, error - 100));
        life.Run(12);
        var (now, model) = (life.Moments[^1].Time, life.Archive.Model());
        await life.AssertAsync(mayRefuse: true);
        life.Moments.RemoveAt(0);
        await life.AssertAsync(mayRefuse: false);
        Assert.Equal(model,
            life.Archive.Restored(await ArchiveRestore.RunAsync(life.Archive.Options("now"), RestoreRequest.AtTime(now)), "now"));
    }

    [Fact]
    public async Task Every_time_in_a_random_history_is_restored_exactly_or_rejected_with_correct_bounds()
    {
        var lives = Loops.Of(24);
        for (var seed = 0; seed < lives; seed++)
        {
            var random = new Random(seed);
            using var life = new Life(raisesStamps: seed % 3 == 0, random) { Name = $"seed {seed}", IsVaried = seed % 3 != 0 };
            life.Run(random.Next(1, 6));
            for (var incidents = life.IsVaried ? random.Next(4) : 1; incidents > 0; incidents--)
            {
                // Leaps of a few seconds hide in the idle time between two records.
                var errors = life.IsVaried && random.Next(2) == 0 ? SmallErrors : Errors;
                life.Incident(errors[random.Next(errors.Length)], random.Next(1, 9));
                life.Run(random.Next(1, 9));
            }

            await life.AssertAsync(mayRefuse: true);
            life.Moments.RemoveRange(0, life.Moments.Count - 1);
            await life.AssertAsync(mayRefuse: false);
        }
    }

    [Theory]
    [InlineData(120, false)]
    [InlineData(-120, false)]
    [InlineData(120, true)]
    [InlineData(-120, true)]
    public async Task Raised_stamps_are_found_inside_a_segment_that_replaced_their_tails(long error, bool listsJumps)
    {
        using var life = new Life(raisesStamps: true, new Random(2));
        life.Run(3);
        life.Incident(error, rounds: 4);
        life.Run(16);
        life.Archive.Store = new MemoryObjectStore();
        life.Archive.RaisesStamps = !listsJumps;
        life.Archive.UploadAgain();
        life.Archive.Finish();
        await life.AssertAsync(mayRefuse: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Downtime_after_a_corrected_drift_does_not_shift_the_moments_between(bool reboots)
    {
        using var life = new Life(raisesStamps: false, new Random(5));
        life.Archive.Drift(30);
        life.Archive.Idle(40_000);
        life.Archive.SetClockError(0);
        life.Run(2);
        life.Archive.Idle(3700);
        life.Archive.Pass(30);
        if (reboots)
        {
            // After a reboot the cluster assumes that the step back was undone.
            life.Archive.Drift(-30);
            life.Archive.SetClockError(0);
        }

        life.Run(2);
        await life.AssertAsync(mayRefuse: reboots);
    }

    [Theory]
    [InlineData(-60), InlineData(60), InlineData(-3600), InlineData(3600), InlineData(-8)]
    public async Task A_leap_does_not_hide_in_a_long_time_without_records(long error)
    {
        using var life = new Life(raisesStamps: false, new Random(7));
        life.Archive.IsSteady = true;
        life.Run(2);
        foreach (var next in (long[])[error, 0])
        {
            life.Archive.Pass(1000);
            life.Note();
            life.Archive.Pass(1000);
            life.Archive.SetClockError(next);
            life.Run(3);
        }

        await life.AssertAsync(mayRefuse: true);
        life.Moments.RemoveRange(0, life.Moments.Count - 2);
        await life.AssertAsync(mayRefuse: false);
    }

    [Fact]
    public async Task Trusting_timestamps_rejects_a_time_before_the_first_one()
    {
        using var life = new Life(raisesStamps: false, new Random(6));
        var request = RestoreRequest.AtTime(life.Archive.Now - 1_000_000) with { IfUncertain = IfUncertain.Stamped };
        life.Run(2);
        var refusal = await Assert.ThrowsAsync<RestoreRefusedException>(() => ArchiveRestore.RunAsync(life.Archive.Options("to"), request));
        Assert.Contains("before the archived range", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_search_for_frozen_stamps_survives_a_merge_of_the_tails()
    {
        using var life = new Life(raisesStamps: true, new Random(7));
        life.Run(2);
        var (store, retries) = (life.Archive.Store, ArchiveBench.Retries);
        var catalog = await ArchiveCatalog.ReadAsync(store, RealArchive.Root, retries);
        life.Archive.UploadAgain();
        foreach (var name in catalog.Objects.SelectMany(static tail => new[] { tail.SideName, tail.Name }))
            await store.DeleteAsync(RealArchive.Root.Path + name);
        Assert.False(await new RestorePlanSession(store, catalog, [], retries).HasFrozenStampsAsync(life.Moments[0].Time, default));
    }

    /// <summary>A stop, a snapshot and a write to another shard each ask for a time record, however new the last record is.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Time_records_in_quick_succession_after_an_idle_time_shift_no_moment(bool asTail)
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Plain, -1, 0) { IsSteady = true };
        var moments = new List<(long Time, Lsn Last)>();
        archive.Tick();
        archive.Pass(30);
        for (var round = 0; round < 12; round++)
        {
            archive.Put(0, "k", $"{round}");
            archive.Pass(1);
            moments.Add((archive.Now, archive.LastOf(0)));
            archive.Pass(round % 5 == 4 ? 25 : 2);
            archive.Tick();
            archive.Pass(0.1);
            archive.Tick();
        }

        archive.Upload(asTail);
        archive.Finish();
        var catalog = await ArchiveCatalog.ReadAsync(archive.Store, RealArchive.Root, ArchiveBench.Retries);
        var planning = new RestorePlanSession(archive.Store, catalog, [], archive.Options("").Retries);
        foreach (var (time, last) in moments)
        {
            var plan = await planning.PlanAsync(RestoreRequest.AtTime(time));
            Assert.Empty(plan.Problems);
            Assert.Equal(last, plan.Shards.Single(static shard => shard.Shard == 0).Through);
            Assert.False(await planning.HasFrozenStampsAsync(time, default));
        }
    }

    [Fact]
    public async Task A_clock_that_is_still_ahead_is_not_taken_for_downtime()
    {
        using var life = new Life(raisesStamps: false, new Random(3));
        life.Run(2);
        life.Archive.Pass(3600);
        life.Note();
        life.Run(2);
        await life.AssertAsync(mayRefuse: false);
        life.Archive.SetClockError(3600);
        life.Run(2);
        await life.AssertAsync(mayRefuse: true);
    }

    [Fact]
    public async Task Timestamps_can_be_trusted_on_request_while_the_clock_is_still_behind()
    {
        using var life = new Life(raisesStamps: false, new Random(4));
        life.Run(2);
        var (request, model) = (RestoreRequest.AtTime(life.Moments[^1].Time), life.Archive.Model());
        life.Archive.SetClockError(-Year);
        life.Run(2);
        var options = life.Archive.Options("to") with { Patience = TimeSpan.Zero };
        var refusal = await Assert.ThrowsAsync<RestoreRefusedException>(() => ArchiveRestore.RunAsync(options, request));
        Assert.Contains("--if-uncertain stamped", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(model,
            life.Archive.Restored(await ArchiveRestore.RunAsync(options, request with { IfUncertain = IfUncertain.Stamped }), "to"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3600)]
    [InlineData(-3600)]
    public async Task Restored_keys_have_the_time_left_that_they_had_at_the_moment(long error)
    {
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Plain, -1, 0);
        archive.SetClockError(error);
        var start = archive.Now;
        archive.Put(0, "alive", "1", archive.TrueNow + 25_000_000);
        archive.Put(0, "dead", "1", archive.TrueNow + 2_000_000);
        archive.Idle(60);
        archive.Upload(asTail: true);
        archive.Finish();
        foreach (var keepExpired in (bool[])[false, true])
        {
            var options = archive.Options($"{keepExpired}") with { KeepExpired = keepExpired };
            var report = await ArchiveRestore.RunAsync(options, RestoreRequest.AtTime(start + 5_000_000));
            using var keys = new RestoredKeys(options, report.Shards[1], report.Cluster.Cluster, default);
            var left = keys.Names(database: 0)
                .Select(name => keys.Read(name)!.ExpiresAt)
                .Where(expiresAt => expiresAt == 0 || expiresAt > keys.ClusterTime)
                .Select(expiresAt => expiresAt == 0 ? 0 : expiresAt - keys.ClusterTime);
            Assert.Equal(keepExpired ? 0 : 20_000_000, Assert.Single(left));
        }

        var changes = new List<ArchivedChange>();
        var catalog = await ArchiveCatalog.ReadAsync(archive.Store, RealArchive.Root, ArchiveBench.Retries);
        await new ArchiveSearch(archive.Store, catalog, [], ArchiveBench.Retries).RunAsync(0, "alive"u8.ToArray(), changes.Add);
        Assert.Equal(start + 25_000_000, Assert.Single(changes).ExpiresAt);
    }

    private sealed class Life : IDisposable
    {
        private readonly Random _random;
        private readonly List<Lsn> _writes = [];

        public Life(bool raisesStamps, Random random)
        {
            _random = random;
            var store = new MemoryObjectStore();
            Archive = new RealArchive(store, ArchiveEncoding.Plain, -1, 0) { RaisesStamps = raisesStamps };
            store.Clock = Archive.TrueClock;
            Archive.Tick();
            Archive.Upload(asTail: true);
            Archive.Finish();
        }

        public RealArchive Archive { get; }

        public string Name { get; init; } = "";

        /// <summary>With segments, snapshots and objects that span a leap.</summary>
        public bool IsVaried { get; init; }

        /// <summary>True times, and how many writes were acknowledged by then.</summary>
        public List<(long Time, int Writes)> Moments { get; } = [];

        public void Note() => Moments.Add((Archive.TrueNow, _writes.Count));

        /// <summary>Rounds of ten seconds, each with a write and a moment after it.</summary>
        public void Run(int rounds)
        {
            for (var round = 0; round < rounds; round++)
            {
                Archive.Pass(3);
                Archive.Put(0, $"key-{_writes.Count}", "1");
                _writes.Add(Archive.LastOf(0));
                Upload();
                Archive.Pass(3);
                Note();
                Archive.Pass(4);
                Archive.Tick();
                Upload();
            }
        }

        public void Incident(long error, int rounds)
        {
            Archive.Pass(_random.Next(8));
            Archive.SetClockError(error);
            Run(rounds);
            Archive.Pass(_random.Next(8));
            Archive.SetClockError(0);
        }

        public async Task AssertAsync(bool mayRefuse)
        {
            Archive.Upload(asTail: true);
            var retries = Archive.Options("").Retries;
            var planning = new RestorePlanSession(
                Archive.Store, await ArchiveCatalog.ReadAsync(Archive.Store, Archive.Place, retries), [], retries);
            foreach (var (time, writes) in Moments)
            {
                var request = RestoreRequest.AtTime(time);
                var plan = await planning.PlanAsync(request);
                var where = $"{Name} after write {writes}: {string.Join(' ', plan.Problems.Select(static problem => problem.Text))}";
                Assert.True(plan.IsPossible ? WritesOf(plan) == writes : mayRefuse, where);
                Assert.All(plan.Problems, static problem => Assert.Contains("--if-uncertain", problem.Text, StringComparison.Ordinal));
                if (plan.Problems.Any(static problem => problem.Kind == RestoreObstacle.TooEarly))
                    continue;
                Assert.True(WritesOf(
                    await planning.PlanAsync(request with { IfUncertain = IfUncertain.Earlier })) <= writes, "earlier " + where);
                Assert.True(WritesOf(await planning.PlanAsync(request with { IfUncertain = IfUncertain.Later })) >= writes,
                    "later " + where);
            }
        }

        public void Dispose() => Archive.Dispose();

        private int WritesOf(RestorePlan plan) => _writes.Count(lsn => lsn <= plan.Shards.Single(static shard => shard.Shard == 0).Through);

        private void Upload()
        {
            if (IsVaried && _random.Next(3) > 0)
                return;
            Archive.Upload(asTail: !IsVaried || _random.Next(2) == 0);
            if (IsVaried && _random.Next(6) == 0)
                Archive.Snapshot(0);
        }
    }
}
