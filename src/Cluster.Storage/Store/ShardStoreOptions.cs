using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Log;

namespace Cluster.Storage.Store;

internal sealed record ShardStoreOptions
{
    public required ShardLogOptions Log { get; init; }

    /// <summary>
    /// The limit on uncommitted key operations, above which client writes are rejected. Each takes about 80 bytes of memory. A follower
    /// accepts <see cref="ShardStore.FollowerShare"/> times as many.
    /// </summary>
    public int PendingOperationsMax { get; init; } = 256 * 1024;

    /// <summary>The same limit in record bytes.</summary>
    public long PendingBytesMax { get; init; } = 128L << 20;

    /// <summary>Whether sealed segments get hint files, from which recovery rebuilds the key directory.</summary>
    public bool Hints { get; init; } = true;

    public MergeOptions Merge { get; init; } = new();

    public KeyHasher Hasher { get; init; } = KeyHasher.Random();

    internal MemoryBudget Memory { get; init; } = MemoryBudget.OfProcess;

    public EpochDomain Epochs { get; init; } = EpochDomain.Shared;
}
