using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Archive.Restore;

/// <summary>
/// Finds the records that a restore of the latest state would lack. A chain that has lost its last object looks complete, so only other
/// references to those records reveal the loss. Explicit targets need no such check: they are out of range if the chain does not reach them
/// (RestorePlanner.P3).
/// </summary>
internal static class RestoreShortfall
{
    public const string UnknownShards = "no cluster-*.info object says how many shards the cluster has, so a whole shard may be missing";

    /// <param name="plan">A plan for the latest state.</param>
    /// <param name="ends">Last records that were archived before the catalog of the plan was read.</param>
    /// <param name="findings">That catalog's findings.</param>
    public static List<ArchiveFinding> Find(RestorePlan plan, IReadOnlyDictionary<int, Lsn> ends, IReadOnlyList<ArchiveFinding> findings)
    {
        var lacking = new List<ArchiveFinding>();
        foreach (var shard in plan.Shards)
        {
            if (shard.Through is { } last && ends.TryGetValue(shard.Shard, out var end) && end > last)
            {
                var text =
                    $"records {last.Next} to {end} were archived and cannot be restored; "
                    + $"the newest restorable one is record {last} of {RestorePlanner.Moment(shard.Start.EndTime)}";
                lacking.Add(new(ArchiveFindingKind.Hole, ArchiveNames.Shard(shard.Shard), text));
            }
        }

        // Any damage may be the cause. An unreadable object has an unknown range and may have been the newest.
        var isShort = lacking.Count > 0;
        foreach (var finding in findings)
        {
            if (finding.Kind == ArchiveFindingKind.Unreadable || (isShort && !finding.IsNotice))
                lacking.Add(finding);
        }

        return lacking;
    }
}
