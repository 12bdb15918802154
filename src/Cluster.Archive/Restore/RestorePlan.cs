using Cluster.Archive.Chain;

namespace Cluster.Archive.Restore;

internal enum RestoreObstacle
{
    /// <summary>The shard has nothing to start from.</summary>
    NoStart,

    /// <summary>The target precedes the first restorable time or record.</summary>
    TooEarly,

    /// <summary>The target is beyond the end of the archive.</summary>
    TooLate,

    /// <summary>The target is in a hole.</summary>
    InHole,

    /// <summary>Two objects conflict before the target, and it is unknown which is correct.</summary>
    Forked,

    /// <summary>A wrong clock stamped writes that may lie before or after the moment.</summary>
    UncertainTime,
}

/// <summary>Why a shard cannot be restored to the target.</summary>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Text">A complete sentence that includes the restorable range.</param>
/// <param name="Hole">Set if the obstacle is a hole.</param>
internal sealed record RestoreProblem(RestoreObstacle Kind, int Shard, string Text, ArchiveHole? Hole = null);

/// <summary>What to read for one shard.</summary>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Start">The chain to restore from.</param>
/// <param name="Steps">The needed steps, in order. The last may extend past the target.</param>
/// <param name="Through">
/// The last record to restore. Null if it must be found by searching the last step for <paramref name="Time"/>.
/// </param>
/// <param name="Time">The moment on the clock that stamped the last record, µs; null if it is not known or not asked for.</param>
internal sealed record ShardRestorePlan(int Shard, ArchiveChain Start, IReadOnlyList<ChainStep> Steps, Lsn? Through, long? Time)
{
    /// <summary>The timestamp of <see cref="Through"/> in µs; null until it is looked up.</summary>
    public long? ThroughTime { get; init; }

    /// <summary>For a restore to a time: the last records definitely and possibly written by then.</summary>
    public (TimeBoundary Certain, TimeBoundary Possible)? Cuts { get; init; }

    public IfUncertain IfUncertain { get; init; }

    /// <summary>Without <see cref="Time"/>: how long the shard has rested between its last record and the restored moment, µs.</summary>
    internal long Idle { get; init; }

    internal long CompleteTime => (ThroughTime ?? 0) + Idle;

    /// <summary>The number of bytes to download.</summary>
    public long StoredBytes
    {
        get
        {
            var bytes = Start.Start?.StoredBytes ?? 0;
            foreach (var step in Steps)
                bytes += step.Object.StoredBytes;
            return bytes;
        }
    }
}

/// <summary>A period to which all shards can be restored.</summary>
/// <param name="From">The earliest time for which every shard has a state, in µs.</param>
/// <param name="Through">The time up to which every shard is complete, in µs.</param>
internal readonly record struct RestoreRange(long From, long Through)
{
    public bool IsEmpty => Through < From;
}

/// <param name="Shards">The plans of the shards that can be restored.</param>
/// <param name="Problems">Empty if the restore is possible.</param>
/// <param name="Holes">All holes, including those that do not affect the target, for the operator's information.</param>
/// <param name="Possible">The restorable period; null if a shard has no data at all.</param>
internal sealed record RestorePlan(
    IReadOnlyList<ShardRestorePlan> Shards, IReadOnlyList<RestoreProblem> Problems, IReadOnlyList<ArchiveHole> Holes,
    RestoreRange? Possible)
{
    public bool IsPossible => Problems.Count == 0;

    /// <summary>
    /// Archived records that this plan cannot restore (<see cref="RestoreShortfall"/>). The operator must accept the loss first.
    /// </summary>
    public IReadOnlyList<ArchiveFinding> Lacking { get; init; } = [];

    /// <summary>Writes that <see cref="IfUncertain"/> included or excluded.</summary>
    public IReadOnlyList<ArchiveFinding> Approximations { get; init; } = [];

    /// <summary>The parts of <see cref="Possible"/> that lie in no hole, ascending.</summary>
    public IReadOnlyList<RestoreRange> Windows { get; init; } = [];

    /// <summary>The last move whose children it restores, or 0.</summary>
    internal int Move { get; init; }

    /// <summary>The restored moment on the clock that stamped the shard's last record, µs. Busy shards date an idle one.</summary>
    public long MomentOf(ShardRestorePlan shard)
    {
        var own = shard.CompleteTime;
        var near = Shards.Select(static other => other.CompleteTime).Where(time => time - own <= TimeJump.StepMicrosMax);
        return Math.Max(own, shard.Time ?? near.Max());
    }

    /// <summary>The number of bytes to download.</summary>
    public long StoredBytes => Objects.Sum(static value => value.StoredBytes);

    /// <summary>The approximate size of the restored folder.</summary>
    public long PlainBytes => Objects.Sum(static value => value.PlainBytes);

    /// <summary>Without duplicates, since several shards may share a tail.</summary>
    internal IEnumerable<ArchiveObject> Objects =>
        Shards.SelectMany(static shard => shard.Steps.Select(static step =>
            step.Object).Concat(shard.Start.Start is { } snapshot ? [snapshot] : [])).DistinctBy(static value => value.Name);
}
