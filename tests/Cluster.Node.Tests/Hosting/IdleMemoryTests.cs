using Cluster.Node.Hosting;
using Xunit;
using static Cluster.Node.Hosting.IdleMemory;

namespace Cluster.Node.Tests.Hosting;

public class IdleMemoryTests
{
    private const Steps None = Steps.None, Trim = Steps.Trim, All = Steps.CollectAll | Steps.Trim;

    private readonly IdleMemory _memory = new(default);
    private Usage _usage = new(TimeSpan.Zero, 0, HeapBytes: 4 << 20, ResidentBytes: 100 << 20);

    [Fact]
    public void The_garbage_of_the_start_is_collected_at_once_and_again_after_some_rest()
    {
        Assert.Equal(All, After(milliseconds: 900));
        Assert.Equal([Trim, Trim, All, None, None], Idle(5));
    }

    [Fact]
    public void A_large_heap_gets_no_full_collection()
    {
        _usage = _usage with { HeapBytes = 200 << 20 };
        Assert.Equal([None, Trim | Steps.CollectYoung, Trim | Steps.CollectYoung, Trim, None], Idle(5));
    }

    [Fact]
    public void A_process_of_gigabytes_is_not_trimmed()
    {
        _usage = _usage with { ResidentBytes = 4L << 30 };
        Assert.Equal([Steps.CollectAll, None, None, Steps.CollectAll, None], Idle(5));
    }

    [Fact]
    public void A_node_that_works_now_and_then_gets_no_full_collection()
    {
        Idle(10);
        for (int i = 0; i < 3; i++)
        {
            Assert.Equal(None, After(milliseconds: 1500));
            Assert.Equal([Trim, Trim], Idle(2));
        }

        Assert.Equal([All, None], Idle(2));
    }

    [Fact]
    public void Scratch_memory_is_returned_after_the_compiler_has_run_on_an_idle_node()
    {
        Idle(10);
        _usage = _usage with { CompiledMethods = 1 };
        Assert.Equal([Trim, Trim, All, None], Idle(4));
    }

    [Fact]
    public void Half_a_megabyte_of_new_garbage_gets_one_young_collection()
    {
        Idle(10);
        _usage = _usage with { HeapBytes = _usage.HeapBytes + (384 << 10) };
        Assert.Equal([None], Idle(1));
        _usage = _usage with { HeapBytes = _usage.HeapBytes + (128 << 10) };
        Assert.Equal([Steps.CollectYoung, None], Idle(2));
    }

    /// <summary>The heartbeats of a cluster take this much on a slow machine.</summary>
    private Steps[] Idle(int intervals) => [.. Enumerable.Range(0, intervals).Select(_ => After(milliseconds: 400))];

    private Steps After(int milliseconds) =>
        _memory.Decide(_usage = _usage with { ProcessorTime = _usage.ProcessorTime + TimeSpan.FromMilliseconds(milliseconds) });
}
