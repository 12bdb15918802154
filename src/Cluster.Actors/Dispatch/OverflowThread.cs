namespace Cluster.Actors.Dispatch;

/// <summary>
/// Runs the turns of one shard for which its <see cref="EventLoop"/> has no time. In the thread pool a busy shard would change its thread
/// and core with most turns, and lose the processor's cache. It has no queue, so no shard waits for another's turn.
/// </summary>
/// <remarks>Invariant: a turn that was accepted runs. Only an idle thread accepts one, and only an idle thread ends.</remarks>
public sealed class OverflowThread
{
    public const string ThreadName = "shard-overflow";

    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    [ThreadStatic]
    private static OverflowThread? _current;

    private readonly object _gate = new();
    private IThreadPoolWorkItem? _turn;
    private bool _isStarted;
    private bool _repeats;

    /// <summary>If the calling thread runs that turn as an overflow thread, it runs it once more afterwards.</summary>
    public static bool TryRepeat(IThreadPoolWorkItem turn)
    {
        if (_current is not { _repeats: false } thread || thread._turn != turn) return false;
        return thread._repeats = true;
    }

    /// <summary>Returns false if it is busy, or if no thread can be started.</summary>
    public bool TryRun(IThreadPoolWorkItem turn)
    {
        lock (_gate)
        {
            if (_turn is not null || !(_isStarted = _isStarted || TryStart())) return false;
            _turn = turn;
            Monitor.Pulse(_gate);
            return true;
        }
    }

    private bool TryStart()
    {
        try
        {
            new Thread(Run) { IsBackground = true, Name = ThreadName }.UnsafeStart();
            return true;
        }
        catch (OutOfMemoryException)
        {
            return false;
        }
    }

    private void Run()
    {
        _current = this;
        while (AwaitTurn())
        {
            do
            {
                _repeats = false;
                _turn!.Execute();
            }
            while (_repeats);

            lock (_gate) _turn = null;
        }
    }

    private bool AwaitTurn()
    {
        lock (_gate)
        {
            if (_turn is null) Monitor.Wait(_gate, IdleMax);
            return _isStarted = _turn is not null;
        }
    }
}
