namespace Cluster.Storage.Log;

/// <summary>
/// Free blocks above the pooled sizes, kept for a while: a shard's owner lays a large record out in one go, and touching as much memory for the first time takes many
/// times as long as copying into it. Any thread.
/// </summary>
internal static class LargeBlocks
{
    private const int Step = 1 << 20;
    private const long KeptBytesMax = 256L << 20;
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(30);

    private static readonly Lock Gate = new();
    private static readonly List<(NativeBlock Block, long ReturnedAt)> Free = [];
    private static readonly Timer Trimming = new(static _ => Trim());
    private static long s_keptBytes;

    /// <summary>What to allocate for that many bytes, so that the next record of about the same size fits as well.</summary>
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

    /// <summary>False if enough is kept: the caller frees it.</summary>
    public static bool TryKeep(NativeBlock block)
    {
        lock (Gate)
        {
            if (s_keptBytes + block.Capacity > KeptBytesMax)
                return false;
            if (Free.Count == 0)
                Trimming.Change(Rest, Timeout.InfiniteTimeSpan);
            Free.Add((block, Environment.TickCount64));
            s_keptBytes += block.Capacity;
            return true;
        }
    }

    private static void Trim()
    {
        List<NativeBlock> old = [];
        lock (Gate)
        {
            var now = Environment.TickCount64;
            for (var i = Free.Count - 1; i >= 0; i--)
            {
                if (now - Free[i].ReturnedAt >= Rest.TotalMilliseconds / 2)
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
