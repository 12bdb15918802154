using System.Collections.Immutable;
using Cluster.Shards.UnsafeRecovery;

namespace Cluster.Shards.Topology.Placement;

/// <summary>A node's availability for placement.</summary>
internal enum NodeAvailability : byte
{
    /// <summary>Listed but has not reported yet. It gets no replicas and does not count toward the replica target.</summary>
    Joining = 0,

    Serving = 1,

    /// <summary>Briefly unreachable. It keeps its replicas and gets no new ones.</summary>
    Away = 2,

    /// <summary>Its replicas move to other nodes, or are removed if no node can take them.</summary>
    Draining = 3,

    /// <summary>
    /// Unreachable too long, or replaced by an operator. Its replicas are re-created elsewhere. If no node can take one, it stays a member,
    /// because it may return.
    /// </summary>
    Gone = 4,
}

/// <param name="Region">May be empty. Nodes without a region count as one region.</param>
internal readonly record struct PlannedNode(Guid Id, string Region, NodeAvailability Standing)
{
    /// <summary>The memory that it has to spare for the keys of further replicas. Null if it has not reported any.</summary>
    internal long? SpareKeyBytes { get; init; }
}

/// <summary>A shard's desired placement and its reported members.</summary>
/// <param name="Desired">The desired nodes, preferred leader first.</param>
/// <param name="Leader">Null if no leader is known. Nothing is then planned for the shard.</param>
internal sealed record PlannedShard(
    int Shard, ImmutableArray<Guid> Desired, ImmutableArray<Guid> Voters, ImmutableArray<Guid> Learners, Guid? Leader)
{
    /// <summary>
    /// A parent of a move, or a retired shard. It is no load for the balance and does not move for it: a new leader may scan it again.
    /// </summary>
    internal bool IsOutgoing { get; init; }

    /// <summary>The memory that a replica needs for its keys.</summary>
    internal long KeyBytes { get; init; }

    /// <summary>The voters match the desired nodes, and there are no learners.</summary>
    public bool IsSettled
    {
        get
        {
            if (Learners.Length > 0 || Voters.Length != Desired.Length) return false;
            foreach (var node in Desired)
                if (!Voters.Contains(node)) return false;
            return true;
        }
    }
}

/// <param name="Replicas">`cluster.replicas`, which the node count caps.</param>
/// <param name="MovesPerNode">The maximum number of concurrent moves to or from one node.</param>
internal sealed record PlannerInput(ImmutableArray<PlannedNode> Nodes, ImmutableArray<PlannedShard> Shards, int Replicas, int MovesPerNode)
{
    /// <summary>If set, all shards are to have the leader of this one. Otherwise the leaders are spread.</summary>
    internal int? LeadingShard { get; init; }
}

internal enum RelocationReason : byte
{
    /// <summary>A node is gone.</summary>
    Replace = 0,

    /// <summary>There are fewer replicas than there could be.</summary>
    Grow = 1,

    /// <summary>A node is draining.</summary>
    Drain = 2,

    /// <summary>There are more replicas than wanted.</summary>
    Shrink = 3,

    /// <summary>The move improves the spread over regions.</summary>
    Spread = 4,

    /// <summary>Some nodes have more replicas than others.</summary>
    Balance = 5,

    /// <summary>Only the preferred leader changes.</summary>
    Leader = 6,
}

/// <summary>Sets a shard's desired placement.</summary>
internal sealed record Relocation(int Shard, ImmutableArray<Guid> Desired, RelocationReason Reason);
