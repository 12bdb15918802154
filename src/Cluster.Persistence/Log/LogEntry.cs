namespace Cluster.Persistence.Log;

/// <summary>
/// The location of an entry. Compaction moves its bytes, but its origin (the record and index of its first write) never changes. Guarded by
/// the log's lock.
/// </summary>
internal sealed class LogEntry(long sequenceNr, long ticks, EntryOrigin origin)
{
    public long SequenceNr { get; } = sequenceNr;

    public long Ticks { get; } = ticks;

    public EntryOrigin Origin { get; } = origin;

    public Lsn Lsn { get; private set; }

    public RecordLocation Record { get; private set; }

    /// <summary>The entry's offset within its record. Its length includes the checksum.</summary>
    public int Offset { get; private set; }

    public int Length { get; private set; }

    public bool IsRemoved { get; set; }

    public void MoveTo(Lsn lsn, RecordLocation record, int offset, int length)
    {
        Lsn = lsn;
        Record = record;
        Offset = offset;
        Length = length;
    }
}

/// <summary>Identifies an entry through all its copies.</summary>
internal readonly record struct EntryOrigin(long Lsn, int Index) : IComparable<EntryOrigin>
{
    public int CompareTo(EntryOrigin other) => Lsn != other.Lsn ? Lsn.CompareTo(other.Lsn) : Index.CompareTo(other.Index);
}
