using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Store;

namespace Cluster.Shards.Status;

/// <summary>The live data of a shard (C60). Another thread may see fields of two moments.</summary>
/// <param name="Bytes">What `maxmemory` counts.</param>
/// <param name="VolatileBytes">See <see cref="DataSize.VolatileBytes"/>.</param>
/// <param name="KeyBytes">What a replica needs of its node's memory for keys, once its garbage is swept.</param>
/// <param name="SystemBytes">The rest: SQLite databases, buckets and other system keys.</param>
internal readonly record struct ShardSize(long Bytes, long VolatileBytes, long Entries, long KeyBytes, long SystemBytes = 0)
{
    /// <summary>What a copy of the shard takes. Every estimate, progress and advice uses this.</summary>
    public long AllBytes => Bytes + SystemBytes;

    /// <summary>Pending records may free what was never committed, so the data can be below zero.</summary>
    public static ShardSize Of(ShardStore store, in DataSize data) => new(
        Math.Max(0, data.Bytes), Math.Max(0, data.VolatileBytes), Math.Max(0, data.Entries),
        Math.Max(0, store.KeyBytes - (store.Directory.Live!.Entries - data.Entries) * DataSize.EntryBytes),
        store.Directory.Live.SystemBytes);
}
