using Cluster.Platform.Threading;

namespace Cluster.Actors.Dispatch;

/// <summary>The event loops of the process, for clients, peers and shards. They start on demand and end with their last user.</summary>
internal static class EventLoops
{
    private static readonly Lock Gate = new();
    private static readonly HashSet<Lease> Leases = [];
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(100);
    private static ITimer? _watch;
    private static uint _next;

    /// <summary>Those that have started. The array is replaced, never changed.</summary>
    private static volatile EventLoop[] _loops = [];

    /// <summary>How many may start. Those that have started stay when it is lowered.</summary>
    internal static int Count { get; set; } = ThreadPlan.For(Environment.ProcessorCount, shards: 1, memoryBytes: 0).EventLoops;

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
            if (_loops.Length >= Count) return _loops[_next++ % _loops.Length];
            _loops = [.. _loops, new EventLoop { Number = _loops.Length }];
            return _loops[^1];
        }
    }

    /// <summary>The same loop for a number, once all have started. Consecutive numbers get different ones. Null if none runs.</summary>
    internal static EventLoop? At(uint number) => _loops is { Length: > 0 } loops ? loops[number % loops.Length] : null;

    /// <summary>A timer calls it several times a second. Nothing should hold a loop, but heartbeats must not depend on that.</summary>
    public static void ReplaceStuck()
    {
        foreach (var loop in _loops) loop.ReplaceIfStuck();
        if (Array.Exists(_loops, static loop => loop.IsLate)) _watch?.Change(EventLoop.LateAfter, WatchInterval);
    }

    /// <summary>After an ActorSystem has ended. Remoting's caches per thread would keep it in memory while the thread lives.</summary>
    public static void Renew()
    {
        foreach (var loop in _loops) loop.Renew();
    }

    private sealed class Lease : IDisposable
    {
        public void Dispose()
        {
            lock (Gate)
            {
                if (!Leases.Remove(this) || Leases.Count > 0) return;
                Interlocked.Exchange(ref _watch, null)?.Dispose();
                foreach (var loop in Interlocked.Exchange(ref _loops, [])) loop.Dispose();
            }
        }
    }
}
