using Akka.Event;
using Cluster.Actors.Moves;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology;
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
}
