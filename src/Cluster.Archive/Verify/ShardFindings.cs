using Cluster.Archive.Chain;

namespace Cluster.Archive.Verify;

/// <summary>Turns a shard's chains into findings for the operator.</summary>
internal static class ShardFindings
{
    /// <summary>A tail holds several shards. It is unused only if no chain reaches any of its ranges.</summary>
    public static IEnumerable<ArchiveFinding> Unused(IEnumerable<ShardChains> shards) => shards
        .SelectMany(shard => shard.Unreached)
        .GroupBy(value => value.Name)
        .Where(unreached => unreached.Count() == unreached.First().Ranges.Count)
        .Select(unreached => new ArchiveFinding(
            ArchiveFindingKind.Unreached, unreached.Key, "no restore uses it: its records precede a snapshot or follow a hole"));

    public static void Add(List<ArchiveFinding> findings, ShardChains chains, IReadOnlyList<ArchiveHead> heads)
    {
        var name = ArchiveNames.Shard(chains.Shard);
        if (chains.Chains.Count == 0)
            findings.Add(new(ArchiveFindingKind.NoStart, name,
                "the shard cannot be restored: the archive has neither a snapshot nor its first record"));
        foreach (var hole in chains.Holes)
            findings.Add(Hole(chains, hole, name));
        foreach (var fork in chains.Forks)
            findings.Add(new(ArchiveFindingKind.Fork, fork.One.Name,
                $"it disagrees with {fork.Other.Name} about record {fork.Lsn} of {name}"));
        foreach (var older in chains.Branches.SkipLast(1).Where(static older => older.Newest is not null))
        {
            var last = older.Times.CompleteThrough(older.Newest!.End);
            var choice = chains.IsBranchUncertainAt(last) ? " --if-uncertain earlier" : "";
            findings.Add(new(ArchiveFindingKind.Abandoned, name, "the shard lost archived records and went on without them: "
                + $"--time {RestorePlanner.Moment(last)}{choice} restores them"));
        }

        foreach (var span in chains.Times.Uncertain())
        {
            var text =
                $"records {span.First} to {span.Last} may have timestamps from a wrong clock: "
                + "a restore to a time in that range may need --if-uncertain";
            findings.Add(new(ArchiveFindingKind.UncertainTime, name, text));
        }

        foreach (var head in heads)
        {
            if (head.Shard == chains.Shard && head.Branch == chains.Branch && Contradicts(chains, head))
                findings.Add(new(ArchiveFindingKind.Fork, name,
                    $"the archived digest of record {head.Lsn} differs from the one that a lease or the cluster reports"));
        }
    }

    private static ArchiveFinding Hole(ShardChains chains, ArchiveHole hole, string name)
    {
        var records = hole.First == hole.Last ? $"record {hole.First}" : $"records {hole.First} to {hole.Last}";
        var before = hole.Before is null ? "no object precedes them" : $"{hole.Before.Name} precedes them";
        var behind = hole.Behind is null ? "a lease or the cluster reports them as archived" : $"{hole.Behind.Name} follows them";
        if (hole.Gap is not { } gap)
            return new(ArchiveFindingKind.Hole, name, $"{records} of {name} are missing; {before}, {behind}");

        // A gap is always followed by a snapshot. Without it, nothing after the gap can be restored.
        return chains.Chains.Any(chain => chain.StartMark.Lsn >= hole.First)
            ? new(ArchiveFindingKind.RecordedGap, gap.Name, $"{records} of {name} were never archived: {gap.Reason}")
            : new(ArchiveFindingKind.Hole, name,
                $"{records} of {name} were never archived ({gap.Name}: {gap.Reason}), and no snapshot follows them");
    }

    private static bool Contradicts(ShardChains chains, ArchiveHead head)
    {
        foreach (var chain in chains.Chains)
        {
            foreach (var step in chain.Steps)
            {
                foreach (var mark in step.Range.Marks)
                {
                    if (mark.Lsn == head.Lsn && mark.Digest != head.Digest)
                        return true;
                }
            }
        }

        return false;
    }
}
