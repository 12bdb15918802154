namespace Cluster.Actors.Archive;

/// <summary>What happens when the unarchived log reaches its size limit.</summary>
internal enum WhenBehind
{
    /// <summary>The shard rejects client writes until the archive catches up, so the archive never has a gap.</summary>
    StopWrites,

    /// <summary>The unarchived records are abandoned, and the archive records the gap. A snapshot starts a new chain.</summary>
    Gap,
}

/// <summary>The archiver's schedule and limits. The defaults match hocon/reference.conf.</summary>
internal sealed record ArchiveSettings
{
    /// <summary>The recovery point objective: how far the archive may lag.</summary>
    public TimeSpan RpoTarget { get; init; } = TimeSpan.FromSeconds(1);

    public WhenBehind WhenBehind { get; init; } = WhenBehind.StopWrites;

    /// <summary>The maximum unarchived log per shard.</summary>
    public long BehindBytesMax { get; init; } = 16L << 30;

    /// <summary>With zero, snapshots are taken only on request or to start a chain.</summary>
    public TimeSpan SnapshotInterval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>Null disables the heartbeat.</summary>
    public Uri? HeartbeatUrl { get; init; }

    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How often a leader checks what the store can restore.</summary>
    public TimeSpan CheckInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How often a leader reads its shards' contents back. Zero: never.</summary>
    internal TimeSpan VerifyInterval { get; init; }

    /// <summary>Between test restores. Zero: never.</summary>
    internal TimeSpan TestInterval { get; init; }

    /// <summary>This node cannot decrypt the archive, so its test restores nothing.</summary>
    internal bool TestsOnlyHashes { get; init; }

    public TimeSpan MergeInterval { get; init; } = TimeSpan.FromMinutes(1);
}
