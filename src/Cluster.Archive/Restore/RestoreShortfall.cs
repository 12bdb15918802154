using Cluster.Archive.Upload;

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
    public static List<ArchiveFinding> Find(RestorePlan plan, IReadOnlyDictionary<int, Lsn> ends, ArchiveCatalog catalog)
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

        // Any damage may be the cause. An unreadable object may have been the newest, unless its name shows otherwise.
        var isShort = lacking.Count > 0;
        foreach (var finding in catalog.Findings)
        {
            if ((isShort && !finding.IsNotice) || (finding.Kind == ArchiveFindingKind.Unreadable && !IsPassed(finding, plan, catalog)))
                lacking.Add(finding);
        }

        return lacking;
    }

    /// <summary>Whether the name of an unreadable side object proves that the plan reaches all that it had.</summary>
    private static bool IsPassed(ArchiveFinding unreadable, RestorePlan plan, ArchiveCatalog catalog)
    {
        var name = unreadable.Name;
        if (unreadable.IsOfOtherVersion || ArchiveNames.KindOf(name) != ArchiveNameKind.Side)
            return false;
        if (DamagedTails.IsTail(name))
            return DamagedTails.Precedes(name, plan.Possible?.Through);
        if (ArchiveNames.ShardOf(name) is not { } shard || SideReader.LastOf(name) is not { } last)
            return false;
        if (plan.Shards.FirstOrDefault(item => item.Shard == shard) is not { } restored)
            return catalog.History is { } history && history.Has(shard) && history[shard].LeftIn is > 0 and var move && move <= plan.Move;

        // A snapshot's name has no branch. One of a newer branch follows other objects or a lease's head of that branch.
        var branch = restored.Start.Branch;
        var isSnapshot = ArchiveNames.SnapshotsOf(name) is not null;
        var own = isSnapshot ? branch : ArchiveNames.BranchOf(name);
        return own < branch || (own == branch && last <= restored.Through);
    }
}
