using System.Collections.Immutable;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Shards.Topology;

/// <summary>The nodes that should have a replica, the preferred leader first, and the region of each node of the cluster.</summary>
internal sealed record ShardPlacement(ImmutableArray<Guid> Nodes, IReadOnlyDictionary<Guid, int> Regions)
{
    /// <summary>Of the topology that it is taken from.</summary>
    public long Epoch { get; init; }

    /// <inheritdoc cref="TopologySnapshot.Penalties"/>
    public IReadOnlyDictionary<Guid, int> Penalties { get; init; } = LeaderPenalties.None;

    /// <summary>The shard is not balanced to its preferred leader, which would pass it on again or disturb a move.</summary>
    public bool SkipsPreferred { get; init; }

    /// <summary>The nodes that should follow the shard without a vote.</summary>
    public ImmutableArray<Guid> Readers { get; init; } = [];

    /// <summary>It keeps its readers, but a new one would copy it in vain.</summary>
    public bool IsRetired { get; init; }

    /// <summary>Null until the topology is known.</summary>
    public Roster? Roster { get; init; }

    /// <inheritdoc cref="TopologySnapshot.IsStoredAlone"/>
    public bool IsStoredAlone { get; init; }

    /// <summary>The topology's marks on nodes. They may be wrong or outdated (M12).</summary>
    public ImmutableArray<NodeMark> Marks { get; init; } = [];

    public static ShardPlacement Of(int shard, TopologySnapshot topology)
    {
        var nodes = topology.Content.PlacementOf(shard);
        return new ShardPlacement(nodes, topology.Regions)
        {
            Epoch = topology.Epoch,
            Readers = topology.Content.ReadersOf(shard),
            IsRetired = topology.Content.Map.Is(shard, ShardLife.Retired),
            Penalties = topology.Penalties,
            Marks = topology.Content.Life?.Marks ?? [],
            Roster = Roster.Of(topology),
            IsStoredAlone = topology.IsStoredAlone,
            // A new leader of a move's first parent may have to scan it again.
            SkipsPreferred = shard == ShardId.Meta
                ? !nodes.IsEmpty && !topology.IsUp(nodes[0])
                : topology.Content.Layout?.Map.Parents is [var first, ..] && first == shard,
        };
    }
}
