using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

/// <summary>A node's memory for keys, and the shards that share it.</summary>
internal sealed record KeyMemory(long BytesMax, Func<int, bool> Holds);

/// <summary>Divides `maxmemory`, and each node's memory for keys, among the shards (C61). Any thread.</summary>
internal sealed class ShardShares(ShardDirectory directory)
{
    /// <summary>Of the memory for keys. Eviction begins at the first, and writes wait for it from the second on.</summary>
    public const int KeyMemoryPercent = 90, LagPercent = 95;

    /// <summary>About what the directory of an empty shard takes.</summary>
    public const int EmptyShardBytes = 512;

    public event Action? LimitChanged;

    public DataLimit Limit
    {
        get => Volatile.Read(ref field);
        set
        {
            if (value == field) return;
            Volatile.Write(ref field, value);
            LimitChanged?.Invoke();
        }
    } = DataLimit.None;

    /// <summary>Of the nodes that have reported it.</summary>
    public KeyMemory[] Nodes { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = [];

    /// <summary>What `maxmemory` bounds.</summary>
    public long LiveBytes => PinnedBytes(EvictionPolicy.None);

    /// <summary>No eviction can bring the data within the bound.</summary>
    public bool IsFull => Limit is { Bytes: > 0 } limit && PinnedBytes(limit.Policy) > limit.Bytes;

    /// <summary>The highest size to which the largest can be cut so that all fit. The maximum if they fit as they are.</summary>
    public static long LevelOf(ReadOnlySpan<long> sizes, long room)
    {
        for (long level = 0; ;)
        {
            long rest = room, above = 0;
            foreach (long size in sizes)
            {
                if (size > level) above++;
                else rest -= size;
            }

            if (above == 0) return long.MaxValue;
            if (rest / above <= level) return level;
            level = rest / above;
        }
    }

    /// <summary>What the policy cannot evict.</summary>
    public long PinnedBytes(EvictionPolicy policy, int? without = null)
    {
        var serving = directory.Map.Serving;
        long bytes = (long)serving.Length * EmptyShardBytes;
        foreach (int shard in serving)
            if (shard != without && directory[shard].Size is var size) bytes += size.Bytes - policy.EvictableBytesOf(size);
        return bytes;
    }

    /// <summary>The bytes that this shard must evict.</summary>
    public long ExcessBytes(int own, DataLimit limit)
    {
        if (limit.Bytes == 0) return 0;
        var map = directory.Map;
        Span<long> evictable = stackalloc long[map.Shards.Length];
        evictable.Clear();
        long room = limit.Bytes;
        foreach (int shard in map.Serving)
        {
            var size = directory[shard].Size;
            evictable[shard] = limit.Policy.EvictableBytesOf(size);
            room -= EmptyShardBytes + size.Bytes - evictable[shard];
        }

        return Math.Max(0, evictable[own] - LevelOf(evictable, room));
    }

    /// <summary>The directory entries that this shard must evict for that node.</summary>
    public long ExcessEntries(int own, EvictionPolicy policy, KeyMemory node)
    {
        if (!node.Holds(own)) return 0;
        var map = directory.Map;
        Span<long> evictable = stackalloc long[map.Shards.Length];
        evictable.Clear();
        long room = node.BytesMax / 100 * KeyMemoryPercent / DataSize.EntryBytes;
        foreach (int shard in map.Serving)
        {
            var size = node.Holds(shard) ? directory[shard].Size : default;
            evictable[shard] = (long)Math.Ceiling(size.Entries * (policy.EvictableBytesOf(size) / Math.Max(1.0, size.Bytes)));
            room -= size.KeyBytes / DataSize.EntryBytes - evictable[shard];
        }

        return Math.Max(0, evictable[own] - LevelOf(evictable, room));
    }
}
