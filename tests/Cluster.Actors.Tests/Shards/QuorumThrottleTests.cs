using Cluster.Actors.Shards;
using Xunit;

namespace Cluster.Actors.Tests.Shards;

/// <summary>Simulated time. Each test sets the demand and the quorum's rate, in bytes per second.</summary>
public sealed class QuorumThrottleTests
{
    private const long Floor = 100_000, LagMax = 1_000_000, StepsPerSecond = 50, RecordBytes = 1_000;

    private readonly QuorumThrottle _throttle = new(LagMax, Floor);
    private long _now = 1, _appended, _waiting, _waitingMax;

    [Fact]
    public void Bursts_that_commit_after_a_long_round_trip_open_the_window()
    {
        var throttle = new QuorumThrottle(lagMicrosMax: 2_000_000, backlogBytesMin: 256 << 10);
        long appended = 0, waiting = 0;
        for (long now = 0; now < 3_000_000; now += 300_000)
        {
            throttle.Measure(appended, waiting = 0, now);
            while (throttle.MayWrite(waiting)) throttle.Measure(appended += 4096, waiting += 4096, now);
        }

        Assert.InRange(waiting, 32 << 20, 64 << 20);
    }

    [Fact]
    public void A_quorum_that_keeps_up_causes_no_throttling()
    {
        Run(seconds: 10, demand: 50_000_000, quorum: 60_000_000);
        Assert.Equal(0, _throttle.ThrottledMicros + _throttle.ThrottledNow(_now));
        Assert.InRange(_appended, 495_000_000, 500_000_000);
    }

    [Theory]
    [InlineData(250_000)]
    [InlineData(4_000_000)]
    public void Overload_keeps_the_quorum_busy_with_a_backlog_that_commits_in_time(long quorum)
    {
        Run(seconds: 20, demand: 500_000_000, quorum);
        Assert.True(_throttle.IsOn);
        Assert.InRange(_waitingMax, 0, quorum / 2);
        Assert.InRange(_appended - _waiting, 19 * quorum, 20 * quorum);
    }

    [Fact]
    public void A_burst_after_a_quiet_spell_does_not_rely_on_the_earlier_rate()
    {
        Run(seconds: 2, demand: 100_000_000, quorum: 50_000_000);
        Run(seconds: 2, demand: 0, quorum: 50_000_000);
        Run(seconds: 5, demand: 100_000_000, quorum: 0);
        Assert.Equal(Floor, _waiting);
    }

    [Fact]
    public void Throttling_ends_when_the_quorum_keeps_up()
    {
        Run(seconds: 5, demand: 20_000_000, quorum: 1_000_000);
        Assert.True(_throttle.IsOn);
        Run(seconds: 2, demand: 20_000_000, quorum: 50_000_000);
        Assert.False(_throttle.IsOn);
    }

    [Fact]
    public void A_target_of_zero_disables_throttling() => Assert.True(new QuorumThrottle(0, Floor).MayWrite(1 << 30));

    private void Run(int seconds, long demand, long quorum)
    {
        for (int step = 0; step < seconds * StepsPerSecond; step++)
        {
            long wanted = demand / StepsPerSecond;
            for (; wanted > 0 && _throttle.MayWrite(_waiting); wanted -= RecordBytes)
                (_appended, _waiting) = (_appended + RecordBytes, _waiting + RecordBytes);
            _throttle.Measure(_appended, _waiting, _now);
            _waitingMax = Math.Max(_waitingMax, _waiting);
            (_now, _waiting) = (_now + 1_000_000 / StepsPerSecond, Math.Max(0, _waiting - quorum / StepsPerSecond));
            _throttle.Measure(_appended, _waiting, _now);
            _throttle.Update(holdsWrites: wanted > 0, _now);
        }
    }
}
