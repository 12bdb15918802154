using Cluster.Storage.Keys;

namespace Cluster.Archive.Chain;

/// <summary>The result of <see cref="ChainBuilder"/> for one shard.</summary>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Chains">The longest chain from each start, ordered by start.</param>
/// <param name="Holes">Ascending.</param>
/// <param name="Forks">Where two objects contradict each other.</param>
/// <param name="Unreached">Objects that no chain reaches, because they precede the oldest snapshot or follow a hole.</param>
internal sealed record ShardChains(
    int Shard,
    IReadOnlyList<ArchiveChain> Chains,
    IReadOnlyList<ArchiveHole> Holes,
    IReadOnlyList<ArchiveFork> Forks,
    IReadOnlyList<ArchiveObject> Unreached)
{
    /// <inheritdoc cref="ArchiveRange.Branch"/>
    internal int Branch { get; init; }

    /// <summary>The branch before this one, if the archive still has any of it.</summary>
    internal ShardChains? Abandoned { get; init; }

    /// <summary>Earlier moments belong to <see cref="Abandoned"/>, even if this branch reaches back to them. µs since 1970.</summary>
    internal long Begun { get; init; } = long.MinValue;

    /// <summary>Before <see cref="Begun"/> if a clock was wrong. The moments in between may belong to either branch.</summary>
    internal long PossiblyBegun { get; init; } = long.MinValue;

    /// <summary>The oldest first, this one last.</summary>
    internal IEnumerable<ShardChains> Branches => (Abandoned?.Branches ?? []).Append(this);

    /// <summary>The marks that its side objects list, in the order of the log.</summary>
    internal IReadOnlyList<ArchivedPhase> Phases { get; init; } = [];

    /// <inheritdoc cref="ArchivedShard.LeftIn"/>
    internal int LeftIn { get; init; }

    /// <summary>The first mark with which a child is known to have all its keys.</summary>
    internal ArchivedPhase? Filled => FirstPhase(static mark => mark.IsFilled);

    /// <summary>A restored log may also have the seal of a move that the restore has undone.</summary>
    internal ArchivedPhase? Seal => FirstPhase(mark => mark.Phase == MovePhase.Sealed && (mark.Move == LeftIn || mark.Move == 0));

    /// <summary>When the records were written. Computed on first use.</summary>
    public ShardTimes Times => LazyTimes.Value;

    public required Lazy<ShardTimes> LazyTimes { private get; init; }

    /// <summary>The chain that reaches furthest, or null. Ties go to the latest start, which needs the least reading.</summary>
    public ArchiveChain? Newest
    {
        get
        {
            ArchiveChain? newest = null;
            foreach (var chain in Chains)
            {
                if (newest is null || chain.End >= newest.End)
                    newest = chain;
            }

            return newest;
        }
    }

    /// <summary>The branch that was current at that moment. A later one lacks the writes that the shard has lost.</summary>
    /// <param name="prefersLater">Decides if a wrong clock leaves that open.</param>
    internal ShardChains At(long time, bool prefersLater) =>
        time < (prefersLater ? PossiblyBegun : Begun) ? Abandoned!.At(time, prefersLater) : this;

    internal bool IsBranchUncertainAt(long time) => At(time, prefersLater: true).Branch != At(time, prefersLater: false).Branch;

    /// <summary>No key changed between that record and this moment, µs. None ever does after a seal.</summary>
    internal long CompleteThrough(Lsn last) => Seal?.Lsn <= last && last == Newest?.End ? long.MaxValue : Times.CompleteThrough(last);

    private ArchivedPhase? FirstPhase(Func<ArchivedPhase, bool> test) => Phases.Where(test).Cast<ArchivedPhase?>().FirstOrDefault();
}
