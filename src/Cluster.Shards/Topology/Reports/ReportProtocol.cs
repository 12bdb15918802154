using System.Collections.Immutable;
using Cluster.Actors.Wire;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology.Reports;

/// <summary>A shard as its leader reports it. If <paramref name="Leads"/> is false, the node no longer leads it.</summary>
/// <param name="Learners">Includes a voter whose removal is not committed yet.</param>
internal sealed record LedShard(int Shard, long Term, bool Leads, ImmutableArray<Guid> Voters, ImmutableArray<Guid> Learners);

/// <summary>
/// The shards that a node leads, sent to all topology actors on change, and empty once per second as a heartbeat. The planner uses it, and
/// nodes without a replica learn where to forward. It is soft state: a shard without a current report is unknown, never empty.
/// </summary>
/// <param name="ProcessId">Random per process. A new id invalidates earlier versions.</param>
/// <param name="Epoch">The sender's topology epoch.</param>
/// <param name="After">The version that <paramref name="Shards"/> is relative to; 0 for a full report.</param>
/// <param name="Version">Counts the changes.</param>
/// <param name="Levels">The feature levels that the node supports; null for a build that predates levels.</param>
/// <param name="StoredLevel">The level that its stored topology requires.</param>
/// <param name="Penalty">See <see cref="LeaderPenalties"/>. Negative for a build that reports neither it nor the next field.</param>
/// <param name="Unheard">The nodes whose reports do not reach it.</param>
/// <param name="Memory">Null for a build without a memory budget.</param>
/// <param name="Slots">Null for a build whose slot managers exchange nothing.</param>
internal sealed record NodeReport(
    Guid Node, long ProcessId, long Epoch, long After, long Version, ImmutableArray<LedShard> Shards,
    FeatureRange? Levels = null, int StoredLevel = Features.FirstLevel, int Penalty = -1, ImmutableArray<Guid> Unheard = default,
    MemoryReport? Memory = null, SlotSummary? Slots = null)
    : IControlMessage
{
    public ImmutableArray<Guid> Unheard { get; } = Unheard.IsDefault ? [] : Unheard;

    /// <summary>See <c>ReplicaWatch.Read</c>. Null for a build that does not report it.</summary>
    [AddedField]
    internal string? Replicas { get; init; }

    /// <summary>See <see cref="SettledShards.Leaderless"/>.</summary>
    [AddedField]
    internal ImmutableArray<int>? Settled { get; init; }

    /// <summary>Null if there are none, or the build does not remember them.</summary>
    [AddedField]
    internal ImmutableArray<CombinedCommand>? Combined { get; init => field = value is { IsEmpty: false } ? value : null; }

    /// <summary>How far back <see cref="Combined"/> reaches. Null from release 0.6.0.</summary>
    [AddedField]
    internal long? WatchedSeconds { get; init; }

    public NodeLevels NodeLevels => new(Levels ?? FeatureRange.Unsaid, StoredLevel);

    internal bool HearsNoOther(TopologyContent content) =>
        !Unheard.IsEmpty && content.Nodes.All(node => node.Id == Node || Unheard.Contains(node.Id));
}

/// <summary>Requests a full <see cref="NodeReport"/> after a missed one.</summary>
internal sealed record NodeReportRequest : IControlMessage;
