using Akka.TestKit.Xunit2;
using Cluster.Shards.Batches;
using Xunit;

namespace Cluster.Shards.Tests.Support;

/// <summary>Waits for shard tests. Each waits for an event, so the timeout matters only on a failure.</summary>
public abstract class ShardTestKit(string config = "") : TestKit(config)
{
    protected static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    // The kit's own intervals are a tenth of the wait for conditions, 100 ms for assertions.
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(20);

    protected Task Until(Func<bool> condition) => AwaitConditionAsync(() => Task.FromResult(condition()), Patience, Look);

    protected Task UntilHolds(Action assertion) => AwaitAssertAsync(assertion, Patience, Look);

    protected Task UntilHolds(Func<Task> assertion) => AwaitAssertAsync(assertion, Patience, Look);

    /// <summary>The current leader. A pause of the machine may depose it at any time.</summary>
    private protected async Task<TestShardNode> LeaderOf(TestShards shards)
    {
        TestShardNode? leader = null;
        await Until(() => (leader = shards.Leader) is not null);
        return leader!;
    }

    /// <summary>CLUSTER TRANSFER, repeated until it succeeds.</summary>
    private protected Task MoveLeader(TestShardNode to) => UntilHolds(async () =>
        Assert.Equal("OK", await to.Client().One(0, batch => batch.Add(CommandKind.Transfer, to.Id.ToByteArray(bigEndian: true)))));
}
