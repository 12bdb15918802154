using Cluster.Actors.Shards;
using Cluster.Node.Hosting;
using Xunit;

namespace Cluster.Node.Tests.Hosting;

public class CertificateRenewalTests
{
    private readonly ShardQueue _queue = new(0, batchesMax: 2, bytesMax: 1 << 20);
    private readonly Owner _owner = new();

    [Fact]
    public void Two_nodes_never_share_a_turn_whenever_their_files_change()
    {
        var random = new Random(1);
        for (int i = 0; i < 1_000; i++)
        {
            int nodes = random.Next(2, 10);
            var turns = Enumerable.Range(0, nodes).Select(place =>
            {
                var now = DateTimeOffset.UnixEpoch.AddSeconds(random.NextDouble() * 60);
                var wait = CertificateRenewal.UntilTurn(place, nodes, now);
                Assert.InRange(wait.TotalSeconds, 0, 5 * nodes);
                return now + wait;
            }).Order().ToArray();
            Assert.All(turns.Zip(turns.Skip(1)), pair => Assert.True(pair.Second - pair.First >= TimeSpan.FromSeconds(5)));
        }
    }

    [Fact]
    public void A_paused_queue_keeps_batches_in_order_for_the_next_actor()
    {
        Action former = () => { };
        _queue.Attach(former);
        Assert.True(_queue.TryPut(Batch()));
        Assert.True(_queue.TryTake(out var underWay));
        _queue.Pause();
        CommandBatch first = Batch(), second = Batch();
        Assert.True(_queue.TryPut(first));
        Assert.False(_queue.TryTake(out _));
        Assert.Equal(1, _queue.Unanswered);
        underWay.Complete();
        Assert.Equal(0, _queue.Unanswered);
        _queue.Detach(former);
        Assert.True(_queue.TryPut(second));
        Assert.False(_queue.TryPut(Batch()));

        var taken = new List<CommandBatch>();
        _queue.Attach(() =>
        {
            while (_queue.TryTake(out var batch)) taken.Add(batch);
        });
        Assert.Empty(taken);
        _queue.Resume();
        Assert.Equal([first, second], taken);
    }

    [Fact]
    public void Batches_are_answered_if_no_actor_has_come_by_the_end_of_a_pause()
    {
        _queue.Pause();
        Assert.True(_queue.TryPut(Batch()));
        _queue.Resume();
        Assert.Equal(1, _owner.Answers);
        Assert.False(_queue.TryPut(Batch()));
    }

    private CommandBatch Batch()
    {
        var batch = CommandBatch.Rent();
        batch.Owner = _owner;
        batch.Add(CommandKind.Get, "key"u8);
        return batch;
    }

    private sealed class Owner : IBatchOwner
    {
        public int Answers { get; private set; }

        public void Completed(CommandBatch batch) => Answers++;
    }
}
