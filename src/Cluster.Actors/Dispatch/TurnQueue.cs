using System.Diagnostics;
using Akka.Dispatch;
using Cluster.Platform.Threading;
using Cluster.Shards.Threads;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Runs turns in their order of arrival, on as few threads as keep up. A turn takes less time than waking a thread, so the first worker
/// runs on the <see cref="WorkLoop"/> that asks for it.
/// <para>
/// While a turn waits, a worker runs or is requested. The pool is asked for another when a turn arrives and the oldest has waited
/// too long, or by <see cref="HelpIfLate"/>.
/// </para>
/// </summary>
internal sealed class TurnQueue
{
    /// <summary>2 ms.</summary>
    private static readonly long WaitMax = Stopwatch.Frequency / 500;

    /// <summary>After 1 ms a worker lets the other work of its thread go first.</summary>
    private static readonly long Quantum = Stopwatch.Frequency / 1000;

    private readonly Lock _gate = new();
    private readonly Queue<(IRunnable Turn, long At)> _turns = new();
    private readonly WorkerPool _pool;
    private readonly Worker _onLoop;
    private readonly Worker _inPool;
    private int _workers;
    private long _oldestAt = long.MaxValue;

    public TurnQueue(WorkerPool pool) => (_pool, _onLoop, _inPool) = (pool, new Worker(this), new Worker(this));

    public void Add(IRunnable turn, long now)
    {
        WorkLoop? loop;
        lock (_gate)
        {
            _turns.Enqueue((turn, now));
            NoteOldest();
            bool isLate = IsLate(now);
            if (_inPool.IsRequested || (!isLate && (_onLoop.IsRequested || _workers > 0))) return;
            loop = isLate ? null : WorkLoop.Current;
            (loop is null ? _inPool : _onLoop).IsRequested = true;
        }

        Request(loop);
    }

    /// <summary>Takes no lock unless a turn is late.</summary>
    public void HelpIfLate(long now)
    {
        if (!IsLate(now)) return;
        lock (_gate)
        {
            if (_inPool.IsRequested) return;
            _inPool.IsRequested = true;
        }

        Request(loop: null);
    }

    private bool IsLate(long now) => Volatile.Read(ref _oldestAt) <= now - WaitMax;

    private void NoteOldest() => Volatile.Write(ref _oldestAt, _turns.TryPeek(out var oldest) ? oldest.At : long.MaxValue);

    private void Work(Worker worker)
    {
        lock (_gate)
        {
            worker.IsRequested = false;
            _workers++;
        }

        long until = Stopwatch.GetTimestamp() + Quantum;
        for (bool mustLeave = false; TakeOrLeave(mustLeave) is { } turn; mustLeave = Stopwatch.GetTimestamp() > until)
            AwaitScope.Run(static turn => ((IRunnable)turn!).Run(), turn);
    }

    private IRunnable? TakeOrLeave(bool mustLeave)
    {
        lock (_gate)
        {
            if (!mustLeave && _turns.TryDequeue(out var next))
            {
                NoteOldest();
                return next.Turn;
            }

            _workers--;
            if (_turns.Count == 0 || _inPool.IsRequested || _onLoop.IsRequested) return null;
            (WorkLoop.Current is null ? _inPool : _onLoop).IsRequested = true;
        }

        Request(WorkLoop.Current);
        return null;
    }

    private void Request(WorkLoop? loop)
    {
        if (loop is null) _pool.Post(_inPool);
        else loop.PostUrgent(_onLoop);
    }

    private sealed class Worker(TurnQueue queue) : IThreadPoolWorkItem
    {
        /// <summary>It is queued and has not begun. Guarded by the queue's lock.</summary>
        public bool IsRequested { get; set; }

        public void Execute() => queue.Work(this);
    }
}
