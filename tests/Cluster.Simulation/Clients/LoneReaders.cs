using Cluster.Simulation.World;

namespace Cluster.Simulation.Clients;

/// <summary>
/// Sends single GETs to the nodes that believe that they lead, often just when a SET of their key has been acknowledged. Connections
/// read those themselves, and the links confirm them. The other clients' pipelines and large values seldom take that path.
/// </summary>
internal sealed class LoneReaders(SimulatedWorld world, SimulationRandom random)
{
    private HistoryKey? _key;

    public void Start()
    {
        if (world.Clients.IsCalm)
            return;
        // A write would wake a shard that the other clients leave to park.
        Send(world.Clients.RestMicros == 0 && random.Chance(0.2) ? OperationKind.Set : OperationKind.Get);
        world.Loop.After(random.Around(random.Chance(0.5) ? 1_000 : 100_000), Start);
    }

    private void Send(OperationKind kind)
    {
        if (_key is not { IsFull: false, CheckedUntil: long.MaxValue })
            _key = world.Clients.NewKey(random.Below(world.DataShards), KeyWorkload.Register);
        var shard = world.Shards[_key.Shard];
        var leaders = Array.FindAll(world.Nodes, node => node.IsCurrent && node.Find(shard) is { Core.IsLeading: true });
        if (leaders is [])
            return;
        var connection = new Connection(world, random.Pick(leaders).Process!);
        var (operation, batch) = (world.Clients.NewOperation(_key, kind), CommandBatch.Rent());
        operation.ValueBytes = sizeof(long);
        _key.Add(operation);
        (batch.Session, batch.Policy) = (connection.Session, WritePolicy.Quorum);
        ValueCodec.Add(batch, operation);
        new ClientBatch(world, connection, _key.Shard, batch, replies =>
        {
            world.Clients.Complete(operation, world.Clients.OutcomeOf(operation, replies, 0), replies, 0);
            for (int reads = kind == OperationKind.Set ? 2 : 0; reads > 0; reads--)
                world.Loop.After(1 + random.Around(300), () => Send(OperationKind.Get));
        }).Send();
    }
}
