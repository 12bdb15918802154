namespace Cluster.Shards.Topology;

/// <summary>The levels that a node has reported.</summary>
/// <param name="Range">The levels that its running process supports.</param>
/// <param name="Stored">The level that its stored topology requires. A build without that level cannot start on its folder.</param>
internal readonly record struct NodeLevels(FeatureRange Range, int Stored);
