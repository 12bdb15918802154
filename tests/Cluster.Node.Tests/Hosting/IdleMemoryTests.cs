using Cluster.Node.Hosting;
using Xunit;
using static Cluster.Node.Hosting.IdleMemory;

namespace Cluster.Node.Tests.Hosting;

public class IdleMemoryTests
{
    private const Steps Young = Steps.CollectYoung, YoungAndTrim = Steps.CollectYoung | Steps.Trim;

    private readonly IdleMemory _memory = new(default);
    private Usage _usage = new(TimeSpan.Zero, 0, HeapBytes: 4 << 20);

    [Fact]
    public void The_garbage_of_the_start_is_collected_once_and_later_only_young_objects()
    {
        Assert.Equal(Steps.CollectAll | Steps.Trim, After(milliseconds: 900));
        Assert.Equal([YoungAndTrim, YoungAndTrim, YoungAndTrim, Young, Young], Idle(5));
    }

    [Fact]
    public void A_large_heap_gets_no_full_collection()
    {
        _usage = _usage with { HeapBytes = 1L << 30 };
        Assert.Equal([Steps.None, YoungAndTrim], Idle(2));
    }

    [Fact]
    public void A_node_at_work_keeps_its_memory_until_it_is_idle_again()
    {
        Idle(10);
        Assert.Equal(Steps.None, After(milliseconds: 500));
        Assert.Equal([YoungAndTrim, YoungAndTrim, YoungAndTrim, Young], Idle(4));
    }

    [Fact]
    public void Scratch_memory_is_returned_after_the_compiler_has_run_on_an_idle_node()
    {
        Idle(10);
        _usage = _usage with { CompiledMethods = 1 };
        Assert.Equal([YoungAndTrim, YoungAndTrim, YoungAndTrim, Young], Idle(4));
    }

    private Steps[] Idle(int intervals) => [.. Enumerable.Range(0, intervals).Select(_ => After(milliseconds: 100))];

    private Steps After(int milliseconds) =>
        _memory.Decide(_usage = _usage with { ProcessorTime = _usage.ProcessorTime + TimeSpan.FromMilliseconds(milliseconds) });
}
