using Cluster.Platform.Checksums;
using Cluster.Shards.Slots;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Slots;

namespace Cluster.Simulation.Clients;

/// <summary>
/// A consumer of one shard's log, such as the archiver. It creates a replication slot, reads records and advances the slot.
/// Sometimes it stays away until the slot is invalidated, or drops the slot. Then it starts again.
/// </summary>
internal sealed class SlotHolder(SimulatedWorld world, SimulationRandom random, ShardGroup shard)
{
    public const string Name = "archive";

    private ReplicationSlot? _slot;

    public void Start() => world.Loop.After(random.Chance(0.03) ? random.Between(1_000_000, 8_000_000) : random.Around(400_000), Step);

    private void Step()
    {
        Start();
        if ((random.Chance(0.8) ? shard.Leader : random.Pick(world.Nodes).Find(shard)) is not { } replica)
            return;
        if (_slot is not { } slot)
            replica.Ask(new CreateSlot(Name, ReplicationSlotKind.Archiver, Lsn.None), reply => Created(replica, (SlotAnswer)reply));
        else if (random.Chance(0.03))
            Drop(replica);
        else
            replica.Ask(new ReadRecords(shard.Slots.Consumed[slot.Created], 4096), reply =>
                Consume(replica, slot, (CommittedRecords)reply));
    }

    private void Drop(SimulatedReplica replica)
    {
        _slot = null;
        replica.Ask(new DropSlot(Name));
    }

    private void Created(SimulatedReplica replica, SlotAnswer answer)
    {
        if (answer.Verdict == SlotVerdict.Invalidated)
            Drop(replica);
        if (answer is not { Verdict: SlotVerdict.Done, Slot: { } slot })
            return;
        shard.Slots.CreationConfirmed(replica, slot);
        shard.Slots.Consumed.TryAdd(slot.Created, slot.Restart - 1);
        _slot = slot;
    }

    private void Consume(SimulatedReplica replica, ReplicationSlot slot, CommittedRecords records)
    {
        using (records)
        {
            if (records.Verdict == ReadVerdict.Released)
                shard.Slots.ReadFailed(replica, slot, records.After);
            else if (records.Last > records.After)
                CheckCommitted(replica, records);
        }

        var through = shard.Slots.Consumed[slot.Created] = Lsn.Max(shard.Slots.Consumed[slot.Created], records.Last);
        replica.Ask(new AdvanceSlot(Name, through, slot.Created), reply =>
        {
            if (reply is SlotAnswer { Verdict: SlotVerdict.Invalidated or SlotVerdict.NoSuchSlot })
                _slot = null;
            else if (reply is SlotAnswer { Verdict: SlotVerdict.Done, Slot: { } advanced })
                shard.Slots.AdvanceConfirmed(replica, advanced);
        });
    }

    private void CheckCommitted(SimulatedReplica replica, CommittedRecords records)
    {
        world.Coverage.SlotReads++;
        var committed = shard.Checker.Committed;
        ulong digest = committed[records.After].Digest;
        for (var rest = records.Bytes.Span; RecordView.TryParse(rest, out var record); rest = rest[record.Length..])
            digest = XxHash64.Compute(record.Bytes, digest);
        if (records.Last > committed.Last.Lsn || digest != committed[records.Last].Digest)
            world.Fail($"{replica}: gives a consumer records after {records.After} that are not the committed ones");
    }
}
