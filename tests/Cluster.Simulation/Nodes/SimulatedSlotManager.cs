using Cluster.Shards.Retention;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Nodes;

/// <summary>
/// Replaces the actor around the product's <see cref="SlotRetention"/>. It dies and comes back without its memory, and its orders arrive
/// late, twice or never.
/// </summary>
internal sealed class SimulatedSlotManager(SimulatedWorld world, NodeProcess process, ShardDirectory directory) : ISlotEffects
{
    private SlotRetention? _retention;
    private long _deadUntil;

    public void Tick()
    {
        if (world.Faults.IsActive && world.Loop.Now < _deadUntil)
            return;
        (_retention ??= new SlotRetention(directory, this)).Review(world.Settings.Slots.Current, process.Node.Clock.Now);
        if (!world.Faults.Sometimes(0.01))
            return;
        world.Coverage.SlotManagersDied++;
        (_retention, _deadUntil) = (null, world.Loop.Now + world.Random.Around(3_000_000));
        world.Trace(process.Node, $"its slot manager is dead until {_deadUntil / 1e6}");
    }

    public void Send(int shard, SlotRequest request)
    {
        if (request is InvalidateSlot order)
            ReplicaOf(shard).Shard.Slots.Ordered(ReplicaOf(shard), order.Seen.Slot);
        if (!world.Faults.Sometimes(0.5))
            Deliver(shard, request);
        if (world.Faults.Sometimes(0.5))
            world.Loop.After(world.Random.Around(2_000_000), () => Deliver(shard, request));
    }

    public void Alarm(int shard, SlotStatus standing)
    {
        world.Trace(ReplicaOf(shard), $"{SlotAlarm.Describe(standing, shard)}");
        ReplicaOf(shard).Shard.Slots.Alarmed(standing.Slot);
    }

    public void Record(int shard, SlotEventKind kind, SlotStatus standing) => world.Coverage.SlotEvents++;

    private SimulatedReplica ReplicaOf(int shard) => process.Replicas[shard == ShardId.Meta ? ^1 : shard];

    private void Deliver(int shard, SlotRequest request) => ReplicaOf(shard).Ask(request, reply =>
    {
        if (reply is not SlotAnswer answer)
            return;
        world.Coverage.SlotOrdersOutdated += answer.Verdict == SlotVerdict.Outdated ? 1 : 0;
        _retention?.Answered(answer);
    });

    void ISlotEffects.RecordDrop(SlotEvent last) => throw new InvalidOperationException("the simulation keeps no history");
}
