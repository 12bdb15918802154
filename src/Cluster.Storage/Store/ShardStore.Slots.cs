using Cluster.Storage.Slots;

namespace Cluster.Storage;

/// <summary>Replication slots, which retain log on every replica (S10). See <c>docs/design/slots.md</c>.</summary>
public sealed partial class ShardStore
{
    /// <summary>The committed and pending slot tables. Owner only, except for the committed table and the floor.</summary>
    public ReplicationSlotHistory ReplicationSlots => _state.Slots;

    /// <summary>
    /// Appends slot operations as one record. A new slot retains log immediately; all other operations take effect on commit. Like all
    /// control records it is never rejected for lack of room. Throws if the log has failed.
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

    /// <summary>Whether the range is known to hold only slot advances and time records. Owner only.</summary>
    public bool IsQuiet(Lsn first, Lsn last) => _state.Quiet.AreAll(first, last);

    /// <summary>
    /// The segment bytes retained by a reader that needs <paramref name="lsn"/> and all later records. Excludes the newest segment, which
    /// is always kept. Any thread.
    /// </summary>
    public long LogBytesFrom(Lsn lsn)
    {
        long bytes = 0;
        var segments = Log.Segments;
        for (var i = segments.Length - 2; i >= 0 && segments[i].Last >= lsn; i--)
            bytes += segments[i].WrittenBytes;
        return bytes;
    }

    /// <summary>
    /// Whether a segment ends at or after <paramref name="from"/> and before <paramref name="to"/>, so that advancing a slot over that
    /// range frees it. Any thread.
    /// </summary>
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
