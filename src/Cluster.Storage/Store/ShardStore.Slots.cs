using Cluster.Storage.Slots;

namespace Cluster.Storage;

/// <summary>Replication slots: what the log is kept for, on every replica (S10). <c>Slots/DESIGN.md</c>.</summary>
public sealed partial class ShardStore
{
    /// <summary>Committed slots, and those that pending records lead to. Owner only, but for its committed table and its floor.</summary>
    public ReplicationSlotHistory ReplicationSlots => _state.Slots;

    /// <summary>
    /// Appends operations on slots as one record. A creation holds the log from now on, everything else takes effect once it is committed. Like all control records it is
    /// not refused for a lack of room; a failed log throws.
    /// </summary>
    public Lsn AppendSlots(Term term, long timestamp, ReadOnlySpan<SlotOperation> operations)
    {
        ArgumentOutOfRangeException.ThrowIfZero(operations.Length);
        var payload = SlotRecordCodec.Encode(operations);
        SlotRecordCodec.Check(payload);
        var lsn = AppendControl(RecordKind.ReplicationSlots, term, timestamp, payload, out var written);
        _state.AddSlots(lsn, written, payload);
        return lsn;
    }

    /// <summary>Nothing lies in that range but advances of slots and time records, as far as is known. Owner only.</summary>
    public bool IsQuiet(Lsn first, Lsn last) => _state.Quiet.AreAll(first, last);

    /// <summary>Bytes of the log files that somebody holds who needs the record and all behind it; without the newest, which is kept anyway. Any thread.</summary>
    public long LogBytesFrom(Lsn lsn)
    {
        long bytes = 0;
        var segments = Log.Segments;
        for (var i = segments.Length - 2; i >= 0 && segments[i].Last >= lsn; i--)
            bytes += segments[i].WrittenBytes;
        return bytes;
    }

    /// <summary>A segment ends at or behind <paramref name="from"/> and before <paramref name="to"/>: a slot that has moved so far holds one less. Any thread.</summary>
    public bool EndsSegmentWithin(Lsn from, Lsn to)
    {
        foreach (var segment in Log.Segments)
        {
            if (segment.IsSealed && segment.Last >= from)
                return segment.Last < to;
        }

        return false;
    }
}
