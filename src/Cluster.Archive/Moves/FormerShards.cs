namespace Cluster.Archive.Moves;

/// <summary>
/// Tells which shards no restore needs any more. Every moment needs the meta shard. So a shard that was gone before the meta shard's
/// oldest snapshot is of no use, and its loss is no damage. That stays true as retention goes on.
/// </summary>
/// <param name="infos">All of an archive's cluster objects, oldest first.</param>
/// <param name="storedAt">The store's own time of a small object, if it has one.</param>
internal sealed class FormerShards(IReadOnlyList<ArchiveInfo> infos, Func<string, long?> storedAt)
{
    /// <param name="metaStart">The snapshot with which the meta shard begins; null if it has its first record.</param>
    public bool IsObsolete(int shard, ArchiveObject? metaStart)
    {
        if (infos is not [.., { History: { } history }] || !IsGone(history, shard))
            return false;
        if (history[shard].IsCancelled)
            return true;

        // A restored or recovered cluster begins its archive with shards that are gone.
        var gone = infos.First(info => IsGone(info.History, shard));
        return ReferenceEquals(gone, infos[0])
            || (metaStart is not null && gone.CreatedAt <= metaStart.Ranges[0].LastTime
                && !(storedAt(gone.Name) > storedAt(metaStart.SideName)));
    }

    private static bool IsGone(MoveHistory? history, int shard) => history?.Has(shard) == true && history[shard].Life == ArchivedLife.Gone;
}
