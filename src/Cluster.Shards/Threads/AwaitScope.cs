namespace Cluster.Shards.Threads;

/// <summary>
/// Lets a wait end only after all callers of the waiting method have begun to await it. If another thread completed the method while a
/// caller is still registering, the runtime would resume that caller in its own pool, which an embedding application can starve.
/// </summary>
internal sealed class AwaitScope
{
    [ThreadStatic]
    private static AwaitScope? _ofThread;

    private readonly Queue<(Action<object> Step, object State)> _atEnd = new();
    private int _depth;

    /// <summary>The work must not block on a wait that it begins.</summary>
    public static void Run(Action<object?> work, object? state)
    {
        var scope = _ofThread ??= new AwaitScope();
        scope._depth++;
        try
        {
            work(state);
        }
        finally
        {
            if (--scope._depth == 0)
                while (scope._atEnd.TryDequeue(out var next)) next.Step(next.State);
        }
    }

    /// <summary>Runs the step when the work of this thread has returned, or at once outside of <see cref="Run"/>.</summary>
    public static void AtEnd(Action<object> step, object state)
    {
        if (_ofThread is { _depth: > 0 } scope) scope._atEnd.Enqueue((step, state));
        else step(state);
    }
}
