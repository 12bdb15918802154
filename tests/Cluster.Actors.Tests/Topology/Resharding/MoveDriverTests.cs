using Akka.Event;
using Cluster.Actors.Moves;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology;
using Cluster.Storage.Keys;
using Xunit;

namespace Cluster.Actors.Tests.Topology.Resharding;

public sealed class MoveDriverTests
{
    [Fact]
    public async Task A_driver_does_not_repeat_the_beginning_of_an_attempt_once_its_node_is_deposed()
    {
        var router = new ShardRouter(1, new ShardSettings(), TimeProvider.System);
        var layout = new ShardLayout(router.Map.WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]));
        var (client, queue, requests) = (new MoveClient(router, TimeProvider.System, static next => next()), router.QueueOf(0), 0);
        queue.Attach(() =>
        {
            queue.BeginDrain();
            while (queue.TryTake(out var batch))
            {
                if (++requests > 1) client.Stop();
                batch.Reject("TRYAGAIN no leader"u8);
            }
        });
        var driver = new MoveDriver(
            client, layout.Map, () => layout, leads: () => requests == 0, MoveSettings.Default, new ShardJournal(NoLogger.Instance, 0));
        await Assert.ThrowsAsync<OperationCanceledException>(driver.RunAsync);
        Assert.Equal(1, requests);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_deposed_driver_cancels_its_move_only_while_no_other_attempt_has_begun(bool isReplaced)
    {
        var router = new ShardRouter(1, new ShardSettings(), TimeProvider.System);
        var layout = new ShardLayout(router.Map.WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]));
        var (client, queue, requests) = (new MoveClient(router, TimeProvider.System, static next => next()), router.QueueOf(0), 0);
        queue.Attach(() =>
        {
            queue.BeginDrain();
            while (queue.TryTake(out var batch))
            {
                var mark = new MoveMark(MovePhase.Moving, Move: 1, Attempt: ++requests > 2 && isReplaced ? 9 : 5);
                if (requests == 2) batch.SetError(0, "ERR the value is gone");
                else new MoveReply(mark, 0, 0).SetIn(batch);
                batch.Complete();
            }
        });
        string? recorded = null;
        var driver = new MoveDriver(
            client, layout.Map, () => layout, leads: () => requests == 0, MoveSettings.Default, new ShardJournal(NoLogger.Instance, 0))
        {
            RecordReason = reason => Task.FromResult(recorded = reason),
        };

        await Assert.ThrowsAsync<OperationCanceledException>(driver.RunAsync);

        Assert.Equal(isReplaced ? null : "shard 0 has answered: ERR the value is gone", recorded);
    }
}
