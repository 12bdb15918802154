using Cluster.Shards.Slots;
using Cluster.Shards.Sources;
using Cluster.Shards.Wire;
using Cluster.Storage.Slots;
using Cluster.Storage.Store;

namespace Cluster.Shards.Resharding;

/// <summary>
/// Continues the parents' change feeds in a child (docs/design/slots.md#moves). Both halves run in a turn of that shard's leader.
/// Invariant: a ready child has a slot for each of its sealed parents', which begins after the copy, or is invalid if one of those is.
/// A slot with a source goes only to the child that gets its page log.
/// </summary>
internal static class SlotHandover
{
    private const int SlotBytesMin = 26;

    /// <summary>One place is the archive's.</summary>
    private const int SlotsMax = FeedSlots.ExternalMax - 1;

    /// <param name="exported">Of each parent that overlaps the child.</param>
    /// <exception cref="MoveRefusedException">They do not fit into the child.</exception>
    public static void CheckRoom(int child, IEnumerable<ReadOnlyMemory<byte>> exported)
    {
        if (exported.SelectMany(Read).DistinctBy(static slot => slot.Creation.Name).Count() is > SlotsMax and var count)
            throw new MoveRefusedException($"shard {child} would get {count} replication slots, and the limit is {SlotsMax}: drop some");
    }

    /// <summary>
    /// What the children must know of a sealed parent's slots. It includes pending records: those before the seal commit with it, and the
    /// reply waits for that.
    /// </summary>
    public static byte[] Export(ShardStore parent)
    {
        var slots = FeedSlots.In(parent.ReplicationSlots.Newest);
        using var to = new WireWriter();
        to.I32(slots.Length);
        foreach (var slot in slots)
        {
            to.Text(slot.Name);
            to.U8((byte)slot.Kind);
            to.I64(slot.Limits.Records);
            to.I64(slot.Limits.Bytes);
            to.I64(slot.Limits.IdleMicros);
            to.U8((byte)slot.Invalidation);
            if (slot.Kind.HasSourceText()) to.Text(slot.Source);
        }

        return to.ToArray();
    }

    /// <summary>Runs just before the record that makes the child ready, and again if that record is lost.</summary>
    /// <param name="exported">Of each parent that overlaps the child.</param>
    public static void Import(ShardStore child, KeyRange keys, Term term, long timestamp, IReadOnlyList<ReadOnlyMemory<byte>> exported)
    {
        // The driver has checked the room. Only an unsafe recovery can bring back more slots than it saw.
        var slots = exported.SelectMany(Read)
            .Where(slot => SlotSource.Parse(slot.Creation.Source ?? "") is not { } source || keys.Owns(0, source.Home))
            .GroupBy(static slot => slot.Creation.Name)
            .Select(static same => same.MaxBy(static slot => slot.Loss)).Take(SlotsMax).ToArray();
        // Those of an earlier attempt would show the copy that has followed them.
        Append([.. FeedSlots.In(child.ReplicationSlots.Newest).Select(SlotOperation.Drop)]);
        Append([.. slots.Select(static slot => slot.Creation)]);
        Append(
        [
            .. slots.Where(static slot => slot.Loss != SlotInvalidation.None)
                .Select(slot => SlotOperation.Invalidate(child.ReplicationSlots.Newest.Find(slot.Creation.Name)!, slot.Loss)),
        ]);

        void Append(SlotOperation[] operations)
        {
            if (operations.Length > 0) child.AppendSlots(term, timestamp, operations);
        }
    }

    private static List<(SlotOperation Creation, SlotInvalidation Loss)> Read(ReadOnlyMemory<byte> exported)
    {
        var from = new WireReader(exported);
        List<(SlotOperation, SlotInvalidation)> slots = [];
        for (int left = from.Count(SlotBytesMin); left > 0; left--)
        {
            var (name, kind) = (from.Text(), (ReplicationSlotKind)from.U8());
            var limits = new ReplicationSlotLimits(from.I64(), from.I64(), from.I64());
            var loss = (SlotInvalidation)from.U8();
            string? source = kind.HasSourceText() ? from.Text() : null;
            slots.Add((SlotOperation.Create(name, kind, Lsn.None, limits, source), loss));
        }

        from.End();
        return slots;
    }
}
