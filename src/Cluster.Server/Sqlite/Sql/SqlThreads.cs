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

    private static readonly int ThreadsMax = Math.Max(64, 4 * Environment.ProcessorCount);
    private static readonly WorkerPool Pool = new("sql", ThreadsMax) { StackBytes = StackBytes };

    /// <summary>Databases that have no quorum must leave threads for the SQL of the others.</summary>
    private static readonly SemaphoreSlim Loans = new(ThreadsMax / 4);

    [ThreadStatic]
    private static Action? _next;

    [ThreadStatic]
    private static bool _isLent;

    public bool IsCompleted => MayRunSql;

    private static bool MayRunSql => Pool.IsCurrent && !_isLent;

    public static SqlThreads Enter() => default;

    /// <summary>Runs work when this thread's call waits or ends. A queue of short writes then needs no wake-up between them.</summary>
    public static void RunNext(Action work)
    {
        if (MayRunSql && _next is null) _next = work;
        else Post(work);
    }

    /// <summary>
    /// Like <see cref="RunNext"/>, for work that may block for long. The call is then off this thread, so its timeouts still end it.
    /// False if this thread has other work or is none for SQL, or if too many are lent.
    /// </summary>
    public static bool TryLend(Action work)
    {
        if (!MayRunSql || _next is not null || !Loans.Wait(0)) return false;
        _next = () =>
        {
            _isLent = true;
            work();
            _isLent = false;
            Loans.Release();
        };
        return true;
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
