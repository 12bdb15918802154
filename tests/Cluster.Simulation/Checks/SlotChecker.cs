using Cluster.Shards.Slots;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Slots;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Checks replication slots against the committed slot table. A creation is confirmed only after its commit. A slot advances only over
/// records that its holder has. No replica releases a record that a valid slot needs. An invalidation follows an alarm and an
/// order, and a late order does not hit a slot that has caught up.
/// </summary>
internal sealed class SlotChecker(SimulatedWorld world, ShardGroup shard)
{
    private readonly HashSet<(string Name, Lsn Created)> _alarmed = [], _ordered = [];

    /// <summary>The restart LSN that the leader of a term has confirmed to the holder of an external slot.</summary>
    private readonly Dictionary<(Term Term, Lsn Created), Lsn> _confirmed = [];

    private ReplicationSlotTable _table = ReplicationSlotTable.Empty;

    public ReplicationSlot[] Feeds => FeedSlots.In(_table);

    /// <summary>By the LSN that created an external slot: the last record that its holder has.</summary>
    public Dictionary<Lsn, Lsn> Consumed { get; private set; } = [];

    /// <summary>An unsafe recovery may lose the record that allowed a release. The log is then missing below this LSN.</summary>
    private Lsn ReleasedBeforeRecovery { get; set; }

    public void Inherit(SlotChecker before, Lsn survivorsLast)
    {
        _ordered.UnionWith(before._ordered);
        (Consumed, ReleasedBeforeRecovery) = (
            before.Consumed.Where(slot => slot.Key <= survivorsLast).ToDictionary(),
            Lsn.Min(before._table.Floor, survivorsLast.Next));
    }

    public void Alarmed(ReplicationSlot slot) => _alarmed.Add((slot.Name, slot.Created));

    public void Ordered(SimulatedReplica replica, ReplicationSlot slot)
    {
        if (!_alarmed.Contains((slot.Name, slot.Created)))
            world.Fail($"{replica}: is ordered to invalidate slot {slot.Name} before any alarm");
        _ordered.Add((slot.Name, slot.Created));
    }

    public void AdvanceConfirmed(SimulatedReplica replica, ReplicationSlot slot)
    {
        if (replica.Local.Store.ReplicationSlots.Newest.Find(slot.Name) is { IsValid: true } newest && newest.Created == slot.Created)
            _confirmed[(replica.Core!.Term, slot.Created)] = slot.Restart;
    }

    public void Apply(SeenRecord record)
    {
        if (record.Kind == RecordKind.ReplicationSlots)
            _table = _table.Apply(record.Lsn, record.Timestamp, record.Payload);
    }

    public void Committed(SimulatedReplica replica, SeenRecord record)
    {
        var before = _table;
        Apply(record);
        if (before == _table)
            return;
        foreach (var slot in _table.Slots)
        {
            if (before.Find(slot.Name) is not { } old || old.Created != slot.Created)
                world.Coverage.SlotsCreated++;
            else if (old.IsValid && !slot.IsValid)
                CheckInvalidation(replica, record, slot);
            else if (slot.Restart > old.Restart)
                CheckAdvance(replica, record, slot);
        }

        world.Coverage.SlotsDropped += before.Slots.Count(slot => _table.Find(slot.Name)?.Created != slot.Created);
    }

    public void CreationConfirmed(SimulatedReplica replica, ReplicationSlot slot)
    {
        if (!shard.Checker.Committed.Contains(replica.Checker.Log[slot.Created]))
            world.Fail($"{replica}: confirms slot {slot.Name} before its record {slot.Created} is committed");
    }

    public void CheckRetention(SimulatedReplica replica)
    {
        var first = replica.Local.Store.FirstLsn;
        if (first > _table.Floor && first > ReleasedBeforeRecovery)
            world.Fail($"{replica}: its log starts at {first}, but a slot needs it from {_table.Floor}");
    }

    /// <summary>The replica has replied that the record after the holder's position is released.</summary>
    public void ReadFailed(SimulatedReplica replica, ReplicationSlot slot, Lsn after)
    {
        if (_table.Find(slot.Name) is { IsValid: true } now && now.Created == slot.Created
            && after.Next >= Lsn.Max(now.Restart, ReleasedBeforeRecovery))
            world.Fail($"{replica}: has released record {after.Next}, which slot {slot.Name} needs");
    }

    private void CheckInvalidation(SimulatedReplica replica, SeenRecord record, ReplicationSlot slot)
    {
        world.Coverage.SlotsInvalidated++;
        if (world.Moves?.Checker.IsFilling(shard.Id) == true && FeedSlots.Is(slot))
            return; // A child inherits its parent's loss.
        if (!_ordered.Contains((slot.Name, slot.Created)))
            world.Fail($"{replica}: record {record.Lsn} invalidates slot {slot.Name} without an order");
        long held = record.Lsn - Lsn.Max(slot.Restart, _confirmed.GetValueOrDefault((record.Term, slot.Created)));
        if (slot.Invalidation == SlotInvalidation.HorizonRecords && held <= world.Settings.Slots.Current.Others.Records)
            world.Fail($"{replica}: record {record.Lsn} invalidates slot {slot.Name}, which holds only {held} records");
    }

    private void CheckAdvance(SimulatedReplica replica, SeenRecord record, ReplicationSlot slot)
    {
        world.Coverage.SlotsAdvanced++;
        var last = shard.Checker.Committed[slot.Restart - 1];
        bool isHeld = slot.Kind == ReplicationSlotKind.Replica
            ? (last.EverDurableOn & (1 << SimulatedWorld.IndexOf(slot.Node))) != 0
            : last.Lsn <= Consumed.GetValueOrDefault(slot.Created);
        if (!isHeld)
            world.Fail($"{replica}: record {record.Lsn} advances a slot past record {last.Lsn}, which its holder lacks");
    }
}
