namespace Cluster.Actors.Topology;

/// <summary>
/// What a cluster as a whole writes and says, in levels that each contain those before. Append only. A format or message that some build in use could not read begins with a new level here, and whoever
/// writes it asks <see cref="TopologyContent.Level"/> first: so nodes of several builds can be mixed, and what they write is what the oldest of them reads (DESIGN.md).
/// </summary>
public static class FeatureLevels
{
    /// <summary>All there was before clusters had a level: peer protocol 3, topologies of formats 1 to 3. Builds of that time say nothing of levels.</summary>
    public const int First = 1;

    /// <summary>The topology has a format that names the level (4).</summary>
    public const int NamedInTopology = 2;

    /// <summary>Logs may hold clock records, at which timestamps may go back.</summary>
    public const int ClockRecords = 3;

    /// <summary>Shards may hold system keys, which clients cannot see or flush. Page logs consist of them.</summary>
    public const int SystemKeys = 4;
}
