using Cluster.Platform.Memory;
using Cluster.Server.Sqlite.Sql;
using Xunit;

namespace Cluster.Server.Tests.Sqlite.Sql;

/// <summary>The process is larger than the budget's plan, until the test says otherwise. Measuring it empties its caches.</summary>
[Trait("Tier", "2")]
public sealed class SqlHeapTests
{
    private const long LargeBytes = 64 << 20;

    /// <summary>With these sizes every cache is whole, so no setting of the process changes.</summary>
    private static readonly MemoryPlan Ample = new(4L << 30, 4L << 30);

    private readonly MemoryBudget _budget =
        new(Ample with { Bytes = 1 << 20 }) { Resident = new ResidentMemory(Ample with { Bytes = 1 << 20 }) };

    [Fact]
    public void A_heap_that_has_not_grown_needs_no_room() =>
        Assert.Null(new SqlHeap(_budget, static () => 1 << 20, TimeSpan.Zero).AwaitRoom(static () => null));

    [Fact]
    public void A_statement_waits_until_the_node_has_room()
    {
        int waits = 0;
        Assert.Null(new SqlHeap(_budget, static () => LargeBytes, TimeSpan.FromMinutes(1)).AwaitRoom(() =>
        {
            if (++waits == 3) _budget.Resident = null;
            return null;
        }));
        Assert.Equal(3, waits);
    }

    [Fact]
    public void A_statement_without_room_ends_at_its_own_limit_or_says_that_it_changed_nothing()
    {
        var heap = new SqlHeap(_budget, static () => LargeBytes, TimeSpan.FromMilliseconds(20));
        var own = StatementException.SnapshotLost();
        Assert.Same(own, heap.AwaitRoom(() => own));

        var refusal = heap.AwaitRoom(static () => null)!;
        Assert.Equal("SQLITE_NOMEM", refusal.Code);
        Assert.EndsWith("it changed nothing", refusal.Message);
    }
}
