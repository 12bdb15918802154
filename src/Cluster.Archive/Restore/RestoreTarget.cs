using Cluster.Archive.Chain;

namespace Cluster.Archive.Restore;

/// <summary>What to restore to.</summary>
internal sealed record RestoreTarget
{
    private RestoreTarget()
    {
    }

    /// <summary>Restores every record up to this time (µs since 1970) in all shards. Null for other targets.</summary>
    public long? Time { get; private init; }

    /// <summary>If the moment itself is uncertain, its upper bound; <see cref="Time"/> is then the lower one.</summary>
    public long? TimeMax { get; init; }

    /// <summary>See <see cref="FrozenStamps"/>.</summary>
    public (long Lower, long Upper)? Stamps { get; init; }

    public IfUncertain IfUncertain { get; init; }

    /// <summary>Whether a clock outside the cluster shows that the range's stamps lay in the future.</summary>
    public Func<ChainStep, bool> IsAhead { get; init; } = static _ => false;

    /// <summary>Explicit last records by shard. Takes precedence over <see cref="Time"/>.</summary>
    public IReadOnlyDictionary<int, Lsn> Records { get; private init; } = new Dictionary<int, Lsn>();

    /// <summary>Other shards are left out.</summary>
    public bool OnlyRecords { get; private init; }

    /// <summary>Each shard to the end of its own archive.</summary>
    public static RestoreTarget Latest { get; } = new();

    public static RestoreTarget AtTime(long microseconds) => new() { Time = microseconds };

    /// <summary>One shard to a record, and the others to that record's timestamp, which the caller supplies.</summary>
    public static RestoreTarget AtRecord(int shard, Lsn lsn, long microseconds) =>
        new() { Time = microseconds, Records = new Dictionary<int, Lsn> { [shard] = lsn } };

    /// <summary>That shard alone.</summary>
    public static RestoreTarget OnlyRecord(int shard, Lsn lsn) =>
        new() { OnlyRecords = true, Records = new Dictionary<int, Lsn> { [shard] = lsn } };

    /// <summary>The branch of a shard that has the target.</summary>
    internal ShardChains BranchOf(ShardChains shard) =>
        TimeOf(shard) is { } time ? shard.At(time, IfUncertain == IfUncertain.Later) : shard;

    /// <summary>Null if the shard's target is not a time.</summary>
    internal long? TimeOf(ShardChains shard) => Records.ContainsKey(shard.Shard) ? null : Time;

    internal RestoreTarget Without(IEnumerable<int> shards) =>
        this with { Records = Records.ExceptBy(shards, static record => record.Key).ToDictionary() };
}
