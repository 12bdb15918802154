using Cluster.Storage.Keys.Usage;

namespace Cluster.Shards.Status;

/// <summary>A node's memory for keys, and the shards that share it.</summary>
internal sealed record KeyMemory(long BytesMax, Func<int, bool> Holds);

/// <summary>Divides `maxmemory`, and each node's memory for keys, among the shards (C61). Any thread.</summary>
internal sealed class ShardShares(ShardDirectory directory)
{
    /// <summary>Of the memory for keys. Eviction begins at the first, and writes wait for it from the second on.</summary>
    public const int KeyMemoryPercent = 90, LagPercent = 95;

    /// <summary>About what the directory of an empty shard takes.</summary>
    public const int EmptyShardBytes = 512;

    private const int SlackPercent = 2;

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
    public bool IsFull => IsFullUnder(Limit);

    /// <inheritdoc cref="IsFull"/>
    public bool IsFullUnder(DataLimit limit) => limit.Bytes > 0 && PinnedBytes(limit.Policy) > limit.Bytes;

    /// <summary>False after a start, until each shard has a leader.</summary>
    public bool KnowsAllSizes()
    {
        foreach (int shard in directory.Map.Serving)
            if (directory[shard] is { IsSizeLocal: false, IsSizeReported: false }) return false;
        return true;
    }

    /// <summary>What that policy may evict, in all shards.</summary>
    public long EvictableBytes(EvictionPolicy policy) => Math.Max(0, LiveBytes - PinnedBytes(policy));

    /// <summary>What the shards would evict to meet that bound.</summary>
    public long EvictedBytesUnder(DataLimit limit) =>
        limit.Bytes == 0 ? 0 : Math.Clamp(LiveBytes - limit.Bytes, 0, EvictableBytes(limit.Policy));

    /// <summary>The highest size to which the largest can be cut so that all fit. The maximum if they fit as they are.</summary>
    /// <param name="floors">What each keeps in any case, or empty.</param>
    public static long LevelOf(ReadOnlySpan<long> sizes, long room, ReadOnlySpan<long> floors = default)
    {
        long fitting = 0, tooHigh = 0;
        foreach (long size in sizes) tooHigh += size;
        if (tooHigh <= Math.Max(0, room)) return long.MaxValue;
        while (tooHigh - fitting > 1)
        {
            long level = (fitting + tooHigh) / 2, kept = 0;
            for (int i = 0; i < sizes.Length; i++) kept += Math.Min(sizes[i], floors.IsEmpty ? level : Math.Max(level, floors[i]));
            (kept <= room ? ref fitting : ref tooHigh) = level;
        }

        return fitting;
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
    /// <param name="slack">How far the data may exceed the bound while colder shards are to evict.</param>
    public Excess ExcessBytes(int own, DataLimit limit, long slack)
    {
        if (limit.Bytes == 0) return default;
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

        return ExcessOf(own, evictable, room, slack);
    }

    /// <summary>The directory entries that this shard must evict for that node.</summary>
    public Excess ExcessEntries(int own, EvictionPolicy policy, KeyMemory node)
    {
        if (!node.Holds(own)) return default;
        var map = directory.Map;
        Span<long> evictable = stackalloc long[map.Shards.Length];
        evictable.Clear();
        long room = (node.BytesMax / 100 * KeyMemoryPercent - KeyBytesOfMoves(map, node)) / DataSize.EntryBytes;
        foreach (int shard in map.Serving)
        {
            var size = node.Holds(shard) ? directory[shard].Size : default;
            evictable[shard] = (long)Math.Ceiling(size.Entries * (policy.EvictableBytesOf(size) / Math.Max(1.0, size.Bytes)));
            room -= size.KeyBytes / DataSize.EntryBytes - evictable[shard];
        }

        return ExcessOf(own, evictable, room, slack: node.BytesMax / 100 * SlackPercent / DataSize.EntryBytes);
    }

    /// <summary>
    /// Retired and planned shards cannot evict. A copy can fill the memory faster than clients do, so its whole size counts from the start.
    /// </summary>
    private long KeyBytesOfMoves(ShardMap map, KeyMemory node)
    {
        long retired = 0, copied = 0, parents = 0, children = 0;
        foreach (int shard in map.Running)
        {
            if (map.Is(shard, ShardLife.Serving) || !node.Holds(shard)) continue;
            if (map.Is(shard, ShardLife.Retired)) retired += directory[shard].Size.KeyBytes;
            else (copied, children) = (copied + directory[shard].Size.KeyBytes, children + 1);
        }

        if (children == 0) return retired;
        foreach (int parent in map.Parents) parents += directory[parent].Size.KeyBytes;
        return retired + Math.Max(copied, parents * children / map.Children.Length);
    }

    /// <summary>
    /// The warmest grades that fit stay. In the grade that fits only partly, the largest shards are cut to one level.
    /// Grades can be old or unknown, and a colder shard can be slow. So beyond the slack, size alone decides.
    /// A reported size does not show what its leader has just evicted. Then only the part above the level of all sizes is sure.
    /// </summary>
    private Excess ExcessOf(int own, ReadOnlySpan<long> sizes, long room, long slack)
    {
        long level = LevelOf(sizes, room);
        if (level == long.MaxValue) return default;
        long aboveLevel = Math.Max(0, sizes[own] - level);
        bool areLocal = true;
        for (int shard = 0; shard < sizes.Length; shard++)
        {
            if (sizes[shard] == 0) continue;
            if (!directory[shard].Coldness.IsKnown) return new Excess(aboveLevel, aboveLevel);
            areLocal &= directory[shard].IsSizeLocal;
        }

        Span<long> staying = stackalloc long[sizes.Length], contending = stackalloc long[sizes.Length];
        int fitting = 0;
        for (int step = 128; step > 0; step /= 2)
            if (MeasureUpTo(fitting + step, sizes, staying) <= room) fitting += step;
        MeasureUpTo(fitting, sizes, staying);
        MeasureUpTo(fitting + 1, sizes, contending);
        long kept = Math.Min(contending[own], Math.Max(staying[own], LevelOf(contending, room, staying)));
        long whole = sizes[own] - Math.Min(kept, LevelOf(sizes, room + slack));
        return new Excess(whole, areLocal ? whole : Math.Min(whole, aboveLevel));
    }

    /// <summary>Returns the sum.</summary>
    private long MeasureUpTo(int grade, ReadOnlySpan<long> sizes, Span<long> to)
    {
        long sum = 0;
        for (int shard = 0; shard < sizes.Length; shard++)
            sum += to[shard] = sizes[shard] == 0 ? 0 : directory[shard].Coldness.UpTo(grade, sizes[shard]);
        return sum;
    }
}
