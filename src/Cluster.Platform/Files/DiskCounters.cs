using Cluster.Platform.Diagnostics;

namespace Cluster.Platform.Files;

/// <summary>Disk I/O counters since the start of the process. Any thread.</summary>
internal static class DiskCounters
{
    private static long s_syncs;
    private static long s_writtenBytes;

    /// <summary>Successful file syncs. Folder syncs are not counted.</summary>
    public static long Syncs => Volatile.Read(ref s_syncs);

    public static long WrittenBytes => Volatile.Read(ref s_writtenBytes);

    public static DurationHistogram SyncDurations { get; } = DurationHistogram.ForLatencies();

    internal static void CountSync(TimeSpan duration)
    {
        Interlocked.Increment(ref s_syncs);
        SyncDurations.Record(duration);
    }

    internal static void CountWritten(long bytes) => Interlocked.Add(ref s_writtenBytes, bytes);
}
