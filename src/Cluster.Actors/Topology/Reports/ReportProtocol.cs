using System.Collections.Immutable;
using Cluster.Actors.Wire;

namespace Cluster.Actors.Topology;

/// <summary>A shard as its leader has it; with <paramref name="Leads"/> false: the node leads it no longer.</summary>
/// <param name="Learners">Includes a voter whose removal is not committed yet.</param>
public sealed record LedShard(int Shard, long Term, bool Leads, ImmutableArray<Guid> Voters, ImmutableArray<Guid> Learners);

/// <summary>
/// From the topology actor of each node to those of all others: what it leads, when that changes, and without content once per second as a sign of life. The meta
/// shard's leader plans by it, and nodes without a replica learn from it whom to forward to.
/// Soft state: a shard without a current report is unknown, never empty.
/// </summary>
/// <param name="ProcessId">Random per process: another one knows nothing of what was said before.</param>
/// <param name="Epoch">Of the topology that the node has.</param>
/// <param name="After">The version that <paramref name="Shards"/> adds to; 0: they are all that it leads.</param>
/// <param name="Version">Counts the changes.</param>
/// <param name="Levels">At which the node can run; null: a build that does not know levels.</param>
/// <param name="StoredLevel">What the topology on its disk requires.</param>
public sealed record NodeReport(
    Guid Node, long ProcessId, long Epoch, long After, long Version, ImmutableArray<LedShard> Shards,
    FeatureRange? Levels = null, int StoredLevel = FeatureLevels.First) : IControlMessage
{
    public NodeLevels NodeLevels => new(Levels ?? FeatureRange.Unsaid, StoredLevel);
}

/// <summary>To the sender of a <see cref="NodeReport"/>: something before it was missed; say all of it.</summary>
public sealed record NodeReportRequest : IControlMessage;
