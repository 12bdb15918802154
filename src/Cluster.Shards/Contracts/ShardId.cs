using System.Globalization;

namespace Cluster.Shards.Contracts;

/// <summary>Numbers of shards: data shards are 0 … N−1.</summary>
internal static class ShardId
{
    /// <summary>The shard whose content is the topology.</summary>
    public const int Meta = -1;

    /// <summary>As people write it, and as --shard takes it.</summary>
    public static string TextOf(int shard) => shard == Meta ? "meta" : shard.ToString(CultureInfo.InvariantCulture);
}
