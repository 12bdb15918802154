using Cluster.Storage.Time;

namespace Cluster.Storage.Archive.Layout;

/// <summary>A record whose timestamp does not continue that of the record before: downtime, or a clock that was set.</summary>
/// <param name="Lsn">The record.</param>
/// <param name="Before">Timestamp of the record before it, µs.</param>
/// <param name="After">Its own timestamp, µs.</param>
public readonly record struct TimeJump(Lsn Lsn, long Before, long After)
{
    /// <summary>Twice the interval at which an archived shard commits a time record. Part of the format.</summary>
    public const long StepMicrosMax = 20_000_000;
}

/// <summary>From this record on, an expiry time minus <paramref name="Offset"/> is a time of day.</summary>
public readonly record struct ExpiryOffsetChange(Lsn Lsn, long Offset);

/// <summary>Collects the time metadata of a range from its records.</summary>
internal sealed class RangeTimes
{
    private bool _hasRecords;

    public long First { get; private set; }

    public long Last { get; private set; }

    public List<TimeJump> Jumps { get; } = [];

    public List<ExpiryOffsetChange> ExpiryOffsets { get; } = [];

    public void Add(in RecordView record)
    {
        if (!_hasRecords)
            First = record.Timestamp;
        else if (record.Timestamp - Last is < 0 or > TimeJump.StepMicrosMax || record.Kind == RecordKind.Clock)
            Jumps.Add(new TimeJump(record.Lsn, Last, record.Timestamp));
        if (record.Kind == RecordKind.Clock && ClockRecord.IsValid(record.Payload))
            ExpiryOffsets.Add(new ExpiryOffsetChange(record.Lsn, ClockRecord.Read(record.Payload).ExpiryOffset));
        (_hasRecords, Last) = (true, record.Timestamp);
    }
}
