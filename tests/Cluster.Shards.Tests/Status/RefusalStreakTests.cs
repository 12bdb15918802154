using Cluster.Shards.Status;
using Xunit;

namespace Cluster.Shards.Tests.Status;

public sealed class RefusalStreakTests
{
    private const long Second = 1_000_000;

    /// <param name="seconds">The times of refusals. A negative one is an admitted write.</param>
    [Theory]
    [InlineData(new[] { 0, 5, 10 }, 11, true)]
    [InlineData(new[] { 0, 5 }, 11, false)]
    [InlineData(new[] { 0, 5, -1, 10 }, 11, false)]
    [InlineData(new[] { 0, 5, 10, -1 }, 11, false)]
    [InlineData(new[] { 0, 30 }, 31, false)]
    [InlineData(new[] { 0, 5, 10 }, 30, false)]
    public void Refusals_last_if_nothing_else_has_come_of_writes_for_ten_seconds(int[] seconds, int now, bool lasts)
    {
        var streak = new RefusalStreak();
        foreach (int second in seconds)
        {
            if (second < 0) streak.Admitted();
            else streak.Refused(second < 10 ? "TRYAGAIN at first"u8 : "TRYAGAIN lately"u8, second * Second);
        }

        Assert.Equal(lasts ? "TRYAGAIN lately" : null, streak.LastingAt(now * Second));
    }
}
