using Cluster.Storage.Time;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Time;

public sealed class HybridClockTests
{
    [Theory]
    [InlineData(365)]
    [InlineData(-365)]
    public void A_leap_of_the_wall_clock_does_not_move_it(int days)
    {
        var time = new ManualTimeProvider();
        var clock = new HybridClock(time);
        var first = clock.Next();
        time.Leap(TimeSpan.FromDays(days));
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(first + 1_000_000, clock.Next());
    }

    [Fact]
    public void A_peer_is_followed_up_to_the_permitted_skew()
    {
        var clock = new HybridClock(new ManualTimeProvider());
        var now = clock.Next();
        clock.Observe(now + 400_000);
        Assert.Equal(now + 400_001, clock.Next());
        clock.Observe(now + 600_000);
        Assert.Equal(now + 400_002, clock.Next());
    }

    [Fact]
    public void A_clock_that_is_set_back_forgets_the_values_that_it_gave()
    {
        var clock = new HybridClock(new ManualTimeProvider());
        var wrong = clock.Next();
        clock.Set(clock.Offset - 60_000_000, ClockLeaps.None);
        Assert.Equal(wrong - 60_000_000, clock.Next());
    }

    [Fact]
    public void More_than_one_value_a_microsecond_does_not_carry_it_beyond_the_skew()
    {
        var clock = new HybridClock(new ManualTimeProvider(), TimeSpan.FromMilliseconds(1));
        var values = Enumerable.Range(0, 5_000).Select(_ => clock.Next()).ToArray();
        Assert.Equal(values.Order(), values);
        Assert.Equal(clock.Now + 1_001, values[^1]);
    }

    [Fact]
    public void Threads_get_distinct_ascending_values()
    {
        var clock = new HybridClock(new ManualTimeProvider());
        var values = new long[4][];
        var threads = new Thread[4];
        for (var t = 0; t < threads.Length; t++)
        {
            var mine = values[t] = new long[20_000];
            threads[t] = new Thread(() =>
            {
                for (var i = 0; i < mine.Length; i++)
                    mine[i] = clock.Next();
            });
            threads[t].Start();
        }

        foreach (var thread in threads)
            thread.Join();
        Assert.All(values, mine => Assert.Equal(mine.Order(), mine));
        Assert.Equal(80_000, values.SelectMany(mine => mine).Distinct().Count());
    }
}
