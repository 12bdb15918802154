using Cluster.TestSupport.Storage;

namespace Cluster.Buckets.Tests.Documents;

public class ExpiryTests : BucketTest
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public void Only_the_primary_deletes_and_only_after_the_earliest_date()
    {
        var (clock, ahead) = (new SteppedClock(), new SteppedClock());
        var (primary, replica) = (Open(options: Manual with { Time = clock }), Open("replica", Manual with { Time = ahead }));
        var now = clock.GetUtcNow().UtcDateTime;
        BsonValue[] values = [now, new BsonArray { now + Hour, now }, now.AddMilliseconds(1), 0, $"{now:O}", BsonNull.Value];
        primary.InsertMany(values.Select((value, id) => Doc(id).Add("at", value)));
        Assert.True(primary.SetExpiry("at", Hour));
        CatchUp(primary, replica);
        Assert.Equal(3600, replica.Status.Indexes[1].ExpireAfterSeconds);
        ahead.Step(9 * Hour);
        Assert.Equal((3, 3, null), (replica.Count(), replica.CountExpired(), replica.ExpiryFailure));
        clock.Step(Hour);
        Assert.Equal([2, 3, 4, 5], primary.Distinct("_id"));
        Assert.Equal(0, primary.CountExpired());
        CatchUp(primary, replica);
        AssertSamePages(primary, replica);
        replica.Promote();
        ahead.Step(Hour);
        Assert.Equal([3, 4, 5], replica.Distinct("_id"));
        Assert.Equal(0, replica.CountExpired());
    }

    [Fact]
    public async Task Expiry_survives_a_vacuum_and_a_restart_and_appears_in_the_changes()
    {
        var clock = new ManualTimeProvider();
        using (var old = Open(options: Manual with { Time = clock, NewIndexes = () => KeyVersion.First }))
        {
            old.EnsureIndex("at", unique: true);
            old.Insert(Doc(1).Add("at", clock.GetUtcNow().UtcDateTime));
        }

        using (var upgraded = Open(options: Manual with { Time = clock }))
        {
            upgraded.SetExpiry("at", Hour);
            upgraded.Vacuum();
        }

        var deletion = Open(options: Manual with { Time = clock }).WatchAsync().FirstAsync().AsTask();
        clock.Advance(Hour);
        Assert.Equal(BucketChangeKind.Delete, (await deletion.WaitAsync(Patience)).Kind);
    }

    [Fact]
    public void A_failed_deletion_is_reported_and_repeated_until_expiry_is_turned_off()
    {
        var clock = new SteppedClock();
        var bucket = Open(options: Manual with { Time = clock, BusyTimeout = TimeSpan.Zero });
        bucket.SetExpiry("at", TimeSpan.Zero);
        bucket.InsertMany(Docs(0, 1200).Select(document => document.Add("at", DateTime.UnixEpoch)));
        using (bucket.BeginTransaction()) clock.Step(Hour);
        Assert.IsType<BucketException>(bucket.ExpiryFailure);
        Assert.Equal(5, bucket.DeleteExpired(5));
        clock.Step(Hour);
        Assert.Equal((0, null), (bucket.CountExpired(), bucket.ExpiryFailure));
        Assert.True(bucket.SetExpiry("at", null));
        bucket.Insert(new BsonDocument("at", DateTime.UnixEpoch));
        Assert.Equal(0, bucket.DeleteExpired());
    }

    [Fact]
    public void A_replica_runs_the_start_up_code_of_its_primary_but_changes_no_index()
    {
        var (primary, replica) = (Open(), Open("replica"));
        Assert.True(primary.EnsureIndex("a,-b") && primary.SetExpiry("at", Hour));
        CatchUp(primary, replica);
        Assert.False(replica.EnsureIndex("a, -b") || replica.SetExpiry("at", Hour));
        Fails(BucketError.ReadOnly, () => replica.EnsureIndex("a,-b", unique: true));
        Fails(BucketError.ReadOnly, () => replica.SetExpiry("at", 2 * Hour));
    }

    [Fact]
    public void A_clock_that_leaps_ahead_expires_nothing_early_unless_it_stays_there_for_a_day()
    {
        var clock = new SteppedClock();
        var bucket = Open(options: Manual with { Time = clock });
        bucket.InsertMany(((int[])[1, 30, 100]).Select(hours => Doc(hours).Add("at", clock.GetUtcNow().UtcDateTime + hours * Hour)));
        bucket.SetExpiry("at", TimeSpan.Zero);
        clock.Leap(1000 * Hour);
        Assert.Equal((0, 3), (bucket.DeleteExpired(), bucket.Count()));
        clock.Step(23 * Hour);
        Assert.Equal([30, 100], bucket.Distinct("_id"));
        clock.Leap(-1000 * Hour);
        clock.Step(8 * Hour);
        clock.Leap(1000 * Hour);
        Assert.Equal([100], bucket.Distinct("_id"));
        clock.Step(24 * Hour);
        Assert.Equal(0, bucket.Count());
    }

    [Fact]
    public void A_clock_that_is_ahead_at_the_opening_deletes_nothing_early_unless_it_stays_there_for_a_day()
    {
        var clock = new SteppedClock();
        using (var before = Open(options: Manual with { Time = clock }))
        {
            before.InsertMany(((int[])[1, 30, 100]).Select(hours => Doc(hours).Add("at", clock.GetUtcNow().UtcDateTime + hours * Hour)));
            before.SetExpiry("at", TimeSpan.Zero);
        }

        clock.Leap(1000 * Hour);
        using (var ahead = Open(options: Manual with { Time = clock }))
        {
            Assert.Equal(0, ahead.Count());
            clock.Step(23 * Hour);
            Assert.Equal(2, ahead.CountExpired());
            clock.Leap(-1000 * Hour);
            Assert.Equal([30, 100], ahead.Distinct("_id"));
            ahead.Insert(Doc(0));
        }

        clock.Step(1000 * Hour);
        var later = Open(options: Manual with { Time = clock });
        Assert.Equal([0], later.Distinct("_id"));
        clock.Step(Hour);
        Assert.Equal(2, later.CountExpired());
        clock.Step(24 * Hour);
        Assert.Equal(0, later.CountExpired());
    }

    [Fact]
    public void A_deletion_by_the_timer_does_not_make_the_next_opening_trust_a_clock_that_is_ahead()
    {
        var clock = new SteppedClock();
        using (var before = Open(options: Manual with { Time = clock }))
        {
            before.InsertMany(((int[])[1, 30]).Select(hours => Doc(hours).Add("at", clock.GetUtcNow().UtcDateTime + hours * Hour)));
            before.SetExpiry("at", TimeSpan.Zero);
        }

        clock.Leap(1000 * Hour);
        for (int opening = 0; opening < 2; opening++)
        {
            using var ahead = Open(options: Manual with { Time = clock });
            Assert.Equal(0, ahead.Count());
            clock.Step(2 * Hour);
            Assert.Equal(1, ahead.CountExpired());
        }

        clock.Leap(-1000 * Hour);
        Assert.Equal([30], Open(options: Manual with { Time = clock }).Distinct("_id"));
    }

    /// <summary>Its timer fires once per step, on the test's thread.</summary>
    private sealed class SteppedClock : TimeProvider
    {
        private DateTimeOffset _now = DateTimeOffset.UnixEpoch.AddYears(60);
        private long _steady;
        private TimerCallback? _tick;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _steady;

        public override DateTimeOffset GetUtcNow() => _now;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(_tick = callback, state, Timeout.InfiniteTimeSpan, period);

        public void Step(TimeSpan by)
        {
            _steady += by.Ticks;
            Leap(by);
        }

        public void Leap(TimeSpan by)
        {
            _now += by;
            _tick!(null);
        }
    }
}
