using Xunit;

namespace Cluster.Actors.Tests;

public sealed class LeadershipTransferQueueTests
{
    [Theory]
    [InlineData(3, 1)]
    [InlineData(8, 1)]
    [InlineData(341, 11)]
    [Trait("Guarantee", "G25")]
    public void A_stopping_node_transfers_only_a_few_leaderships_at_a_time(int leads, int atOnce)
    {
        var queue = new LeadershipTransferQueue(Enumerable.Range(0, leads));
        Assert.Equal(atOnce, queue.AtOnce);
        int started = 0, ended = 0;
        while (!queue.IsDone)
        {
            while (queue.TryStart(out int shard)) Assert.Equal(started++, shard);
            Assert.InRange(started - ended, 1, atOnce);
            ended++;
            queue.Ended();
        }

        Assert.Equal(leads, ended);
        Assert.InRange((leads + atOnce - 1) / atOnce, 1, LeadershipTransferQueue.RoundsMax);
    }

    [Fact]
    [Trait("Guarantee", "G25")]
    public void An_overdue_transfer_does_not_block_the_next_one()
    {
        var queue = new LeadershipTransferQueue([0, 1, 2]);
        Assert.True(queue.TryStart(out _));
        Assert.False(queue.TryStart(out _));
        queue.Overdue();
        Assert.True(queue.TryStart(out _));
        Assert.False(queue.TryStart(out _));
        queue.Ended();
        Assert.True(queue.TryStart(out _));
        queue.Ended();
        Assert.False(queue.IsDone);
        queue.Ended();
        Assert.True(queue.IsDone);
    }

    [Fact]
    public void A_node_that_leads_nothing_has_nothing_to_transfer() => Assert.True(new LeadershipTransferQueue([]).IsDone);
}
