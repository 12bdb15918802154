using Cluster.Shards.Followers;
using Cluster.Shards.Replica;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Shards.Tests.Followers;

public sealed class LearnerThrottleTests
{
    private const int Limit = 1 << 20;
    private const int AnswerMax = 1 << 20;
    private const int StepMicros = 10_000;

    private readonly ManualTimeProvider _time = new();
    private readonly Guid _learner = Guid.NewGuid();
    private long _now;

    [Theory]
    [InlineData(0)]
    [InlineData(100 << 10)]
    [InlineData(10 << 20)]
    public void A_learner_gains_on_the_log_at_the_copy_limit_however_fast_the_log_grows(long growth)
    {
        var copies = new LearnerThrottle(new CopyThrottle(_time, Limit));
        const long Before = 20 << 20;
        double seconds = CatchUp(copies, Before, growth);
        // The burst and one reply are free.
        Assert.InRange(seconds, (Before - (3 << 20)) / (double)Limit, Before / (double)Limit + 1);
    }

    [Fact]
    public void A_learner_that_has_caught_up_is_not_throttled()
    {
        var throttle = new CopyThrottle(_time, Limit);
        var copies = new LearnerThrottle(throttle);
        CatchUp(copies, 4 << 20, growth: 1 << 20);
        throttle.Spend(100 << 20);
        for (long appended = 1L << 40; appended < (1L << 40) + (100 << 20); appended += 1 << 20)
        {
            copies.Sent(_learner, 1 << 20, appended);
            Assert.False(copies.TryHold(Answer(), _now));
        }
    }

    [Fact]
    public void A_repeated_pull_replaces_the_held_one()
    {
        var throttle = new CopyThrottle(_time, Limit);
        var copies = new LearnerThrottle(throttle);
        copies.Sent(_learner, 4 << 20, appended: 0);
        Assert.True(copies.TryHold(Answer(), _now));
        Assert.True(copies.TryHold(Answer(), _now));
        Step(4_000_000);
        Assert.True(copies.DueAt <= _now);
        Assert.True(copies.TryTakeDue(_now, out _));
        Assert.False(copies.TryTakeDue(_now, out _));
        Assert.Equal(long.MaxValue, copies.DueAt);
    }

    /// <summary>Seconds until a learner that always asks has all of the log.</summary>
    private double CatchUp(LearnerThrottle copies, long before, long growth)
    {
        long appended = before, sent = 0, since = _now;
        bool asks = true;
        while (sent < appended)
        {
            Assert.True(_now - since < 100_000_000, $"{appended - sent} bytes behind after 100 s");
            while (sent < appended
                && (asks ? !copies.TryHold(Answer(), _now) : copies.TryTakeDue(_now, out _) && !copies.TryHold(Answer(), _now)))
            {
                int bytes = (int)Math.Min(AnswerMax, appended - sent);
                copies.Sent(_learner, bytes, appended);
                sent += bytes;
                asks = true;
            }

            asks = false;
            if (sent == appended) break;
            Step(StepMicros);
            appended += growth * StepMicros / 1_000_000;
        }

        return (_now - since) / 1e6;
    }

    private Effect Answer() => new() { To = _learner };

    private void Step(long micros)
    {
        _time.Advance(TimeSpan.FromMicroseconds(micros));
        _now += micros;
    }
}
