namespace Cluster.Shards.Threads;

/// <summary>A thread that runs short pieces of work for many connections. Nothing may block on it.</summary>
internal abstract class WorkLoop
{
    /// <summary>What one piece of work may handle on a loop, in bytes. Every step counts as at least <see cref="StepBytes"/>.</summary>
    private const long BudgetBytes = 32 << 10;

    private const long StepBytes = 2 << 10;

    [ThreadStatic]
    private static WorkLoop? _current;

    private long _spentBytes;

    /// <summary>The loop that the calling thread runs.</summary>
    public static WorkLoop? Current { get => _current; protected set => _current = value; }

    /// <summary>Counts the loops of a process from 0.</summary>
    internal int Number { get; init; }

    /// <summary>A turn that was posted has not begun yet.</summary>
    internal virtual bool HasWaitingTurn => false;

    /// <summary>A hint for the running work: that of other clients waits behind it.</summary>
    public abstract bool HasOtherWork { get; }

    /// <summary>Continues in the clients' pool if the caller is on a loop. Work that may take long does this first.</summary>
    internal static ClientPoolSwitch LeaveAsync() => new(Current is not null);

    /// <summary>
    /// Before a step that handles these bytes. Work that exceeds its budget continues in the clients' pool. There it lets others go first
    /// that lack a thread.
    /// </summary>
    internal static ClientPoolSwitch SpendAsync(long bytes) => new(Current is { } loop
        ? (loop._spentBytes += Math.Max(bytes, StepBytes)) > BudgetBytes
        : NodePools.Clients is { IsCurrent: true, HasBacklog: true });

    /// <summary>Any thread. For a client's work, which runs behind that of the other clients.</summary>
    public abstract void Post(IThreadPoolWorkItem work);

    /// <summary>Any thread. For work that passes the clients, such as a frame from another node.</summary>
    public abstract void PostUrgent(IThreadPoolWorkItem work);

    /// <summary>Like <see cref="PostUrgent"/>, for work that may take milliseconds. A busy loop leaves it to another thread.</summary>
    public abstract void PostTurn(IThreadPoolWorkItem turn);

    /// <summary>Any thread. The work runs once the loop has nothing else to do, or after 2 ms.</summary>
    public abstract void Defer(IThreadPoolWorkItem work);

    protected void Execute(IThreadPoolWorkItem work)
    {
        _spentBytes = 0;
        work.Execute();
    }
}
