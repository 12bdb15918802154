using Cluster.Node.Hosting;

namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>
/// Collects after every few megabytes of allocation. The runtime would wait for about the size of the processor's largest cache.
/// That suits a node, with which this program shares its runtime settings, but it is many times what a replicator keeps alive.
/// </summary>
internal static class GarbageLimit
{
    private const long BytesMin = 1 << 20;

    /// <summary>Every 15 s, free memory goes back to the system. Most of it is the scratch memory of the JIT compiler.</summary>
    private const int TicksPerRelease = 60;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    public static IDisposable Start()
    {
        long limit = BytesMin, ticks = 0;
        return new Timer(_ =>
        {
            if (++ticks % TicksPerRelease == 0) IdleMemory.Release();
            if (GC.GetTotalMemory(forceFullCollection: false) < limit) return;
            GC.Collect();
            limit = BytesMin + (GC.GetTotalMemory(forceFullCollection: false) * 3 / 2);
        }, null, Interval, Interval);
    }
}
