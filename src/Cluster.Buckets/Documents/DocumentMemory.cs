using Cluster.Platform.Memory;

namespace Cluster.Buckets.Documents;

/// <summary>
/// The memory for the large stored values that one request to a node reads. Their size shows only deep inside a query, so they find it
/// through the thread. It lasts until it is disposed. One thread at a time.
/// </summary>
internal sealed class DocumentMemory(MemoryBudget budget, TimeSpan patience, CancellationToken cancellation) : IDisposable
{
    /// <summary>A value is read, copied, and written as JSON or as a new version.</summary>
    private const int Copies = 4;

    [ThreadStatic]
    private static DocumentMemory? t_current;

    private readonly MemoryTurn _turn = new(budget);
    private long _lackedBytes;

    /// <summary>False: a value without room ends the work as cancelled, and <see cref="AwaitLackedAsync"/> waits for that room.</summary>
    public bool MayBlock { get; set; } = true;

    /// <summary>Before a value of that length is read. It does nothing outside <see cref="Run"/>.</summary>
    /// <exception cref="BucketException">There is no room in time.</exception>
    public static void Admit(int length)
    {
        if (t_current is not { } memory || memory._turn.TryCover((long)Copies * length)) return;
        memory._lackedBytes = (long)Copies * length;
        if (!memory.MayBlock) throw new OperationCanceledException();
        memory.AwaitLackedAsync().GetAwaiter().GetResult();
    }

    public T Run<T>(Func<T> work)
    {
        t_current = this;
        try
        {
            return work();
        }
        finally
        {
            t_current = null;
        }
    }

    /// <exception cref="BucketException">There is no room in time.</exception>
    public async Task AwaitLackedAsync()
    {
        if (await _turn.CoverAsync(_lackedBytes, patience, cancellation).ConfigureAwait(false)) return;
        throw new BucketException(
            BucketError.Busy,
            $"the node lacks {_lackedBytes >> 20} MiB for a large document right now (cluster.memory-limit); nothing was changed");
    }

    public void Dispose() => _turn.Dispose();
}
