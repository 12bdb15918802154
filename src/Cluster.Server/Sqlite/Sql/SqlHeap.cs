using Cluster.Platform.Memory;
using Cluster.Server.Settings;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>Lets SQLite's heap grow only as far as the node has room. All databases of a process share it. Any thread.</summary>
/// <param name="usedBytes">The size of the heap.</param>
internal sealed class SqlHeap(MemoryBudget budget, Func<long> usedBytes, TimeSpan patience)
{
    /// <summary>The heap is admitted this far ahead.</summary>
    private const long StepBytes = 8 << 20;

    private const int PollMillis = 5;

    private long _admittedBytes = StepBytes;

    public static SqlHeap OfProcess { get; } = new(MemoryBudget.OfProcess, sqlite3_memory_used, MemoryTurn.Patience);

    /// <summary>Blocks a running statement while the heap has outgrown its room. Returns why the statement must end, or null.</summary>
    /// <param name="timeout">The statement's error once its own time is over.</param>
    public StatementException? AwaitRoom(Func<StatementException?> timeout)
    {
        long used = usedBytes(), admitted = Volatile.Read(ref _admittedBytes);
        if (used <= admitted && used > admitted - 2 * StepBytes) return null;
        for (long end = SqlLimits.After(patience); used > admitted && !budget.Admits(StepBytes); used = usedBytes())
        {
            if (timeout() is { } cause) return cause;
            if (SqlLimits.IsPast(end))
                return new(SQLITE_NOMEM, "the node has no memory for the statement right now (cluster.memory-limit); it changed nothing");
            SqlThreads.PassOnNext();
            Thread.Sleep(PollMillis);
        }

        Volatile.Write(ref _admittedBytes, used + StepBytes);
        return null;
    }
}
