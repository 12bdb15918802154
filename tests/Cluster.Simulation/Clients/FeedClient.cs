using Cluster.Actors.Slots;
using Cluster.Simulation.World;
using Cluster.Storage;
using Cluster.Storage.Slots;

namespace Cluster.Simulation.Clients;

/// <summary>
/// Creates and drops the slots of change feeds on all shards, most often just before a seal. It reads none, so some are lost. Once the
/// faults have stopped, it only drops.
/// </summary>
internal sealed class FeedClient(SimulatedWorld world, SimulationRandom random)
{
    private const int SlotsMax = 3;

    private int _created;

    public void Start() => world.Loop.After(random.Around(5_000), Step);

    private void Step()
    {
        Start();
        var shard = random.Pick(world.Shards);
        if (!(world.Moves!.Checker.IsPaused(shard.Id) || random.Chance(0.02)) || shard.Leader is not { } leader)
            return;
        var slots = FeedSlots.In(leader.Local.Store.ReplicationSlots.Newest);
        if (world.Faults.IsActive && random.Below(SlotsMax) >= slots.Length)
            leader.Ask(new CreateSlot($"feed{++_created}", ReplicationSlotKind.Consumer, Lsn.None));
        else if (slots.Length > 0)
            leader.Ask(new DropSlot(random.Pick(slots).Name));
    }
}
