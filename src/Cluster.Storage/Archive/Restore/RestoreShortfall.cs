using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Storage.Archive.Restore;

/// <summary>
/// What a restore of everything that is archived would lack. A chain whose last object is lost looks whole by itself: only what else tells of its records shows that there were more. Any
/// other target names a moment or a record, and is out of range if the chain does not lead there (P3).
/// </summary>
internal static class RestoreShortfall
{
    public const string UnknownShards = "no cluster-*.info object says how many shards the cluster has, so a whole shard may be missing";

    /// <param name="plan">For everything.</param>
    /// <param name="ends">Last records that were archived before the catalog of the plan was read.</param>
    /// <param name="findings">Of that catalog.</param>
    public static List<ArchiveFinding> Find(RestorePlan plan, IReadOnlyDictionary<int, Lsn> ends, IReadOnlyList<ArchiveFinding> findings)
    {
        var lacking = new List<ArchiveFinding>();
        foreach (var shard in plan.Shards)
        {
            if (shard.Through is { } last && ends.TryGetValue(shard.Shard, out var end) && end > last)
            {
                var text = $"records {last.Next} to {end} were archived and cannot be restored; the newest that can is record {last} of {RestorePlanner.Moment(shard.Start.EndTime)}";
                lacking.Add(new(ArchiveFindingKind.Hole, ArchiveNames.Shard(shard.Shard), text));
            }
        }

        // Whatever is damaged may be why. What an object that cannot be read has told of, nobody knows: it may have been the newest.
        var isShort = lacking.Count > 0;
        foreach (var finding in findings)
        {
            if (finding.Kind == ArchiveFindingKind.Unreadable || (isShort && !finding.IsNotice))
                lacking.Add(finding);
        }

        return lacking;
    }
}
