using Cluster.Shards.Slots;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Slots;

namespace Cluster.Simulation.Clients;

/// <summary>
/// Creates and drops the slots of change feeds on all shards, most often during a pause. It reads a shard only after its seal, so some
/// slots are lost. Once the faults have stopped, it only drops. The slots are of the kind that causes no notes, which no checker knows.
/// </summary>
internal sealed class FeedClient(SimulatedWorld world, SimulationRandom random)
{
    private const int SlotsMax = 3;

    private readonly HashSet<string> _dropped = [];
    private int _created;

    public void Start() => world.Loop.After(random.Around(5_000), Step);

    private void Step()
    {
        Start();
        var shard = random.Pick(world.Shards);
        if (shard.Leader is not { } leader)
            return;
        if (leader.Local.Store.CommitLsn < shard.Checker.Committed.Last.Lsn || random.Chance(0.005))
            Advance(shard, leader);
        if (!random.Chance(world.Moves!.Checker.IsPaused(shard.Id) ? 0.15 : 0.02))
            return;
        var slots = FeedSlots.In(leader.Local.Store.ReplicationSlots.Newest);
        if (world.Faults.IsActive && random.Below(SlotsMax) >= slots.Length)
            leader.Ask(new CreateSlot($"feed{++_created}", ReplicationSlotKind.Archiver, Lsn.None));
        else if (slots.Length > 0)
            Drop(leader, random.Pick(slots).Name);
    }

    private void Drop(SimulatedReplica leader, string name)
    {
        _dropped.Add(name);
        leader.Ask(new DropSlot(name));
    }

    /// <summary>Most often at a new leader, which does not know yet what is committed.</summary>
    private void Advance(ShardGroup shard, SimulatedReplica leader)
    {
        var last = shard.Checker.Committed.Last;
        if (!world.Faults.IsActive || leader.Core!.Term < last.Term || shard.Slots.Feeds is not [.., var slot])
            return;
        var through = shard.Slots.Consumed[slot.Created] = world.Moves!.Checker.IsSealed(shard.Id) ? last.Lsn : Lsn.None;
        leader.Ask(new AdvanceSlot(slot.Name, through), reply =>
        {
            if (reply is SlotAnswer { Verdict: SlotVerdict.NoSuchSlot } && !_dropped.Contains(slot.Name))
                world.Fail($"{leader}: denies slot {slot.Name}, which is committed");
            if (reply is SlotAnswer { Verdict: SlotVerdict.Done }
                && Array.Exists(shard.Slots.Feeds, feed => feed.Name == slot.Name && feed.IsValid && feed.Restart <= through))
                world.Fail($"{leader}: confirms the end of slot {slot.Name} before that is committed");
        });
    }
}
