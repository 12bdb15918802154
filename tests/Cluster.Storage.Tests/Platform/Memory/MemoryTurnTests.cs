using Cluster.Platform.Memory;
using Cluster.Storage.Memory;
using Xunit;

namespace Cluster.Storage.Tests.Platform.Memory;

public class MemoryTurnTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly MemoryBudget _budget = new(new MemoryPlan(512 << 20, 384 << 20));

    [Fact]
    public async Task A_turn_waits_for_its_share_and_nobody_passes_it()
    {
        using MemoryTurn first = new(_budget), second = new(_budget), later = new(_budget);
        Assert.True(first.TryCover(_budget.TurnBytesMax / 2));
        var waiting = second.CoverAsync(_budget.TurnBytesMax, Patience, default);
        Assert.False(later.TryCover(2 << 20));

        first.Dispose();
        Assert.True(await waiting);
        Assert.Equal(_budget.TurnBytesMax, _budget.TurnBytes);
    }

    [Fact]
    public async Task Turns_that_each_grow_beyond_the_share_all_get_their_memory()
    {
        using MemoryTurn first = new(_budget), second = new(_budget);
        Assert.True(first.TryCover(8 << 20) && second.TryCover(8 << 20));
        long bytes = 2 * _budget.TurnBytesMax;
        var both = Task.WhenAll(first.CoverAsync(bytes, Patience, default), second.CoverAsync(bytes, Patience, default));
        Assert.DoesNotContain(false, await both);
    }

    [Fact]
    public void Turns_give_way_to_leases_and_make_none_fail()
    {
        using MemoryTurn first = new(_budget), second = new(_budget);
        using var lease = new MemoryLease(_budget);
        Assert.True(first.TryCover(_budget.TurnBytesMax / 2));
        _budget.ChargeClients(_budget.WorkBytes - _budget.LeasedBytesMax);
        Assert.True(lease.TryGrowTo(_budget.LeasedBytesMax));
        Assert.False(second.TryCover(2 << 20));
    }

    [Fact]
    public void Work_that_can_do_without_leaves_half_of_the_share()
    {
        using MemoryTurn spare = new(_budget), needed = new(_budget);
        Assert.True(spare.TryCoverSpare(_budget.TurnBytesMax / 2));
        Assert.False(spare.TryCoverSpare(_budget.TurnBytesMax));
        Assert.True(needed.TryCover(_budget.TurnBytesMax / 2));
    }

    /// <remarks>Measuring the process empties its caches.</remarks>
    [Fact, Trait("Tier", "2")]
    public async Task A_turn_is_refused_if_the_process_has_no_room_beside_turns_that_have_not_allocated_yet()
    {
        // Its size is that of all caches, so no setting of the process changes.
        var plan = new MemoryPlan(4L << 30, 4L << 30);
        var budget = new MemoryBudget(plan) { Resident = new ResidentMemory(plan) };
        using MemoryTurn first = new(budget), second = new(budget);
        Assert.True(await first.CoverAsync(plan.Bytes / 2, TimeSpan.Zero, default));
        Assert.False(await second.CoverAsync(plan.Bytes / 2, TimeSpan.FromMilliseconds(20), default));
        Assert.Equal((first.Bytes, 1), (budget.TurnBytes, budget.Line.CurrentCount));
    }
}
