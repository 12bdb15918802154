using Cluster.Storage.Archive.Layout;

namespace Cluster.Storage.Archive.Chain;

/// <summary>The result of <see cref="ChainBuilder"/> for one shard.</summary>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Chains">The longest chain from each start, ordered by start.</param>
/// <param name="Holes">Ascending.</param>
/// <param name="Forks">Where two objects contradict each other.</param>
/// <param name="Unreached">Objects that no chain reaches, because they precede the oldest snapshot or follow a hole.</param>
public sealed record ShardChains(
    int Shard,
    IReadOnlyList<ArchiveChain> Chains,
    IReadOnlyList<ArchiveHole> Holes,
    IReadOnlyList<ArchiveFork> Forks,
    IReadOnlyList<ArchiveObject> Unreached)
{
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
}
