using System.Diagnostics;
using Akka.Dispatch;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// Runs the turns of peer links and remoting in their order of arrival, on as few threads as keep up.
/// A turn takes less time than waking a thread, so the first worker runs on the <see cref="WorkLoop"/> that asks for it.
/// <para>
/// While a turn waits, a worker runs or is requested. Another worker is requested when a turn arrives and the oldest has waited
/// too long. So a long turn delays the others at most until the next frame or heartbeat.
/// </para>
/// </summary>
public sealed class BatchingExecutor(string id) : ExecutorService(id), IThreadPoolWorkItem
{
    /// <summary>The dispatcher that reference.conf puts on this executor. Nothing may block on it.</summary>
    public const string DispatcherId = "akka.remote.default-remote-dispatcher";

    /// <summary>2 ms.</summary>
    private static readonly long WaitMax = Stopwatch.Frequency / 500;

    /// <summary>After 1 ms a worker lets the other work of its thread go first.</summary>
    private static readonly long Quantum = Stopwatch.Frequency / 1000;

    private readonly Lock _gate = new();
    private readonly Queue<(IRunnable Turn, long At)> _turns = new();
    private int _workers;
    private bool _isRequested;

    public override void Execute(IRunnable run)
    {
        long now = Stopwatch.GetTimestamp();
        bool isFirst;
        lock (_gate)
        {
            _turns.Enqueue((run, now));
            if (_isRequested || (_workers > 0 && now - _turns.Peek().At < WaitMax)) return;
            (_isRequested, isFirst) = (true, _workers == 0);
        }

        Request(isFirst ? WorkLoop.Current : null);
    }

    /// <summary>It owns no threads.</summary>
    public override void Shutdown()
    {
    }

    void IThreadPoolWorkItem.Execute()
    {
        lock (_gate)
        {
            _isRequested = false;
            _workers++;
        }

        long until = Stopwatch.GetTimestamp() + Quantum;
        for (bool mustLeave = false; TakeOrLeave(mustLeave) is { } turn; mustLeave = Stopwatch.GetTimestamp() > until) turn.Run();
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

        Request(WorkLoop.Current);
        return null;
    }

    private void Request(WorkLoop? loop)
    {
        if (loop is null) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        else loop.Post(this);
    }
}
