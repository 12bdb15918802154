namespace Cluster.Node.CommandLine.Sqlite;

/// <summary>
/// Collects after every few megabytes of allocation. The runtime would wait for about the size of the processor's largest cache.
/// That suits a node, with which this program shares its runtime settings, but it is many times what a replicator keeps alive.
/// </summary>
internal static class GarbageLimit
{
    private const long BytesMin = 2 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    public static IDisposable Start()
    {
        long limit = BytesMin;
        return new Timer(_ =>
        {
            if (GC.GetTotalMemory(forceFullCollection: false) < limit) return;
            GC.Collect();
            limit = BytesMin + (2 * GC.GetTotalMemory(forceFullCollection: false));
        }, null, Interval, Interval);
    }
}
