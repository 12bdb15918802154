using Cluster.Node.Hosting;
using Xunit;

namespace Cluster.Node.Tests.Hosting;

public class AffinityPolicyTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly AffinityPolicy _policy = new();

    [Theory]
    [InlineData(2000, 0.7, 0.2, true)]
    [InlineData(10, 0.9, 0.0, false)]
    [InlineData(2000, 0.2, 0.0, false)]
    [InlineData(2000, 0.45, 0.45, false)]
    public void Only_a_busy_loop_that_writes_and_gets_its_core_is_held(int syncs, double ran, double waited, bool holds) =>
        Assert.Equal(holds, Observe(syncs, ran, waited));

    [Theory]
    [InlineData(0.5, 0.5)]
    [InlineData(0.0, 1.0)]
    public void A_crowded_loop_is_released_at_once(double ran, double waited)
    {
        Assert.True(Observe(2000, 0.7, 0.1));
        Assert.False(Observe(0, ran, waited));
    }

    [Fact]
    public void An_idle_loop_is_released_after_a_minute()
    {
        Assert.True(Observe(2000, 0.7, 0.1));
        Assert.Equal(59, Enumerable.Range(0, 200).Count(_ => Observe(0, 0, 0)));
    }

    [Fact]
    public void A_core_that_is_always_crowded_is_tried_about_once_a_minute() =>
        Assert.InRange(Enumerable.Range(0, 3600).Count(_ => Observe(2000, 0.5, _policy.Holds ? 0.5 : 0)), 55, 70);

    [Theory]
    [InlineData(1000, 3, 1)]
    [InlineData(0, 1000, 2)]
    [InlineData(600, 400, 0)]
    [InlineData(0, 0, 0)]
    public void The_core_of_the_disk_has_nearly_all_its_completions(uint first, uint second, ulong mask) =>
        Assert.Equal(mask, LoopAffinity.CoreOfDisk(first, second));

    private bool Observe(int syncs, double ran, double waited)
    {
        _policy.Observe(Second, syncs, ran * Second, waited * Second);
        return _policy.Holds;
    }
}
