using Cluster.Platform.Memory;

namespace Cluster.Storage.Log.Buffers;

/// <summary>
/// Briefly caches free blocks that are too large for the pool. A shard's owner lays out a large record in one step, and faulting in new
/// memory takes many times longer than the copy itself. Any thread.
/// </summary>
internal static class LargeBlocks
{
    private const int Step = 1 << 20;
    private const long KeptBytesMax = 256L << 20;
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(30);

    private static readonly Lock Gate = new();
    private static readonly List<(NativeBlock Block, long ReturnedAt)> Free = [];
    private static readonly Timer Trimming = new(static _ => Trim(Rest / 2));
    private static long s_keptBytes;

    /// <summary>Rounds up, so that the next record of similar size also fits.</summary>
    public static int CapacityFor(int bytes) => (int)Math.Min(int.MaxValue, ((long)bytes + Step) / Step * Step);

    public static NativeBlock? TryTake(int bytes)
    {
        lock (Gate)
        {
            var best = -1;
            for (var i = 0; i < Free.Count; i++)
            {
                var capacity = Free[i].Block.Capacity;
                if (capacity >= bytes && capacity / 2 <= bytes && (best < 0 || capacity < Free[best].Block.Capacity))
                    best = i;
            }

            return best < 0 ? null : RemoveAt(best);
        }
    }

    /// <summary>Returns false if the cache is full. The caller then frees the block.</summary>
    public static bool TryKeep(NativeBlock block)
    {
        lock (Gate)
        {
            if (s_keptBytes + block.Capacity > MemoryBudget.Scale(KeptBytesMax))
                return false;
            if (Free.Count == 0)
                Trimming.Change(Rest, Timeout.InfiniteTimeSpan);
            Free.Add((block, Environment.TickCount64));
            s_keptBytes += block.Capacity;
            return true;
        }
    }

    public static void Trim(TimeSpan idle)
    {
        List<NativeBlock> old = [];
        lock (Gate)
        {
            var now = Environment.TickCount64;
            for (var i = Free.Count - 1; i >= 0; i--)
            {
                if (now - Free[i].ReturnedAt >= idle.TotalMilliseconds)
                    old.Add(RemoveAt(i));
            }

            if (Free.Count > 0)
                Trimming.Change(Rest / 2, Timeout.InfiniteTimeSpan);
        }

        foreach (var block in old)
            block.Free();
    }

    private static NativeBlock RemoveAt(int index)
    {
        var block = Free[index].Block;
        s_keptBytes -= block.Capacity;
        Free.RemoveAt(index);
        return block;
    }
}
