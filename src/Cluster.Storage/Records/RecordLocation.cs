namespace Cluster.Storage.Records;

/// <summary>
/// The location of a whole record: process-local segment number, file offset and length. Valid until the record is truncated or its segment
/// released. Never reused for other bytes.
/// </summary>
internal readonly record struct RecordLocation(int Segment, long Offset, int Length)
{
    public bool IsNone => Length == 0;
}
