using Xunit;

namespace Cluster.Storage.Tests.Threading;

/// <summary>The examples of docs/operations/sizing.md.</summary>
public class ThreadPlanTests
{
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
}
