namespace Cluster.Platform.Threading;

/// <summary>How many threads a node has for each kind of work (`cluster.threads` in hocon/reference.conf).</summary>
/// <param name="EventLoops">They serve sockets, direct reads and short turns of shards.</param>
/// <param name="Sync">They write and sync the logs.</param>
/// <param name="Merge">They collect garbage in the shards' files.</param>
/// <param name="Hints">They write hints, scrub, and close released segments.</param>
/// <param name="DiskReads">They read values that are not in memory. Scans get half as many of their own.</param>
/// <param name="Scripts">They run slow scripts and other long commands.</param>
internal sealed record ThreadPlan(int EventLoops, int Sync, int Merge, int Hints, int DiskReads, int Scripts)
{
    public const int ShardsMax = 1024;

    /// <summary>A merge or a hint that is being written holds buffers, so a small node does one at a time.</summary>
    private const long BytesPerBackgroundThread = 512L << 20;

    /// <summary>The defaults for a machine. A shard has one thread of a kind at a time, so more threads than shards would idle.</summary>
    public static ThreadPlan For(int cores, int shards, long memoryBytes)
    {
        var backgroundMax = (int)Math.Clamp(memoryBytes / BytesPerBackgroundThread, 1, shards);
        return new ThreadPlan(
            // The other half of the cores is left to busy shards and the disk.
            EventLoops: Math.Clamp(cores / 2, 1, 32),
            // The shards of a thread share its syncs, so few threads make few syncs.
            Sync: Math.Clamp(cores / 4, 1, Math.Min(shards, 16)),
            Merge: Math.Clamp(cores / 4, 1, Math.Min(backgroundMax, 16)),
            Hints: Math.Clamp(cores / 8, 1, Math.Min(backgroundMax, 8)),
            DiskReads: Math.Max(4, cores),
            // A shard stands still while its one long command waits, so each gets a thread, and one is spare for a command that was given
            // up. More than four busy threads per core would take the processor from the heartbeats.
            Scripts: Math.Min(shards + 1, 4 * cores));
    }
}
