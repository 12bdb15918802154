using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace Cluster.Sqlite.Client;

/// <summary>
/// The writer ends a transaction after 10 s without a request, which is how it learns that this process is silent. So one thread visits
/// the sessions that have had a stream. It holds them weakly, so that a dropped connection gives up the write lock.
/// </summary>
internal static class KeepAlive
{
    public const int IntervalMillis = 1000;

    private static readonly ConcurrentDictionary<WeakReference<Session>, bool> Sessions = [];

    // A timer would need the runtime's pool.
    static KeepAlive() => new Thread(Run) { IsBackground = true, Name = "sqlite-keep-alive" }.UnsafeStart();

    /// <summary>Once for each session.</summary>
    public static void Watch(Session session) => Sessions[new(session)] = true;

    private static void Run()
    {
        while (true)
        {
            Thread.Sleep(IntervalMillis);
            Visit();
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)] // Its variables must not outlive it.
    private static void Visit()
    {
        foreach (var (reference, _) in Sessions)
        {
            if (reference.TryGetTarget(out var session)) session.KeepStreamAlive();
            else Sessions.TryRemove(reference, out _);
        }
    }
}
