using Cluster.Actors.Shards;
using Xunit;

namespace Cluster.Actors.Tests.Shards;

/// <summary>Records of 1,000 bytes in simulated time. Each test sets the demand and the quorum's rate.</summary>
public sealed class QuorumThrottleTests
{
    private const long Floor = 100_000;
    private const long Target = 1_000_000;
    private const long StepMicros = 20_000;

    private readonly QuorumThrottle _throttle = new(Target, Floor);
    private long _now = 1;
    private double _last;
    private double _commit;
    private long _worst;

    [Fact]
    public void A_quorum_that_keeps_up_causes_no_throttling()
    {
        Run(seconds: 10, demand: 5_000, quorum: 6_000);
        Assert.Equal(0, _throttle.ThrottledMicros + _throttle.ThrottledNow(_now));
    }

    /// <summary>Ticks are rare, and each finds 400 records in flight.</summary>
    [Theory]
    [InlineData(500)]
    [InlineData(5_000)]
    public void A_burst_that_begins_just_before_a_tick_causes_no_throttling(long recordsAtFirstTick)
    {
        Run(seconds: 5, demand: 0, quorum: 0);
        for (long last = recordsAtFirstTick; last < 1_000_000; last += 50_000)
            Assert.False(_throttle.Update(last, last - 400, last * 1_000, 400 * 1_000, _now += QuorumThrottle.WindowMicros));
    }

    [Fact]
    public void Throttling_keeps_the_commit_lag_near_its_target()
    {
        Run(seconds: 20, demand: 20_000, quorum: 4_000);
        Assert.True(_throttle.IsOn);
        Assert.InRange(_worst, Target, 6 * Target);
        double before = _commit;
        _worst = 0;
        Run(seconds: 20, demand: 20_000, quorum: 4_000);
        Assert.InRange(_worst, 0, 2 * Target);
        Assert.InRange((_commit - before) / 20, 2_500, 4_000);
    }

    [Fact]
    public void A_stalled_quorum_leaves_writers_the_minimum_rate()
    {
        Run(seconds: 3, demand: 20_000, quorum: 0);
        double before = _last;
        Run(seconds: 5, demand: 20_000, quorum: 0);
        Assert.InRange((_last - before) * 1_000 / 5, Floor * 0.5, Floor * 1.5);
    }

    [Fact]
    public void Throttling_ends_when_the_quorum_keeps_up()
    {
        Run(seconds: 5, demand: 20_000, quorum: 1_000);
        Assert.True(_throttle.IsOn);
        Run(seconds: 40, demand: 2_000, quorum: 50_000);
        Assert.False(_throttle.IsOn);
    }

    [Fact]
    public void A_target_of_zero_disables_throttling()
    {
        var throttle = new QuorumThrottle(0, Floor);
        for (int i = 0; i < 100; i++)
            Assert.False(throttle.Update(i * 1_000, 0, i * 1_000_000, i * 1_000_000, i * StepMicros));
        Assert.True(throttle.MayWrite(1 << 30, 1));
    }

    private void Run(double seconds, double demand, double quorum)
    {
        for (long end = _now + (long)(seconds * 1e6); _now < end; _now += StepMicros)
        {
            double wanted = demand * StepMicros / 1e6;
            for (double written = 0; written < wanted && _throttle.MayWrite((long)_last * 1_000, _now); written++) _last++;
            _commit = Math.Min(_last, _commit + quorum * StepMicros / 1e6);
            _throttle.Update((long)_last, (long)_commit, (long)_last * 1_000, ((long)_last - (long)_commit) * 1_000, _now);
            _worst = Math.Max(_worst, _throttle.LagMicros);
        }
    }
}
