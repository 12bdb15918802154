using System.Diagnostics;
using Akka.Dispatch;
using Cluster.Shards.Threads;
using Cluster.Storage.Threading;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Runs the turns of peer links and remoting in their order of arrival, on as few threads as keep up.
/// A turn takes less time than waking a thread, so the first worker runs on the <see cref="WorkLoop"/> that asks for it.
/// <para>
/// While a turn waits, a worker runs or is requested. The pool is asked for another when a turn arrives and the oldest has waited
/// too long. So a long turn delays the others at most until the next frame or heartbeat.
/// </para>
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BatchingExecutor : ExecutorService
{
    /// <summary>The dispatcher that reference.conf puts on this executor. Nothing may block on it.</summary>
    public const string DispatcherId = "akka.remote.default-remote-dispatcher";

    /// <summary>2 ms.</summary>
    private static readonly long WaitMax = Stopwatch.Frequency / 500;

    /// <summary>After 1 ms a worker lets the other work of its thread go first.</summary>
    private static readonly long Quantum = Stopwatch.Frequency / 1000;

    private readonly Lock _gate = new();
    private readonly Queue<(IRunnable Turn, long At)> _turns = new();
    private readonly WorkerPool _pool = NodePools.Create("remoting");
    private readonly Worker _onLoop;
    private readonly Worker _inPool;
    private int _workers;

    public BatchingExecutor(string id) : base(id) => (_onLoop, _inPool) = (new Worker(this), new Worker(this));

    public override void Execute(IRunnable run)
    {
        long now = Stopwatch.GetTimestamp();
        WorkLoop? loop;
        lock (_gate)
        {
            _turns.Enqueue((run, now));
            bool isLate = now - _turns.Peek().At >= WaitMax;
            if (_inPool.IsRequested || (!isLate && (_onLoop.IsRequested || _workers > 0))) return;
            loop = isLate ? null : WorkLoop.Current;
            (loop is null ? _inPool : _onLoop).IsRequested = true;
        }

        Request(loop);
    }

    /// <summary>Idle threads end by themselves.</summary>
    public override void Shutdown()
    {
    }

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
            if (!mustLeave && _turns.TryDequeue(out var next)) return next.Turn;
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

    private sealed class Worker(BatchingExecutor executor) : IThreadPoolWorkItem
    {
        /// <summary>It is queued and has not begun. Guarded by the executor's lock.</summary>
        public bool IsRequested { get; set; }

        public void Execute() => executor.Work(this);
    }
}
