using Cluster.Commands.Protocol;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Clients;

/// <summary>
/// Renames a list with pages while a move scans its shard, so that the scan may miss its head. No history follows it, but the checks of
/// pages and copies do. Its names have one hash slot, and are negative as numbers.
/// </summary>
internal sealed class RenamingClient(SimulatedWorld world, SimulationRandom random)
{
    private static readonly string[] Names = ["{r}\u0080", "{r}\u0081"];

    private int _left;

    public void Fill() => Send(() => { }, "RPUSH", Names[0], new string('r', 201), new string('s', 201));

    /// <summary>A child was wiped, so the scan begins soon.</summary>
    public void Burst()
    {
        bool isIdle = _left == 0;
        _left = 12;
        if (isIdle)
            world.Loop.After(random.Around(2_000), Rename);
    }

    private void Rename()
    {
        if (--_left > 0)
            Send(() => world.Loop.After(random.Around(500), Rename), "RENAME", Names[_left % 2], Names[1 - _left % 2]);
    }

    private void Send(Action next, params string[] command)
    {
        if (world.Clients.IsCalm || world.Clients.Connect() is not { } connection)
        {
            next();
            return;
        }

        var batch = CommandBatch.Rent();
        CollectionCodec.Call(batch, command);
        batch.Session = connection.Session;
        new ClientBatch(world, connection, HashSlot.ToShard(HashSlot.Of("r"u8), world.DataShards), batch, replies =>
        {
            world.Coverage.Renames += replies?.ReplyBytes(0).StartsWith("+OK"u8) == true ? 1 : 0;
            next();
        }).Send();
    }
}
