using Cluster.Platform.Memory;
using Xunit;

namespace Cluster.Storage.Tests.Platform.Memory;

public class KeyChargeTests
{
    [Fact]
    public void A_follower_over_its_limit_takes_deletes_and_stops_only_while_its_keys_grow()
    {
        var budget = new MemoryBudget(new MemoryPlan(256 << 20, 192 << 20));
        var (shrinking, growing) = (new KeyCharge(budget), new KeyCharge(budget));
        shrinking.Set(budget.Plan.FollowerKeyBytesMax + (8 << 20));
        growing.Set(1 << 20);
        Assert.False(growing.IsOverrun);

        shrinking.Set(budget.Plan.FollowerKeyBytesMax);
        growing.Set(2 << 20);
        Assert.Equal((false, true), (shrinking.IsOverrun, growing.IsOverrun));

        shrinking.Set(0);
        Assert.Equal((false, 2 << 20), (growing.IsOverrun, budget.KeyBytes));
    }
}
