using Cluster.Commands.Placement;

namespace Cluster.Node.Import;

/// <summary>What the user has asked of `cluster import`, and where it reports.</summary>
internal sealed record ImportOptions(DatabaseMap Map, ImportLog Log, CancellationToken Stop)
{
    public bool Replaces { get; init; }

    public bool Flushes { get; init; }

    public bool IsPartial { get; init; }

    public bool Scans { get; init; }

    /// <summary>The most keys per second that a scan reads. Null for no limit.</summary>
    public int? ScanRate { get; init; }

    /// <summary>Commands that combine keys of several shards make the exit code 1.</summary>
    public bool IsStrict { get; init; }

    /// <summary>Those of the cluster. A dry run without --into assumes the most.</summary>
    public ShardMap Shards { get => field ??= ShardMap.Initial(HashSlot.Count); init; }
}
