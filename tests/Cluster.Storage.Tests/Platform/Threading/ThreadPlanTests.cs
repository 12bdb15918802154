using Cluster.Platform.Threading;
using Cluster.Storage.Threading;
using Xunit;

namespace Cluster.Storage.Tests.Platform.Threading;

public class ThreadPlanTests
{
    /// <summary>The rules of `cluster.threads` in hocon/reference.conf.</summary>
    [Theory]
    [InlineData(1, 1, 0, 1, 1, 1, 1, 4, 2)]
    [InlineData(2, 3, 4, 1, 1, 1, 1, 4, 4)]
    [InlineData(16, 3, 64, 8, 3, 3, 2, 16, 4)]
    [InlineData(16, 16, 64, 8, 4, 4, 2, 16, 17)]
    [InlineData(64, 64, 256, 32, 16, 16, 8, 64, 65)]
    [InlineData(64, 64, 1, 32, 16, 2, 2, 64, 65)]
    public void Threads_follow_cores_shards_and_memory(
        int cores, int shards, long gibibytes, int loops, int sync, int merge, int hints, int reads, int scripts) =>
        Assert.Equal(new ThreadPlan(loops, sync, merge, hints, reads, scripts), ThreadPlan.For(cores, shards, gibibytes << 30));

    [Fact]
    public void Shards_are_spread_evenly_over_the_threads_for_merges_and_for_hints()
    {
        using var pool = new WriterPool(1) { BackgroundThreads = 3, HousekeepingThreads = 2 };
        static int[] Shares(Func<IStorageLane> assign) =>
            [.. Enumerable.Range(0, 6).Select(_ => assign()).CountBy(lane => lane).Select(share => share.Value)];
        Assert.Equal([2, 2, 2], Shares(pool.AssignBackground));
        Assert.Equal([3, 3], Shares(pool.AssignHousekeeping));
    }
}
