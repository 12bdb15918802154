using Cluster.Commands.Placement;
using Cluster.Shards.Resharding;
using Cluster.Shards.Status;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Nodes;

/// <summary>Replaces the actor around the product's <see cref="MoveDriver"/>. It also asks whether parents may go.</summary>
internal sealed class SimulatedMover(SimulatedWorld world, NodeProcess process, ShardDirectory directory) : IShardLogger
{
    private readonly ChildCopies _copies = new(process.Router);
    private (int Move, MoveClient Client)? _driver;
    private ShardLeadership? _leadership;

    private SimulatedNode Node => process.Node;

    public void Review()
    {
        var (map, checker) = (Node.Layout!.Map, world.Moves!.Checker);
        if (_driver is var (move, client) && (!map.IsMoving || move != map.Moves))
        {
            world.Loop.After(world.Faults.Sometimes(0.5) ? world.Random.Around(500_000) : 0, client.Stop);
            (_driver, _leadership) = (null, null);
        }

        if (map.IsMoving && directory[map.Parents[0]].Leadership is var now && now.Leader == Node.Id && now != _leadership)
            _ = RunAsync(Node.Layout, _leadership = now);
        foreach (int parent in map.Running.Where(shard => map.Is(shard, ShardLife.Retired) && !checker.IsReleased(shard)))
        {
            if (directory[parent].State == ShardState.Leading && _copies.AreDurable(parent))
                checker.Released(parent);
        }
    }

    public void Write(Akka.Event.LogLevel level, Exception? cause, string template, params object?[] fields)
    {
        world.Coverage.CopiesBroken += template.Contains("again", StringComparison.Ordinal) ? 1 : 0;
        world.Coverage.CopiesResumed += template.Contains("keeps the keys", StringComparison.Ordinal) ? 1 : 0;
        world.Trace(Node, $"{IShardLogger.TextOf(template, fields)}");
    }

    private async Task RunAsync(ShardLayout first, ShardLeadership leadership)
    {
        var client = _driver?.Client ?? new MoveClient(
            process.Router, Node.Clock, next => world.Loop.After(world.Random.Around(200), new Step(process, next))) { Logger = this };
        _driver = (first.Map.Moves, client);
        world.Coverage.Drivers++;
        try
        {
            var driver = new MoveDriver(
                client, first.Map, () => Node.Layout!.Map.Moves == first.Map.Moves ? Node.Layout : first,
                () => directory[first.Map.Parents[0]].Leadership == leadership, world.Moves!.Settings, this)
            {
                RecordReason = async reason =>
                {
                    await client.PauseAsync(TimeSpan.FromMicroseconds(world.Random.Around(100_000))).ConfigureAwait(false);
                    world.Moves.Refused(first.Map.Moves, reason);
                },
            };
            string? cancellation = await driver.RunAsync().ConfigureAwait(false);
            world.Loop.After(world.Random.Around(20_000), new Step(process, () => world.Moves.Ended(first.Map.Moves, cancellation)));
        }
        catch (OperationCanceledException)
        {
            _leadership = _driver?.Client == client && _leadership == leadership ? null : _leadership;
        }
        catch (Exception failure)
        {
            world.Loop.After(0, () => world.Fail($"node {Node.Index}: its driver fails: {failure.Message}", failure));
        }
    }

    private sealed class Step(NodeProcess process, Action next) : SimulationEvent
    {
        public override void Run()
        {
            if (process.MayRun(this))
                next();
        }
    }
}
