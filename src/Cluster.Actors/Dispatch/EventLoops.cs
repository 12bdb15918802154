namespace Cluster.Actors.Dispatch;

/// <summary>The event loops of the process, for clients, peers and shards. They start on demand and end with their last user.</summary>
public static class EventLoops
{
    /// <summary>The other half of the cores is left to busy shards and the disk.</summary>
    private static readonly EventLoop?[] Loops = new EventLoop?[Math.Clamp(Environment.ProcessorCount / 2, 1, 16)];

    private static readonly Lock Gate = new();
    private static readonly HashSet<Lease> Leases = [];
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(100);
    private static ITimer? _watch;
    private static uint _next;

    /// <summary>Keeps the loops available until the result is disposed.</summary>
    public static IDisposable Acquire()
    {
        var lease = new Lease();
        lock (Gate)
        {
            _watch ??= ThreadTimers.OfSystem.CreateTimer(static _ => ReplaceStuck(), null, WatchInterval, WatchInterval);
            Leases.Add(lease);
        }

        return lease;
    }

    /// <summary>Each in turn, for a new socket.</summary>
    /// <exception cref="IOException">The process has no file descriptors or threads left.</exception>
    /// <exception cref="ObjectDisposedException">Nothing holds a lease.</exception>
    public static EventLoop Next()
    {
        lock (Gate)
        {
            ObjectDisposedException.ThrowIf(Leases.Count == 0, typeof(EventLoops));
            ref var loop = ref Loops[_next++ % Loops.Length];
            if (loop is null) Volatile.Write(ref loop, new EventLoop());
            return loop;
        }
    }

    /// <summary>Always the same loop for the calling thread. Null if that has not started.</summary>
    public static EventLoop? OfThread() => Volatile.Read(ref Loops[Environment.CurrentManagedThreadId % Loops.Length]);

    /// <summary>A timer calls it several times a second. Nothing should hold a loop, but heartbeats must not depend on that.</summary>
    public static void ReplaceStuck()
    {
        foreach (var loop in Loops) loop?.ReplaceIfStuck();
        if (Array.Exists(Loops, static loop => loop is { IsLate: true })) _watch?.Change(EventLoop.LateAfter, WatchInterval);
    }

    /// <summary>After an ActorSystem has ended. Remoting's caches per thread would keep it in memory while the thread lives.</summary>
    public static void Renew()
    {
        foreach (var loop in Loops) loop?.Renew();
    }

    private sealed class Lease : IDisposable
    {
        public void Dispose()
        {
            lock (Gate)
            {
                if (!Leases.Remove(this) || Leases.Count > 0) return;
                Interlocked.Exchange(ref _watch, null)?.Dispose();
                for (int i = 0; i < Loops.Length; i++) Interlocked.Exchange(ref Loops[i], null)?.Dispose();
            }
        }
    }
}
