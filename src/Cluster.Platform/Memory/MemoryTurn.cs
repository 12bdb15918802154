namespace Cluster.Platform.Memory;

/// <summary>
/// The memory of work that can wait for it, or do without. It gives way to every <see cref="MemoryLease"/>, so it makes none of them fail.
/// It can be used again after its disposal. One thread at a time.
/// Invariant: a waiting turn holds nothing, and needs no other turn to end unless the process itself is full. So turns cannot deadlock.
/// </summary>
internal sealed class MemoryTurn(MemoryBudget budget) : IDisposable
{
    /// <summary>The first in line passes turns that last longer than this. Their clients may be slow.</summary>
    private const int SlowMillis = 250;

    private const int PollMillis = 5;

    /// <summary>Far longer than any turn whose client keeps up.</summary>
    public static TimeSpan Patience { get; } = TimeSpan.FromSeconds(10);

    public long Bytes { get; private set; }

    /// <summary>For work that has grown to that size. It passes nobody who waits.</summary>
    public bool TryCover(long bytes) =>
        bytes <= Bytes + MemoryLease.SmallBytes || (budget.Line.CurrentCount > 0 && TryGrowTo(bytes, mayExceedShare: false));

    /// <summary>For work that is only slower without the memory. It leaves half of the share to work that would have to wait.</summary>
    public bool TryCoverSpare(long bytes) =>
        bytes <= Bytes + MemoryLease.SmallBytes || (budget.TurnBytes + bytes - Bytes <= budget.TurnBytesMax / 2 && TryCover(bytes));

    /// <summary>Returns false if the process has no room for that much at the end of the time.</summary>
    public async Task<bool> CoverAsync(long bytes, TimeSpan patience, CancellationToken cancellation)
    {
        if (TryCover(bytes)) return true;
        Dispose();
        long end = Environment.TickCount64 + (long)patience.TotalMilliseconds;
        if (!await budget.Line.WaitAsync(patience, cancellation).ConfigureAwait(false)) return TryGrowTo(bytes, mayExceedShare: true);
        try
        {
            budget.AwaitedBytes = bytes;
            for (long slowAt = Environment.TickCount64 + SlowMillis; Environment.TickCount64 < end;)
            {
                if (TryGrowTo(bytes, mayExceedShare: budget.TurnBytes == 0 || Environment.TickCount64 >= slowAt)) return true;
                await Task.Delay(PollMillis, cancellation).ConfigureAwait(false);
            }

            return TryGrowTo(bytes, mayExceedShare: true);
        }
        finally
        {
            budget.AwaitedBytes = 0;
            budget.Line.Release();
        }
    }

    public void Dispose()
    {
        if (Bytes > 0) budget.EndTurn(Bytes);
        Bytes = 0;
    }

    private bool TryGrowTo(long bytes, bool mayExceedShare)
    {
        if (!budget.TryTakeTurn(bytes - Bytes, mayExceedShare)) return false;
        Bytes = bytes;
        return true;
    }
}
