using Cluster.Archive.Moves;

namespace Cluster.Shards.Resharding;

/// <summary>Converts between the topology's map and the archive's, which knows nothing of how keys are placed.</summary>
internal static class ArchivedMap
{
    /// <summary>Null before the first move.</summary>
    public static MoveHistory? Of(ShardMap map) => map.Moves == 0 ? null : new([.. map.Shards.Select(static shard => new ArchivedShard(
        shard.Keys.Whole, shard.Keys.Spread, shard.Keys.First, shard.Keys.Last, (ArchivedLife)shard.Life, shard.BornIn, shard.LeftIn))]);

    /// <param name="shards">Their number, for a cluster without a history.</param>
    public static ShardMap MapOf(MoveHistory? history, int shards) => history is null
        ? ShardMap.Initial(shards)
        : new([.. history.Shards.Select(static shard => new MappedShard(
            new KeyRange((ushort)shard.Whole, (ushort)shard.Spread, shard.First, shard.Last), (ShardLife)shard.Life, shard.BornIn,
            shard.LeftIn))]);
}
