namespace Cluster.Platform.Memory;

/// <summary>How a node divides its memory (docs/operations/sizing.md).</summary>
/// <param name="Bytes">All that the node may use.</param>
/// <param name="HeapBytes">The part of it that the managed heap may take.</param>
internal sealed record MemoryPlan(long Bytes, long HeapBytes)
{
    /// <summary>The most that the cache of values can address.</summary>
    public const long CacheCapacityMax = 128L << 30;

    /// <summary>A node does not start with less.</summary>
    public const long BytesMin = 128L << 20;

    /// <summary>With this much, every cache and queue has its full size.</summary>
    private const long AmpleBytes = 4L << 30;

    /// <summary>Compiled code, stacks and the objects of an idle node.</summary>
    private const long RuntimeBytes = 48L << 20;

    /// <summary>The limits that the runtime has found: those of the container, or else the machine's memory.</summary>
    public static MemoryPlan OfContainer()
    {
        // The runtime publishes the physical memory only as the base of this threshold.
        var memory = GC.GetGCMemoryInfo();
        var percent = GC.GetConfigurationVariables().GetValueOrDefault("GCHighMemPercent") is long and > 0 and var known ? known : 90;
        var mebibytes = (long)Math.Round(memory.HighMemoryLoadThresholdBytes * 100.0 / percent / (1 << 20));
        return new MemoryPlan(mebibytes << 20, memory.TotalAvailableMemoryBytes);
    }

    /// <summary>The share of their full sizes that caches and queues get. A small heap lowers it like the container that has one.</summary>
    public double Share { get; } = Math.Clamp(Math.Min(Bytes, HeapBytes * 4.0 / 3), BytesMin, AmpleBytes) / AmpleBytes;

    /// <summary>For keys and work together. A quarter of the memory is left to caches and garbage.</summary>
    private long PoolBytes { get; } = Math.Max(Bytes, BytesMin) / 4 * 3 - RuntimeBytes;

    /// <summary>What keys always leave to work: clients, scripts, staged writes, large records and requests to buckets.</summary>
    public long WorkBytesMin => Math.Min(WorkBytesBeside(PoolBytes / 2), 1L << 30);

    public long KeyBytesMax => PoolBytes - WorkBytesMin;

    /// <summary>A follower takes keys up to here, because its leader learns late that it is full.</summary>
    public long FollowerKeyBytesMax => KeyBytesMax + WorkBytesMin / 2;

    /// <summary>The largest command or record. A node that is full of keys can still read, merge and recover it.</summary>
    public long CommandBytesMax => WorkBytesMin / 4;

    /// <summary>What the cache of values may grow to. By default that is a quarter of the memory.</summary>
    public long CacheBytesMax { get; init; } = Math.Min(Math.Max(Bytes, BytesMin) / 4, CacheCapacityMax);

    /// <summary>The cache may always take this much, which is planned for. It borrows the rest from keys and work.</summary>
    public long CacheBytesMin => Math.Min(CacheBytesMax, (long)(Share * (256 << 20)));

    /// <summary>For the names that scans have read. They are borrowed from keys and work too.</summary>
    public long NameBytesMax => Math.Min(Bytes, HeapBytes) / 8;

    /// <summary>The limit of the cache while all else takes that much. It gives way well before memory is short.</summary>
    public long CacheBytesBeside(long otherBytes) => Math.Clamp(Bytes / 5 * 3 - otherBytes, CacheBytesMin, CacheBytesMax);

    /// <summary>Work may use what the keys do not need yet.</summary>
    public long WorkBytesBeside(long keyBytes) => Math.Min(PoolBytes - keyBytes, HeapBytes / 8 * 5);
}
