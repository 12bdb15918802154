using System.Runtime.InteropServices;
using Cluster.Actors.Shards.Core;
using Cluster.Actors.Slots;
using Cluster.Simulation.Clients;
using Cluster.Storage;
using Cluster.Storage.Slots;

namespace Cluster.Simulation.Replicas;

// Replication slots, as the shard's actor has them: the product's keeper decides, this records, and answers whoever holds one.
public sealed partial class ReplicaProcess
{
    private const long SlotMicros = 400_000;

    private readonly SlotKeeper _slots = new();
    private readonly List<SlotOperation> _slotOperations = [];
    private readonly List<SlotStanding> _slotNews = [];
    private readonly List<(Lsn Lsn, SlotHolder Holder, int GivenUp, ReplicationSlot Slot)> _slotAnswers = [];

    private sealed class SlotTimer(ReplicaProcess process) : ReplicaInput(process)
    {
        public override void Run()
        {
            if (Process.IsAlive && !Process.Node.Paused && !Process.Core.IsLeading)
                Process.PlanSlots(this);
            else
                base.Run();
        }

        protected override void Handle()
        {
            if (Process.Core.CanAppend && !Process.Core.Parked)
                Process.TendSlots();
            Process.PlanSlots(this);
        }
    }

    private void PlanSlots(SlotTimer timer) => _world.Loop.After(Node.Model.Random.Around(SlotMicros), timer);

    /// <summary>An archiver or consumer is here: it wants its slot, or what follows its position.</summary>
    public void Serve(SlotHolder holder)
    {
        GoOn();
        if (!Core.IsLeading)
            return;
        if (holder.Created.IsNone)
        {
            CreateSlot(holder);
            return;
        }

        if (Store.Slots.Committed.Find(holder.Name) is not { } slot || slot.Created != holder.Created)
            return; // A leader of the past, or one that does not know yet what is committed.
        if (!slot.IsValid)
        {
            holder.GiveUp();
            return;
        }

        // A new leader may have released what it knew, before a crash, to be needed no more; it learns that again once a record of its own is committed.
        if (Store.Base > holder.Through && (Core.Commit <= Store.Base || Store.IdentityAt(Core.Commit).Term < Core.Term || Store.Base <= Shard.Slots.ReleasedApart))
            return;
        if (Store.Base > holder.Through)
            _world.Fail($"shard {Shard.Index}, node {Node.Index}: leads with a log from {Store.Base.Next} on; slot {slot.Name} still needs {holder.Through.Next}");
        _world.Coverage.SlotReads++;
        holder.Takes(Core.Commit);
        _slots.Confirmed(slot, holder.Through, Core.Commit, Node.Hybrid.Now);
        if (!holder.IsDone || !Core.CanAppend)
            return;
        RecordSlots([SlotOperation.Drop(slot)]);
        holder.GiveUp();
    }

    private void CreateSlot(SlotHolder holder)
    {
        if (!Core.CanAppend)
            return;
        ReplicationSlot? existing = Store.Slots.Newest.Find(holder.Name);
        Lsn lsn = existing switch
        {
            // Its answer was lost, or this leader is replaced and does not know what became of the slot: a record proves that it is not.
            { IsValid: true } => RecordSlots([SlotOperation.Advance(existing, existing.Restart, existing.Confirmed, existing.LastSeen)]),
            null => RecordSlots([SlotOperation.Create(holder.Name, ReplicationSlotKind.Archiver)]),
            _ => RecordSlots([SlotOperation.Drop(existing), SlotOperation.Create(holder.Name, ReplicationSlotKind.Archiver)]),
        };
        if (lsn.IsNone)
            return;
        _slotAnswers.Add((lsn, holder, holder.SlotsGivenUp, _slots.Newest(Store.Slots.Newest.Find(holder.Name)!)));
    }

    private Lsn RecordSlots(ReadOnlySpan<SlotOperation> operations)
    {
        Lsn lsn = Store.AppendSlots(Core.Term, operations);
        if (lsn.IsNone)
            return lsn;
        Core.LeaderAppended(lsn, Now);
        Store.RequestFlush();
        return lsn;
    }

    private void TendSlots()
    {
        HearMembers();
        // A configuration that may be cut decides nothing that lasts longer than itself.
        Configuration? members = Core.Configuration.Lsn <= Core.Commit ? Core.Configuration : null;
        _slots.Decide(Store.Slots.Newest, members, Store.SlotLog, _world.SlotPolicy!, Now, Node.Hybrid.Now, _slotOperations, _slotNews);
        if (_slotOperations.Count > 0 && RecordSlots(CollectionsMarshal.AsSpan(_slotOperations)).IsNone)
            _slots.BeginLeading(Now);
        _slotOperations.Clear();
        _slotNews.Clear();
    }

    private void HearMembers()
    {
        long time = Node.Hybrid.Now;
        if (Core.Configuration.TryFind(Node.Id, out Member self))
            _slots.ReplicaAt(self, new SlotProgress(Core.Last, Core.Flushed, Core.Commit), time);
        for (int i = 0; i < Core.MemberCount; i++)
        {
            MemberView member = Core.MemberAt(i);
            if (member.EchoedAt > 0)
                _slots.ReplicaAt(member.Member, new SlotProgress(Lsn.Max(member.Durable, member.Appended), member.Durable, member.Applied), time - (Now - member.EchoedAt));
            else if (_world.Planted == OwnerBug.LeaderForgetsSlotFloor)
                _slots.ReplicaAt(member.Member, new SlotProgress(Core.Commit, Core.Commit, Core.Commit), time);
        }
    }

    private void AnswerSlots()
    {
        while (_slotAnswers.Count > 0 && (_slotAnswers[0].Lsn <= Core.Commit || _world.Planted == OwnerBug.SlotAnsweredBeforeCommit))
        {
            (Lsn _, SlotHolder holder, int givenUp, ReplicationSlot slot) = _slotAnswers[0];
            _slotAnswers.RemoveAt(0);
            Shard.Slots.Answered(this, slot);
            holder.Has(slot, givenUp);
        }
    }

    /// <summary>Leadership begins or ends: who waits for a creation asks again.</summary>
    private void ForgetSlots()
    {
        _slotAnswers.Clear();
        _slots.BeginLeading(Now);
    }
}
