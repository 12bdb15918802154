using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Followers.Snapshots;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Admission;

/// <summary>A copy of 100 MB in simulated time. Each test sets its rate and the log's growth, in bytes per second.</summary>
public sealed class ResyncCreditTests
{
    private const long Floor = 2_000_000;
    private const long StepMicros = 10_000;

    private readonly WriteCredit _credit = new(new ShardSettings { ThrottledWritersBytesPerSecond = Floor }, new());
    private long _now = 1;
    private long _appended;
    private long _left = 100_000_000;

    [Fact]
    public void A_resync_that_outruns_the_log_causes_no_throttling()
    {
        Run(seconds: 5, transfer: 12_500_000, demand: 9_000_000);
        Assert.False(_credit.IsResyncSlow);
        Assert.Equal(0, _credit.ThrottledMicros);
    }

    [Fact]
    public void Writes_faster_than_a_resync_are_creditd_below_its_rate()
    {
        Run(seconds: 2, transfer: 10_000_000, demand: 30_000_000);
        Assert.True(_credit.IsResyncSlow);
        long before = _appended;
        Run(seconds: 4, transfer: 10_000_000, demand: 30_000_000);
        Assert.InRange((_appended - before) / 4, 6_000_000, 9_000_000);
    }

    [Fact]
    public void A_stalled_resync_leaves_writers_the_minimum_rate()
    {
        Run(seconds: 2, transfer: 0, demand: 30_000_000);
        long before = _appended;
        Run(seconds: 4, transfer: 0, demand: 30_000_000);
        Assert.InRange((_appended - before) / 4, Floor * 0.9, Floor * 1.2);
    }

    [Fact]
    public void Writes_are_creditd_if_the_log_would_be_released_before_the_resync_ends()
    {
        Run(seconds: 2, transfer: 10_000_000, demand: 6_000_000, room: 5_000_000);
        Assert.True(_credit.IsResyncSlow);
        Assert.True(_credit.BytesPerSecond < 6_000_000);
    }

    [Fact]
    public void Throttling_ends_with_the_resync_and_its_duration_is_counted()
    {
        Run(seconds: 3, transfer: 1_000_000, demand: 30_000_000);
        Assert.True(_credit.IsResyncSlow);
        _credit.Update(resync: null, _appended, _now);
        Assert.False(_credit.IsResyncSlow);
        Assert.True(_credit.ResyncAdmits(_appended, _now));
        Assert.InRange(_credit.ThrottledMicros, 1_000_000, 3_000_000);
    }

    [Fact]
    public void One_large_write_holds_up_the_others_for_seconds_at_most()
    {
        Run(seconds: 2, transfer: 0, demand: 30_000_000);
        Assert.True(_credit.IsResyncSlow);
        _appended += 64 << 20;
        Assert.False(_credit.ResyncAdmits(_appended, _now));
        _now += 2_100_000;
        Assert.True(_credit.ResyncAdmits(_appended, _now));
    }

    [Fact]
    public void Throttling_ends_when_the_write_load_drops()
    {
        Run(seconds: 3, transfer: 10_000_000, demand: 30_000_000);
        Assert.True(_credit.IsResyncSlow);
        Run(seconds: 3, transfer: 10_000_000, demand: 500_000);
        Assert.False(_credit.IsResyncSlow);
    }

    [Fact]
    public void A_restarted_resync_is_measured_from_its_restart()
    {
        Run(seconds: 1, transfer: 20_000_000, demand: 10_000_000);
        _left = 100_000_000;
        Run(seconds: 3, transfer: 20_000_000, demand: 10_000_000);
        Assert.False(_credit.IsResyncSlow);
    }

    private void Run(int seconds, long transfer, long demand, long room = long.MaxValue)
    {
        for (long end = _now + seconds * 1_000_000L; _now < end;)
        {
            _now += StepMicros;
            _left = Math.Max(1, _left - transfer * StepMicros / 1_000_000);
            _credit.Update(new TransferPace(_left, room), _appended, _now);
            for (long wanted = demand * StepMicros / 1_000_000; wanted > 0 && _credit.ResyncAdmits(_appended, _now); wanted -= 1_000)
                _appended += 1_000;
        }
    }
}
