using Cluster.Platform.Memory;
using Cluster.Server.Resources;
using Xunit;

namespace Cluster.Server.Tests.Resources;

public class NodeMemoryTests
{
    [Theory]
    [InlineData(256, 72, 18)]
    [InlineData(512, 168, 42)]
    [InlineData(1024, 360, 90)]
    [InlineData(4096, 2000, 256)]
    [InlineData(16384, 11216, 256)]
    public void A_container_has_the_documented_room_for_keys_and_commands(long mebibytes, long keys, long command)
    {
        var plan = NodeMemory.PlanFor(Container(mebibytes), limit: null, ownsProcess: true);
        Assert.Equal((keys, command), (plan.KeyBytesMax >> 20, plan.CommandBytesMax >> 20));
    }

    [Theory]
    [InlineData(null, 512)]
    [InlineData(768L << 20, 768)]
    [InlineData(8L << 30, 1024)]
    public void An_embedded_node_takes_half_of_the_memory_unless_it_has_a_limit(long? limit, long mebibytes) =>
        Assert.Equal(mebibytes, NodeMemory.PlanFor(Container(1024), limit, ownsProcess: false).Bytes >> 20);

    [Theory]
    [InlineData(256, 0, 64)]
    [InlineData(256, 200, 16)]
    [InlineData(10240, 1024, 2560)]
    [InlineData(10240, 5120, 1024)]
    [InlineData(10240, 7000, 256)]
    public void The_cache_gives_way_to_keys_and_work(long mebibytes, long others, long cache) =>
        Assert.Equal(cache, Container(mebibytes).CacheBytesBeside(others << 20) >> 20);

    [Fact]
    public void A_small_heap_on_a_large_machine_limits_work_but_not_keys()
    {
        var plan = new MemoryPlan(16L << 30, 384 << 20);
        Assert.InRange(plan.WorkBytesBeside(keyBytes: 0), 1, plan.HeapBytes);
        Assert.InRange(plan.KeyBytesMax, 10L << 30, plan.Bytes);
    }

    [Fact]
    public void Too_little_memory_fails_the_start() =>
        Assert.Contains("too little memory", Assert.Throws<SettingsException>(() => NodeMemory.PlanFor(Container(96), null, true)).Message);

    private static MemoryPlan Container(long mebibytes) => new(mebibytes << 20, mebibytes * 3 / 4 << 20);
}
