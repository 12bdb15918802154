using Cluster.Commands.Execution;
using Cluster.Commands.Placement;
using Cluster.Storage.Levels;

namespace Cluster.Node.Import;

/// <summary>What the user has asked of `cluster import`, and where it reports.</summary>
internal sealed record ImportOptions(DatabaseMap Map, ImportLog Log, CancellationToken Stop)
{
    public static readonly string NoJson = $"JSON needs {Features.Lacking(Feature.JsonDocuments)}";

    /// <summary>The cluster's feature level is too low for documents.</summary>
    public bool LacksJson { get; init; }

    /// <summary>The module that has run the source's JSON commands. Only a running server can tell.</summary>
    public JsonModule Json { get; init; }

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

    /// <summary>Null if this cluster takes keys of that type.</summary>
    public string? Refusal(DumpType type) => LacksJson && DumpTypes.KeyTypeOf(type) == KeyType.Json ? NoJson : null;
}
