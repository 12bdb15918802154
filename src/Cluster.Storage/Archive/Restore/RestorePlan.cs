using Cluster.Storage.Archive.Chain;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Storage.Archive.Restore;

public enum RestoreObstacle
{
    /// <summary>The shard has nothing to start from.</summary>
    NoStart,

    /// <summary>Before the first moment, or the first record, that can be restored.</summary>
    TooEarly,

    /// <summary>Behind the last that is archived.</summary>
    TooLate,

    /// <summary>In a hole.</summary>
    InHole,

    /// <summary>Two objects contradict each other before the target: which one is right cannot be told.</summary>
    Forked,

    /// <summary>A wrong clock stamped writes that may lie before or after the moment.</summary>
    UncertainTime,
}

/// <summary>Why a shard cannot be restored to the target.</summary>
/// <param name="Kind">What stands in the way.</param>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Text">Whole sentence with the range that is possible.</param>
/// <param name="Hole">If it is one.</param>
public sealed record RestoreProblem(RestoreObstacle Kind, int Shard, string Text, ArchiveHole? Hole = null);

/// <summary>What to read for one shard.</summary>
/// <param name="Shard">-1 is the meta shard.</param>
/// <param name="Start">The snapshot's chain or that from the first record.</param>
/// <param name="Steps">Of it, in their order; the last one may hold more than is wanted.</param>
/// <param name="Through">The last record that is wanted; null: it lies in the last step and is found by reading it for <paramref name="Time"/>.</param>
/// <param name="Time">The moment on the clock that stamped the last record, µs; null if it is not known or not asked for.</param>
public sealed record ShardRestorePlan(int Shard, ArchiveChain Start, IReadOnlyList<ChainStep> Steps, Lsn? Through, long? Time)
{
    /// <summary>Of the record <see cref="Through"/>, µs; null until it was looked up.</summary>
    public long? ThroughTime { get; init; }

    /// <summary>Of a restore to a moment: what was certainly written by then, and what may have been.</summary>
    public (TimeCut Certain, TimeCut Possible)? Cuts { get; init; }

    public IfUncertain IfUncertain { get; init; }

    /// <summary>As stored, to be read.</summary>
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

/// <summary>Moments that all shards can be restored to.</summary>
/// <param name="From">µs; all of the shards have a state for it.</param>
/// <param name="Through">µs; all of the shards are complete up to it.</param>
public readonly record struct RestoreRange(long From, long Through)
{
    public bool IsEmpty => Through < From;
}

/// <param name="Shards">What to read; only those that can be restored.</param>
/// <param name="Problems">Empty: it can be done.</param>
/// <param name="Holes">Of all shards, whether they matter for the target or not: people want to know.</param>
/// <param name="Possible">Times that can be asked for; null if some shard has nothing at all.</param>
public sealed record RestorePlan(IReadOnlyList<ShardRestorePlan> Shards, IReadOnlyList<RestoreProblem> Problems, IReadOnlyList<ArchiveHole> Holes, RestoreRange? Possible)
{
    public bool IsPossible => Problems.Count == 0;

    /// <summary>What everything that was archived has and this plan has not (<see cref="RestoreShortfall"/>): to be accepted before it is carried out.</summary>
    public IReadOnlyList<ArchiveFinding> Lacking { get; init; } = [];

    /// <summary>Writes that were taken or left out by <see cref="IfUncertain"/>.</summary>
    public IReadOnlyList<ArchiveFinding> Approximations { get; init; } = [];

    /// <summary>The parts of <see cref="Possible"/> that lie in no hole, ascending.</summary>
    public IReadOnlyList<RestoreRange> Windows { get; init; } = [];

    /// <summary>The restored moment on the clock that stamped the shard's last record, µs. Busy shards date an idle one.</summary>
    public long MomentOf(ShardRestorePlan shard)
    {
        var own = shard.ThroughTime ?? 0;
        var near = Shards.Select(static other => other.ThroughTime ?? 0).Where(time => time - own <= TimeJump.StepMicrosMax);
        return Math.Max(own, shard.Time ?? near.Max());
    }

    /// <summary>To be read.</summary>
    public long StoredBytes => Objects.Sum(static value => value.StoredBytes);

    /// <summary>About what the restored folder has.</summary>
    public long PlainBytes => Objects.Sum(static value => value.PlainBytes);

    /// <summary>Each once: several shards use one tail.</summary>
    private IEnumerable<ArchiveObject> Objects =>
        Shards.SelectMany(static shard => shard.Steps.Select(static step => step.Object).Concat(shard.Start.Start is { } snapshot ? [snapshot] : [])).DistinctBy(static value => value.Name);
}
