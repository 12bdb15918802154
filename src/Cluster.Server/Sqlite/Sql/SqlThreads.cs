using System.Runtime.CompilerServices;
using Cluster.Platform.Memory;
using Cluster.Platform.Threading;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>The threads that run SQL. Awaiting this value continues on one of them. A call that waits keeps none.</summary>
internal readonly struct SqlThreads : INotifyCompletion
{
    /// <summary>
    /// SQLite follows chains of CTEs, views and triggers by unbounded recursion, and no overflow can be caught. So stacks are large, and
    /// <see cref="ChainBytesMax"/> keeps the chains within them. Only the part that is used takes memory.
    /// </summary>
    public static readonly int StackBytes = Math.Max(128, MemoryBudget.Scale(1024)) << 20;

    /// <summary>The text of all views, or of a statement with many CTEs. A byte of it takes less than 64 of the stack.</summary>
    public static readonly int ChainBytesMax = StackBytes / 256;

    private static readonly WorkerPool Pool = new("sql", Math.Max(64, 4 * Environment.ProcessorCount)) { StackBytes = StackBytes };

    [ThreadStatic]
    private static Action? _next;

    public bool IsCompleted => Pool.IsCurrent;

    public static SqlThreads Enter() => default;

    /// <summary>Runs work when this thread's call waits or ends. A queue of short writes then needs no wake-up between them.</summary>
    public static void RunNext(Action work)
    {
        if (Pool.IsCurrent && _next is null) _next = work;
        else Post(work);
    }

    /// <summary>Call before anything that may take long. Another thread takes the work of <see cref="RunNext"/>.</summary>
    public static void PassOnNext()
    {
        if (Interlocked.Exchange(ref _next, null) is { } work) Post(work);
    }

    public SqlThreads GetAwaiter() => this;

    public void OnCompleted(Action continuation) => Post(continuation);

    public void GetResult()
    {
        // The change of thread is the only result.
    }

    private static void Post(Action first) => Pool.Post(() =>
    {
        for (var work = first; work is not null; work = Interlocked.Exchange(ref _next, null)) work();
    });
}
