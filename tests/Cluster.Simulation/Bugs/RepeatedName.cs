using Cluster.Shards.Batches.Sessions;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Scripts;
using Cluster.Storage.Sessions;

namespace Cluster.Simulation.Bugs;

/// <summary>Leads to <see cref="SeamBug.SessionOfParentAccepted"/>, which random clients meet once in thousands of seeds.</summary>
internal static class RepeatedName
{
    /// <summary>A parent applies the first write of a session. After a split, its client repeats that write in each child.</summary>
    public static void AfterSplit(Script script)
    {
        var (world, node) = (script.World, script.Leader.Node);
        var operation = world.Clients.NewOperation(world.Clients.NewKey(0, KeyWorkload.Register), OperationKind.Set);
        var name = new NamedWrite(SessionId.Create(node.Process!.Clocks.Hybrid.NextBirth(), 1), 1);
        world.Clients.NamedSessions.Add(name.Session);
        script.Send(node, Fill)();

        world.Moves!.Split(bytesPerSecond: 0);
        script.Until(() => world.Moves.IsSettled);
        int answered = 0;
        foreach (var child in world.Shards[1..])
            _ = script.Send(node, Fill, _ => answered++, child);
        script.Until(() => answered == 2);

        void Fill(CommandBatch batch)
        {
            ValueCodec.Add(batch, operation);
            batch.Attempt.NameWrite(name);
        }
    }
}
