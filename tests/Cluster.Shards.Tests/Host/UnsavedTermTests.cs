using Xunit;

namespace Cluster.Shards.Tests.Host;

/// <summary>A replica begins an election, fails to save its term, and is reopened in the term before.</summary>
public sealed class UnsavedTermTests : IShardPeers
{
    [Theory]
    [InlineData(2, true)]
    [InlineData(1, false)]
    public void Commands_go_to_the_last_leader_again_but_to_no_earlier_one(long term, bool isFollowed)
    {
        var leader = Guid.NewGuid();
        var sender = new ForwardSender(
            shard: 0, Guid.NewGuid(), this, new ShardSettings(), firstStream: 1, TimeProvider.System);
        sender.LeaderIs(leader, term: 2, now: 0);
        sender.NoLeader(term: 3);
        sender.ForgetElections();
        sender.LeaderIs(leader, term, now: 0);
        Assert.Equal(isFollowed, sender.Leader == leader);
    }

    void IShardPeers.Send(Guid to, int shard, IShardMessage message) => Assert.Fail("no command is queued");
}
