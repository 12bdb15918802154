using Cluster.Shards.Status;
using Cluster.Storage.Store;

namespace Cluster.Shards.Resharding;

/// <summary>
/// Keeps a move from its seal until the archive has the copy, and the map that names the children. So the archive is no further behind
/// after a move than before, and no restore meets a seal whose children it does not know.
/// </summary>
internal static class CopyArchive
{
    /// <summary>Runs in a turn of a child's leader, again and again until it is true.</summary>
    /// <param name="through">The child's last record when the copy was complete.</param>
    public static bool Has(ShardStore child, ShardCell cell, ShardSettings settings, Lsn through) =>
        !settings.IsArchived || Lsn.Min(cell.ArchivedCopy, child.CommitLsn) >= through;
}
