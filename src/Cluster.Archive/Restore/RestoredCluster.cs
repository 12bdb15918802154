using Cluster.Storage.Log;
using Cluster.Storage.Store;

namespace Cluster.Archive.Restore;

/// <summary>The new, independent cluster that a restored folder starts.</summary>
/// <param name="Cluster">A new id, which keeps its nodes and its archive separate from the old cluster's.</param>
/// <param name="Node">Its first node.</param>
/// <param name="ShardCount">The same as in the old cluster, because it determines which shard holds a key.</param>
/// <param name="Settings">The old cluster's archived settings.</param>
internal sealed record RestoredCluster(Guid Cluster, Guid Node, int ShardCount, IReadOnlyDictionary<string, string> Settings)
{
    /// <summary>Its map, in which each shard serves or is gone. Null if the old cluster never moved keys.</summary>
    internal MoveHistory? History { get; init; }

    /// <summary>The data shards that have its keys.</summary>
    internal IEnumerable<int> Serving => History?.After(History.Finished) ?? Enumerable.Range(0, ShardCount);

    internal bool IsChild(int shard) => shard >= 0 && History?[shard].BornIn > 0;
}

/// <summary>Assigns restored shards to their new cluster. Implemented above Storage, which knows neither members nor topologies.</summary>
internal interface IRestoredIdentity
{
    /// <summary>
    /// Appends the records that make the new node the shard's only member and drop the old cluster's replication slots. Skips what an
    /// earlier attempt has done.
    /// </summary>
    /// <returns>The incarnation that the node has in the shard.</returns>
    long Settle(RestoredCluster cluster, ShardStore shard, Term term, long timestamp);

    /// <summary>
    /// Durably writes the state that a node reads before its shards. The last step before the mark is removed. Idempotent.
    /// </summary>
    void Found(RestoredCluster cluster, StorageEnvironment environment, string folder);
}
