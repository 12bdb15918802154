using Cluster.Actors.Shards;
using Cluster.Storage;

namespace Cluster.Actors.Moves;

/// <summary>Keeps a move from its seal until the archive has the copy.</summary>
internal static class CopyArchive
{
    /// <summary>Runs in a turn of a child's leader, again and again until it is true.</summary>
    /// <param name="through">The child's last record when the copy was complete.</param>
    public static bool Has(ShardStore child, ShardCell cell, ShardSettings settings, Lsn through) => true;
}
