using Cluster.Server.Resources;
using Xunit;

namespace Cluster.Server.Tests.Resources;

public class TrimScheduleTests
{
    [Theory]
    [InlineData(new[] { 500, 500, 500, 300, 50, 50, 50 }, new[] { 1, 5 })]
    [InlineData(new[] { 500, 0, 0, 0 }, new[] { 2 })]
    [InlineData(new[] { 900, 900, 800, 800, 900, 900 }, new[] { 1 })]
    [InlineData(new[] { 60, 60, 0, 0 }, new int[0])]
    public void Memory_is_trimmed_once_after_a_large_change_of_the_keys_has_ended(int[] mebibytes, int[] trimmedAt)
    {
        var schedule = new TrimSchedule();
        int[] due = [.. Enumerable.Range(0, mebibytes.Length).Where(i => schedule.IsDue((long)mebibytes[i] << 20, i * 5000))];
        Assert.Equal(trimmedAt, due);
    }
}
