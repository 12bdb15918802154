using System.Diagnostics;
using Akka.Dispatch;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Runs the turns of shards, peer links and remoting in their order of arrival, on as few pool threads as keep up.
/// A turn takes less time than waking a thread. A link that runs behind all ready shards sends one frame for them all.
/// <para>
/// While a turn waits, a worker runs or is requested. Another worker is requested when a turn arrives and the oldest has waited
/// too long. So a long turn delays the others at most until the next frame, command or tick.
/// </para>
/// </summary>
public sealed class BatchingExecutor(string id) : ExecutorService(id), IThreadPoolWorkItem
{
    /// <summary>The dispatcher that reference.conf puts on this executor. Nothing may block on it.</summary>
    public const string DispatcherId = "akka.remote.default-remote-dispatcher";

    private static readonly long WaitMax = Stopwatch.Frequency / 1000;

    /// <summary>Then a worker lets the other work of the pool go first.</summary>
    private static readonly long Quantum = Stopwatch.Frequency / 1000;

    [ThreadStatic]
    private static ThreadUse _use;

    [ThreadStatic]
    private static BatchingExecutor? _borrower;

    private readonly Lock _gate = new();
    private readonly Queue<(IRunnable Turn, long At)> _turns = new();
    private int _workers;
    private bool _isRequested;

    private enum ThreadUse
    {
        None,
        Lent,
        Worker,
    }

    /// <summary>For a pool thread that is about to finish: if its messages need a worker, it becomes that worker when the loan ends.</summary>
    public static Loan LendThread()
    {
        if (_use != ThreadUse.None) return default;
        _use = ThreadUse.Lent;
        return new Loan(isOpen: true);
    }

    public override void Execute(IRunnable run)
    {
        long now = Stopwatch.GetTimestamp();
        lock (_gate)
        {
            _turns.Enqueue((run, now));
            if (_isRequested || (_workers > 0 && now - _turns.Peek().At < WaitMax)) return;
            _isRequested = true;
        }

        if (_use == ThreadUse.Lent && _borrower is null) _borrower = this;
        else ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <summary>It owns no threads.</summary>
    public override void Shutdown()
    {
    }

    void IThreadPoolWorkItem.Execute() => Work();

    private void Work()
    {
        lock (_gate)
        {
            _isRequested = false;
            _workers++;
        }

        _use = ThreadUse.Worker;
        long until = Stopwatch.GetTimestamp() + Quantum;
        for (bool mustLeave = false; TakeOrLeave(mustLeave) is { } turn; mustLeave = Stopwatch.GetTimestamp() > until) turn.Run();
        _use = ThreadUse.None;
    }

    private IRunnable? TakeOrLeave(bool mustLeave)
    {
        lock (_gate)
        {
            if (!mustLeave && _turns.TryDequeue(out var next)) return next.Turn;
            _workers--;
            if (_turns.Count == 0 || _isRequested) return null;
            _isRequested = true;
        }

        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        return null;
    }

    /// <summary>See <see cref="LendThread"/>.</summary>
    public readonly ref struct Loan(bool isOpen)
    {
        public void Dispose()
        {
            if (!isOpen) return;
            var borrower = _borrower;
            (_use, _borrower) = (ThreadUse.None, null);
            borrower?.Work();
        }
    }
}
