using System.Runtime.CompilerServices;
using Cluster.Storage;

namespace Cluster.Node.SqliteCluster;

/// <summary>The threads that run SQL. Awaiting this value continues on one of them. A call that waits keeps none.</summary>
internal readonly struct SqlThreads : INotifyCompletion
{
    public static WorkerPool Pool { get; } = new("sql", Math.Max(64, 4 * Environment.ProcessorCount));

    public bool IsCompleted => Pool.IsCurrent;

    public static SqlThreads Enter() => default;

    public SqlThreads GetAwaiter() => this;

    public void OnCompleted(Action continuation) => Pool.Post(continuation);

    public void GetResult()
    {
        // The change of thread is the only result.
    }
}
