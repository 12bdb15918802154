using Xunit;

namespace Cluster.Shards.Tests.Batches.Forwarding;

/// <summary>Whom a node asks while it has commands for a shard and no leader.</summary>
public sealed class LeaderProbeTests : IShardPeers
{
    private readonly List<Guid> _asked = [];

    [Fact]
    public void The_last_known_leader_is_asked_although_the_list_of_replicas_lacks_it()
    {
        var (self, replica, leader) = (Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid());
        var sender = new ForwardSender(shard: 0, self, this, new ShardSettings(), firstStream: 1, TimeProvider.System);
        sender.SetReplicas([self, replica]);
        sender.LeaderIs(leader, term: 2, now: 0);
        sender.NoLeader(term: 2);
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Get, "a"u8, default);
        sender.Enqueue(batch);

        sender.Tick(now: 0);

        Assert.Equal([leader, replica], _asked);
    }

    void IShardPeers.Send(Guid to, int shard, IShardMessage message) => _asked.Add(to);
}
