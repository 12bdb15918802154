using Cluster.Storage.Keys.Lookup;
using Xunit;

namespace Cluster.Storage.Tests.Keys.Lookup;

public class EpochDomainTests
{
    [Fact]
    public void A_reader_that_entered_before_the_unlink_delays_reclamation()
    {
        var epochs = new EpochDomain();
        var guard = epochs.Enter();
        var epoch = epochs.Advance();
        Assert.True(epochs.OldestReader() < epoch);
        guard.Dispose();
        Assert.True(epochs.OldestReader() >= epoch);
    }

    [Fact]
    public void A_reader_that_entered_after_the_unlink_does_not_delay_reclamation()
    {
        var epochs = new EpochDomain();
        var epoch = epochs.Advance();
        using var guard = epochs.Enter();
        Assert.True(epochs.OldestReader() >= epoch);
    }

    [Fact]
    public void Leaving_a_nested_guard_keeps_the_outer_guard_active()
    {
        var epochs = new EpochDomain();
        var outer = epochs.Enter();
        var epoch = epochs.Advance();
        var inner = epochs.Enter();
        inner.Dispose();
        Assert.True(epochs.OldestReader() < epoch, "the outer reader is still inside");
        outer.Dispose();
        Assert.True(epochs.OldestReader() >= epoch);
    }
}
