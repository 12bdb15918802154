using System.Reflection;
using System.Runtime;
using System.Runtime.CompilerServices;
using Cluster.Shards.Host;
using Xunit;

namespace Cluster.Shards.Tests.Host;

public class FirstLeadershipTests
{
    [Fact]
    public void A_prepared_method_needs_no_compilation_at_its_first_call()
    {
        Assert.NotEqual(0, CompiledBy(Unprepared.Run));
        FirstLeadership.Prepare([typeof(Prepared), .. typeof(Prepared).GetNestedTypes(BindingFlags.NonPublic), typeof(Pair)]);
        Assert.Equal(0, CompiledBy(Prepared.Run));
    }

    [Fact, Trait("Tier", "2")]
    public void All_types_of_a_leader_can_be_prepared() => Assert.Null(Record.Exception(FirstLeadership.Prepare));

    /// <summary>Methods that this thread compiles meanwhile.</summary>
    private static long CompiledBy(Action action)
    {
        RuntimeHelpers.PrepareDelegate(action);
        long before = JitInfo.GetCompiledMethodCount(currentThread: true);
        action();
        return JitInfo.GetCompiledMethodCount(currentThread: true) - before;
    }

    private static class Unprepared
    {
        public static void Run() => Once();

        [MethodImpl(MethodImplOptions.NoInlining)]
        private static void Once()
        {
        }
    }

    private static class Prepared
    {
        public static void Run() => new Pair(1, 2).Sum(static (a, b) => a + b);
    }

    private sealed class Pair(long first, long second)
    {
        public long Sum(Func<long, long, long> add) => add(first, second);
    }
}
