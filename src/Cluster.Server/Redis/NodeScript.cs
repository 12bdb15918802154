using System.Collections.Concurrent;
using Cluster.Commands.Protocol;
using Cluster.Commands.Scripting;
using Cluster.Replication;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;

namespace Cluster.Server.Redis;

/// <summary>A script that a client has sent through this node, and the shards that are known to store it.</summary>
internal sealed class NodeScript(ReadOnlySpan<byte> source) : CachedScript(source)
{
    /// <summary>A shorter source is always sent along, which costs less than storing it.</summary>
    private const int StoredBytesMin = 512;

    /// <summary>By shard: true once it has the source, false while that is being stored.</summary>
    private ConcurrentDictionary<int, bool>? _stored;

    /// <summary>Whether the shard can find the script by its hash. If not, it is asked to store it for later calls.</summary>
    public bool IsStoredIn(int shard, ShardRouter router, WritePolicy policy)
    {
        if (Source.Length < StoredBytesMin) return false;
        var stored = LazyInitializer.EnsureInitialized(ref _stored, () => new ConcurrentDictionary<int, bool>(1, 1));
        if (stored.TryGetValue(shard, out bool isStored) || !stored.TryAdd(shard, false)) return isStored;

        var load = new ArgumentList();
        load.Add("SCRIPT"u8);
        load.Add("LOAD"u8);
        load.Add(Source);
        var batch = CommandBatch.Rent();
        (batch.Owner, batch.Policy) = (new StoreRequest(stored, shard), policy);
        batch.Arguments.AddCall(load.Arguments, writes: true, protocol: 2);
        if (router.QueueOf(shard).Submit(batch)) return false;
        stored.TryRemove(shard, out _);
        batch.Release();
        return false;
    }

    /// <summary>A client sends the source again after NOSCRIPT, so a shard may have evicted or flushed it.</summary>
    public void DoubtShards() => _stored = null;

    private sealed class StoreRequest(ConcurrentDictionary<int, bool> stored, int shard) : IBatchOwner
    {
        public void Completed(CommandBatch batch)
        {
            if (batch.ReplyTo(0).Kind == ReplyKind.Error) stored.TryRemove(shard, out _);
            else stored[shard] = true;
            batch.Release();
        }
    }
}
