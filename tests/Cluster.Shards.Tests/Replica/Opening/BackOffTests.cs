using Cluster.Shards.Replica.Opening;
using Xunit;

namespace Cluster.Shards.Tests.Replica.Opening;

public sealed class BackOffTests
{
    /// <summary>Otherwise a short break after a long outage would start with the longest wait.</summary>
    [Fact]
    [Trait("Guarantee", "G22")]
    public void A_cancel_or_a_new_cause_resets_the_wait()
    {
        var backOff = new BackOff();
        for (int i = 0; i < 20; i++) backOff.Next("nobody answers", refused: false);
        Assert.Equal(BackOff.Longest, backOff.Next("nobody answers", refused: false));
        backOff.Cancel();
        Assert.Equal(BackOff.First, backOff.Next("nobody answers", refused: false));
        Assert.Equal(BackOff.First * 2, backOff.Next("nobody answers", refused: false));
        Assert.Equal(BackOff.First, backOff.Next("another cluster", refused: true));
    }

    [Fact]
    [Trait("Guarantee", "G22")]
    public void The_wait_stays_within_its_limit()
    {
        var backOff = new BackOff();
        for (int i = 0; i < 100; i++)
        {
            Assert.InRange(backOff.Next("silence", refused: false), BackOff.First, BackOff.Longest);
        }

        for (int i = 0; i < 100; i++)
        {
            Assert.InRange(backOff.Next("refused", refused: true), BackOff.First, BackOff.LongestRefused);
        }
    }
}
