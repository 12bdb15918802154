using Cluster.Simulation.Clients;
using Cluster.Simulation.Scripts;
using Cluster.Storage.Keys;

namespace Cluster.Simulation.Bugs;

/// <summary>Leads to <see cref="SeamBug.ReadAfterSeal"/>, which random clients meet once in thousands of seeds.</summary>
internal static class StaleRead
{
    /// <summary>A child takes a write. Then a client reads that key on the parent's leader, whose node still has the old map.</summary>
    public static void AfterSplit(Script script)
    {
        var world = script.World;
        world.Moves!.Split(bytesPerSecond: 0);
        script.Until(() => world.Moves.Checker.IsSealed(script.Shard.Id));
        script.Until(() => world.Shards[1..].All(static child => child.Checker.Committed.Last.Mark?.Phase == MovePhase.Open));
        var key = world.Clients.NewKey(0, KeyWorkload.Register);
        script.Execute(script.Followers[0].Node, key, OperationKind.Set)();
        script.Execute(script.Leader.Node, key, OperationKind.Get)();
    }
}
