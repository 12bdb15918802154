namespace Cluster.Archive.Layout;

/// <summary>No record after <paramref name="Last"/> was written until <paramref name="Through"/>, on the clock that stamped it.</summary>
/// <param name="Term">Of the leader that has proven it.</param>
internal readonly record struct ArchiveRest(int Shard, Term Term, Lsn Last, long Through)
{
    /// <inheritdoc cref="ArchiveRange.Branch"/>
    public int Branch { get; init; }
}
