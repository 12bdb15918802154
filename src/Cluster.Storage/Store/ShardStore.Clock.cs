using Cluster.Storage.Time;

namespace Cluster.Storage;

// Clock records: how the shard's timestamps relate to its expiry times (docs/design/time.md). Owner only.
public sealed partial class ShardStore
{
    /// <summary>The newest clock record in the log, committed or not; null if there is none.</summary>
    public ClockRecord? LastClock => _state.Clocks.Last is { } last ? ClockRecord.Of(last) : null;

    /// <summary>The offset in µs that makes a timestamp at the end of the log comparable with expiry times.</summary>
    public long ExpiryOffset => _state.ExpiryOffset;

    /// <summary>The timestamp of a record that is appended now: the time of day, as of the newest clock record.</summary>
    public long Stamp(HybridClock clock) => clock.Next() - ExpiryOffset;

    /// <summary>
    /// Whether the log's timestamps are too far in the future to be explained by skew. Each of two leaders may be off by the permitted
    /// skew, and its records may run ahead of it by as much again.
    /// </summary>
    public bool IsAheadOf(HybridClock clock, long now) => Log.LastTimestamp + ExpiryOffset - now > 4 * clock.SkewMax;

    /// <summary>The timestamp is written as given, even if it is below that of the record before.</summary>
    public Lsn AppendClock(Term term, long timestamp, ClockRecord clock)
    {
        var payload = clock.Encode();
        var lsn = AppendControl(RecordKind.Clock, term, timestamp, payload, out var written);
        _state.Clocks.Add(new ControlRecord(RecordKind.Clock, lsn, term, written, payload));
        return lsn;
    }

    /// <summary>The cluster time to which the store was restored, while its keys are read for a copy. Otherwise 0.</summary>
    internal long RestoredMoment { get; set; }
}
