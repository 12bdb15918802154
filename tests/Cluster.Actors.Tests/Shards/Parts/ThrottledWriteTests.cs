using Cluster.Actors.Shards;
using Xunit;

namespace Cluster.Actors.Tests.Shards;

public sealed class ThrottledWriteTests() : PartTestKit(new ShardSettings { QuorumWritersBytesPerSecond = 100 })
{
    [Fact]
    public void A_write_that_a_slow_quorum_has_held_is_rejected_before_too_little_time_is_left_for_its_commit()
    {
        Lead();
        Parts.Executor.Execute(Batch(CommandKind.Set, "uncommitted"u8, new byte[8000]));
        for (int tick = 0; tick < 12; tick++)
        {
            Node.Advance(seconds: 0.25);
            Parts.Throttle.Update(slowestResync: null, Now);
        }

        while (Parts.Throttle.MayWrite()) Parts.Executor.Execute(Batch(CommandKind.Set, "admitted"u8, new byte[8000]));
        Parts.Executor.Execute(Batch(CommandKind.Set, "held"u8, "value"u8));
        Parts.Executor.Tick(Now + 2_400_000);
        Assert.DoesNotContain(Replies, TestClient.IsRefusal);
        Parts.Executor.Tick(Now + 2_600_000);
        Assert.Single(Replies, TestClient.IsRefusal);
        Assert.False(Store.Find("held"u8).Found);
    }
}
