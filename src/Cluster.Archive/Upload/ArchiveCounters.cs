using Cluster.Platform.Diagnostics;

namespace Cluster.Archive.Upload;

/// <summary>Archiver counters since the start of the process. Any thread.</summary>
internal sealed class ArchiveCounters
{
    private long _tails;
    private long _merged;
    private long _segments;
    private long _snapshots;
    private long _bytes;
    private long _failures;
    private long _lastLag;

    public long Tails => Volatile.Read(ref _tails);

    public long MergedTails => Volatile.Read(ref _merged);

    public long Segments => Volatile.Read(ref _segments);

    public long Snapshots => Volatile.Read(ref _snapshots);

    /// <summary>Bytes as stored, after compression.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    public long Failures => Volatile.Read(ref _failures);

    /// <summary>The time from write to upload for the oldest record of the newest tail.</summary>
    public TimeSpan LastLag => TimeSpan.FromMicroseconds(Volatile.Read(ref _lastLag));

    /// <summary>The lags of all tails.</summary>
    public DurationHistogram Lags { get; } =
        new([100_000, 250_000, 500_000, 750_000, 1_000_000, 1_500_000, 2_000_000, 5_000_000, 10_000_000, 60_000_000]);

    public void Stored(ArchiveObjectKind kind, long bytes, bool merged = false)
    {
        Interlocked.Increment(ref kind == ArchiveObjectKind.Segment ? ref _segments : ref kind == ArchiveObjectKind.Snapshot
            ? ref _snapshots
            : ref merged ? ref _merged : ref _tails);
        Interlocked.Add(ref _bytes, bytes);
    }

    public void Failed() => Interlocked.Increment(ref _failures);

    public void Lag(long micros)
    {
        Volatile.Write(ref _lastLag, Math.Max(0, micros));
        Lags.Record(TimeSpan.FromMicroseconds(micros));
    }
}
