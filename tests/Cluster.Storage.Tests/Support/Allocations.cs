namespace Cluster.Storage.Tests.Support;

internal static class Allocations
{
    private const int Attempts = 5;

    /// <summary>
    /// Managed bytes that the current thread allocates during the action, after a warm-up. Takes the minimum of several runs, because a
    /// collection may drop pooled buffers that are then allocated again.
    /// </summary>
    public static long During(Action action)
    {
        action();
        var least = long.MaxValue;
        for (var i = 0; i < Attempts && least > 0; i++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            action();
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return least;
    }
}
