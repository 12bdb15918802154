using Cluster.Platform.Memory;
using Cluster.Shards.Status;
using Cluster.Storage.Keys.Pages;
using static Cluster.Server.Settings.Table.SettingScope;
using static Cluster.Server.Settings.Table.SettingTypes;

namespace Cluster.Server.Settings.Table;

/// <summary>Memory, threads and the bound on the data.</summary>
internal static class ResourceSection
{
    public static readonly SettingGroup Top = new();

    public static readonly Setting<long?> MemoryLimit = Top.Add(
        "memory-limit", "auto", OfNode, OrAuto(Size(MemoryPlan.BytesMin, 1L << 50), StringComparison.OrdinalIgnoreCase), """
    The memory for keys, caches, clients and scripts together (docs/operations/sizing.md). At least 128MiB.
    auto = the container's limit, or else the machine's memory; half of that for an embedded node. Unit: bytes.
    """);

    public static readonly Setting<long?> CacheSize = Top.Add(
        "cache-size", "auto", OfNode, OrAuto(Size(1 << 20, CollectionCache.CapacityMax), StringComparison.OrdinalIgnoreCase), """
    The most that the cache of strings and collections grows to (docs/operations/sizing.md). It gives way when keys and work need the
    memory. From 1MiB to 128GiB; auto = a quarter of memory-limit. Unit: bytes.
    """);

    private static readonly SettingGroup ThreadsGroup = Top.Group("threads", """
    The most threads for each kind of work (docs/operations/sizing.md). Each is a number, or auto. The node logs what it chose.
    """);

    public static readonly Setting<int?> ThreadsEventLoops = ThreadsGroup.Add("event-loops", "auto", OfNode, IntegerOrAuto(1, 256), """
    They serve clients and other nodes, and read strings. The nodes of one process share them. auto = cores / 2, at most 32.
    """);

    public static readonly Setting<int?> ThreadsSync = ThreadsGroup.Add("sync", "auto", OfNode, IntegerOrAuto(1, 256), """
    They write and sync the shards' logs. auto = cores / 4, at most 16 and one per shard.
    """);

    public static readonly Setting<int?> ThreadsMerge = ThreadsGroup.Add("merge", "auto", OfNode, IntegerOrAuto(1, 256), """
    They collect garbage in the shards' files. auto = cores / 4, at most 16, one per shard and one per 512MiB of memory.
    """);

    public static readonly Setting<int?> ThreadsHints = ThreadsGroup.Add("hints", "auto", OfNode, IntegerOrAuto(1, 256), """
    They write hint files and scrub. auto = cores / 8, at most 8, one per shard and one per 512MiB of memory.
    """);

    public static readonly Setting<int?> ThreadsDiskReads = ThreadsGroup.Add("disk-reads", "auto", OfNode, IntegerOrAuto(1, 4096), """
    They read values that are not in memory. Scans get half as many of their own. auto = one per core, at least 4.
    """);

    public static readonly Setting<int?> ThreadsScripts = ThreadsGroup.Add("scripts", "auto", OfNode, IntegerOrAuto(1, 4096), """
    They run slow scripts and other long commands. auto = one per shard and a spare, at most 4 per core.
    """);

    public static readonly Setting<long> MaxMemory = Top.Add("maxmemory", "0", Stored, Size(0, 1L << 60), """
    A bound on the Redis keys and values of the whole cluster, although they are on disk (docs/redis/eviction.md).
    Use the same value on all nodes. 0 = none. Unit: bytes.
    """);

    public static readonly Setting<EvictionPolicy> MaxMemoryPolicy = Top.Add(
        "maxmemory-policy", "noeviction", Stored, Choice(EvictionPolicy.All.Select(policy => (policy.Name, policy)).ToArray()), """
    noeviction refuses writes above maxmemory. The others delete keys, also when the memory for keys is full:
    allkeys-lru, allkeys-lfu, allkeys-random, volatile-lru, volatile-lfu, volatile-random, volatile-ttl.
    """);
}
