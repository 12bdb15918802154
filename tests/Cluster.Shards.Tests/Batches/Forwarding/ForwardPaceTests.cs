using Xunit;

namespace Cluster.Shards.Tests.Batches.Forwarding;

/// <summary>A leader has rejected 33 streams in a row, as it does when each has a gap.</summary>
public sealed class ForwardPaceTests : IShardPeers
{
    private readonly List<(Guid To, long Stream)> _sent = [];
    private readonly Guid _leader = Guid.NewGuid();
    private readonly ForwardSender _sender;

    public ForwardPaceTests()
    {
        _sender = new ForwardSender(
            shard: 0, Guid.NewGuid(), this, new ShardSettings(), firstStream: 1, TimeProvider.System);
        _sender.LeaderIs(_leader, term: 2, now: 0);
        var batch = CommandBatch.Rent();
        batch.Add(CommandKind.Get, "a"u8, default);
        _sender.Enqueue(batch);
        for (int i = 0; i < 33; i++) Reject(now: 0);
    }

    [Fact]
    public void Further_streams_begin_one_per_interval()
    {
        _sender.Tick(now: 199_999);
        Assert.Equal(33, _sent.Count);
        _sender.Tick(now: 200_000);
        Reject(now: 200_000);
        Assert.Equal(34, _sent.Count);
        _sender.Tick(now: 400_000);
        Assert.Equal((35, _leader), (_sent.Count, _sent[^1].To));
    }

    [Fact]
    public void A_new_leader_gets_the_batch_at_once()
    {
        var next = Guid.NewGuid();
        _sender.LeaderIs(next, term: 3, now: 0);
        Assert.Equal((34, next), (_sent.Count, _sent[^1].To));
    }

    void IShardPeers.Send(Guid to, int shard, IShardMessage message)
    {
        _sent.Add((to, ((ForwardRequest)message).Stream));
        ((ForwardRequest)message).Release();
    }

    private void Reject(long now) =>
        _sender.Receive(_leader, new ForwardReply(_sent[^1].Stream, 1, ForwardOutcome.Refused, 2, _leader, batch: null, default), now);
}
