using System.Collections.Immutable;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Shards.Topology;

/// <summary>The cluster as this node knows it, immutable. A consumer keeps the newest version and refuses older ones.</summary>
/// <param name="Version">Counts the snapshots of this process: contents and changes of status.</param>
/// <param name="Statuses">In the order of the content's nodes.</param>
internal sealed record TopologySnapshot(long Version, TopologyContent Content, ImmutableArray<NodeStatus> Statuses)
{
    /// <summary>The cluster's own count of its topologies; equal on all nodes that hold the same content.</summary>
    public long Epoch => Content.Epoch;

    /// <summary>Each node's supported levels, in the same order; null if it is unreachable.</summary>
    public ImmutableArray<FeatureRange?> Levels { get; init; } = [];

    /// <summary>Of two voters, the one with the lower penalty should lead. Most nodes have none.</summary>
    public IReadOnlyDictionary<Guid, int> Penalties { get; init; } = LeaderPenalties.None;

    /// <summary>
    /// The topology on this node's disk has no other node. After a restart a replica in doubt would lead alone, so no shard may grow (S3).
    /// </summary>
    internal bool IsStoredAlone { get; init; }

    /// <summary>That node has no link with some node that runs.</summary>
    public bool HasCutLink(Guid node) => Penalties.GetValueOrDefault(node) >= LeaderPenalties.CutLink;

    /// <summary>Made once for all shards of the node.</summary>
    public IReadOnlyDictionary<Guid, int> Regions { get; } = NodeRegions.Of(Content.Nodes);

    /// <summary>That node is a member of this node's Akka cluster.</summary>
    public bool IsUp(Guid node) => Content.Nodes.Zip(Statuses).Any(entry => entry.First.Id == node && entry.Second == NodeStatus.Up);

    /// <summary>Whether the node has reported recently.</summary>
    public bool Hears(Guid node)
    {
        for (int i = 0; i < Content.Nodes.Length; i++)
            if (Content.Nodes[i].Id == node) return Levels[i] is not null;
        return false;
    }
}
