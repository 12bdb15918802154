using System.Diagnostics;
using Cluster.Commands.SortedSets;
using Cluster.Platform.Threading;
using Cluster.Shards.Threads;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// A token that is cancelled after a short time. The runtime's timers fire in its pool, which an embedding application can starve.
/// All deadlines share one thread, which runs while one is pending. So the token's callbacks must neither block nor throw.
/// </summary>
internal sealed class Deadline : IDisposable
{
    private static readonly WorkerPool Watcher = new("deadlines", threadsMax: 1);
    private static readonly object Gate = new();
    private static readonly SortedSet<Deadline> Pending =
        new(Comparer<Deadline>.Create(static (one, other) => one._place.CompareTo(other._place)));

    private static long _count;
    private static bool _isWatched;

    /// <summary>It has no timer or handle, and is never disposed: the thread may be about to cancel it.</summary>
    private readonly CancellationTokenSource _source = new();

    private readonly CancellationTokenRegistration _link;
    private readonly (TimeSpan Due, long Order) _place;

    /// <param name="sooner">Cancels the token too.</param>
    public Deadline(TimeSpan after, CancellationToken sooner = default)
    {
        _link = sooner.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), _source);
        lock (Gate)
        {
            _place = (Now + after, _count++);
            Pending.Add(this);
            if (!_isWatched) Watcher.Post(Watch);
            else if (Pending.Min == this) Monitor.Pulse(Gate);
            _isWatched = true;
        }
    }

    public CancellationToken Token => _source.Token;

    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>Continues in the clients' pool. A cancellation only ends it early.</summary>
    public static async Task DelayAsync(TimeSpan pause, CancellationToken sooner = default)
    {
        var passed = new AsyncSignal();
        using var deadline = new Deadline(pause, sooner);
        using var wake = deadline.Token.UnsafeRegister(static signal => ((AsyncSignal)signal!).Set(), passed);
        await passed.WaitAsync().ConfigureAwait(false);
    }

    public void Dispose()
    {
        _link.Unregister();
        lock (Gate)
            if (Pending.Remove(this) && Pending.Count == 0) Monitor.Pulse(Gate);
    }

    private static void Watch()
    {
        while (AwaitDue() is { } due) due._source.Cancel();
    }

    private static Deadline? AwaitDue()
    {
        lock (Gate)
        {
            while (Pending.Min is { } next)
            {
                double left = (next._place.Due - Now).TotalMilliseconds;
                if (left <= 0 && Pending.Remove(next)) return next;
                Monitor.Wait(Gate, (int)Math.Min(Math.Ceiling(left), int.MaxValue));
            }

            _isWatched = false;
            return null;
        }
    }
}
