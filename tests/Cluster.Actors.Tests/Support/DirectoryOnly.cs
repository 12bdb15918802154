using Akka.Actor;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Contracts;
using Cluster.Shards.Status;

namespace Cluster.Actors.Tests.Support;

/// <summary>The published state of one shard, for an actor or reader that needs nothing else of a node's shards.</summary>
internal sealed class DirectoryOnly : NodeShards
{
    public override ShardDirectory Directory { get; } = new(1);

    public override ShardRouter Router => throw new NotSupportedException();

    public override Props PropsOf(int shard, TopologyContent topology, IShardPeers peers) => throw new NotSupportedException();

    public override void Dispose()
    {
    }
}
