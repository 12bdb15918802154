using System.Runtime.CompilerServices;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Threads for work on which the write lock depends. The application's synchronous calls may fill the runtime's pool while they wait for
/// that lock. Awaiting this value continues on one of these threads. They start on demand and end when idle, so work never queues.
/// </summary>
internal readonly struct OwnThreads : INotifyCompletion
{
    private const int CrowdedAt = 256;
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(10);

    /// <summary>Work for the idle threads, of which <see cref="_idle"/> counts those that are still free.</summary>
    private static readonly Queue<Action> Promised = [];
    private static int _idle;
    private static int _busy;

    /// <summary>Only work that is bounded otherwise should come here then.</summary>
    public static bool IsCrowded => Volatile.Read(ref _busy) >= CrowdedAt;

    /// <summary>Null on any other thread.</summary>
    [field: ThreadStatic]
    public static Work? CurrentWork { get; private set; }

    public bool IsCompleted => false;

    public static OwnThreads Enter() => default;

    /// <param name="work">Must not throw.</param>
    public static void Post(Action work)
    {
        lock (Promised)
        {
            _busy++;
            if (_idle > 0)
            {
                _idle--;
                Promised.Enqueue(work);
                Monitor.Pulse(Promised);
                return;
            }
        }

        new Thread(Run) { IsBackground = true, Name = "sqlite-client" }.UnsafeStart(new StrongBox<Action?>(work));
    }

    public OwnThreads GetAwaiter() => this;

    public void OnCompleted(Action continuation) => Post(continuation);

    public void GetResult()
    {
        // The change of thread is the only result.
    }

    // The work is in a box, so that an idle thread does not keep a dropped connection alive.
    private static void Run(object? first)
    {
        var next = (StrongBox<Action?>)first!;
        do
        {
            CurrentWork = new();
            Interlocked.Exchange(ref next.Value, null)!();
            CurrentWork.HasEnded = true;
        }
        while (TryTake(next));
    }

    private static bool TryTake(StrongBox<Action?> next)
    {
        lock (Promised)
        {
            _busy--;
            _idle++;
            for (bool isWoken = true; isWoken && Promised.Count == 0;) isWoken = Monitor.Wait(Promised, IdleTime);
            if (Promised.TryDequeue(out next.Value)) return true;
            _idle--;
            return false;
        }
    }

    /// <summary>One action on one of these threads.</summary>
    internal sealed class Work
    {
        public bool HasEnded { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }
    }
}
