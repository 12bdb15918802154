using Cluster.Actors.Moves;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Nodes;

/// <summary>Replaces the actor around the product's <see cref="MoveDriver"/>. A deposed driver often goes on for a while.</summary>
internal sealed class SimulatedMover(SimulatedWorld world, NodeProcess process, ShardDirectory directory) : IShardJournal
{
    private (int Move, MoveClient Client)? _driver;

    private SimulatedNode Node => process.Node;

    public void Review()
    {
        var layout = Node.Layout!;
        var leader = layout.Map.IsMoving ? directory[layout.Map.Parents[0]].Leadership.Leader : Guid.Empty;
        if (_driver is var (move, client) && (move != layout.Map.Moves || (leader is not null && leader != Node.Id)))
        {
            world.Loop.After(world.Faults.Sometimes(0.5) ? world.Random.Around(500_000) : 0, client.Stop);
            _driver = null;
        }

        if (_driver is null && leader == Node.Id)
            _ = RunAsync(layout);
    }

    public void Write(Akka.Event.LogLevel level, Exception? cause, string template, params object?[] fields)
    {
        world.Coverage.CopiesBroken += template.Contains("again", StringComparison.Ordinal) ? 1 : 0;
        world.Trace(Node, $"{ShardJournal.TextOf(template, fields)}");
    }

    private async Task RunAsync(ShardLayout first)
    {
        var client = new MoveClient(
            process.Router, Node.Clock, next => world.Loop.After(world.Random.Around(200), new Step(process, next)));
        _driver = (first.Map.Moves, client);
        world.Coverage.Drivers++;
        try
        {
            var driver = new MoveDriver(
                client, first.Map, () => Node.Layout!.Map.Moves == first.Map.Moves ? Node.Layout : first,
                () => directory[first.Map.Parents[0]].Leadership.Leader == Node.Id, world.Moves!.Settings, this);
            string? cancellation = await driver.RunAsync().ConfigureAwait(false);
            world.Loop.After(world.Random.Around(20_000), new Step(process, () => world.Moves.Ended(first.Map.Moves, cancellation)));
        }
        catch (OperationCanceledException)
        {
            _driver = _driver?.Client == client ? null : _driver;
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
