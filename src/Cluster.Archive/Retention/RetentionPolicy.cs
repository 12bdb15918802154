namespace Cluster.Archive.Retention;

/// <summary>How far back an archive reaches.</summary>
internal sealed record RetentionPolicy
{
    /// <summary>Every point within this period stays restorable: the newest older snapshot is kept, with everything after it.</summary>
    public required TimeSpan KeepFor { get; init; }

    /// <summary>The minimum number of snapshots kept per shard. At least one.</summary>
    public required int SnapshotsMin { get; init; }
}
