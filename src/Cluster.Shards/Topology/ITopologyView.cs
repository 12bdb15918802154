using System.Collections.Immutable;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Shards.Topology;

/// <summary>A node's status as seen from this node. It is informational: no quorum depends on it.</summary>
internal enum NodeStatus
{
    /// <summary>Not yet a member of the Akka cluster. It may serve already.</summary>
    Joining,
    Up,
    Unreachable,
    Leaving,

    /// <summary>It has left, or has been unreachable for cluster.down-after.</summary>
    Down,
}

/// <summary>
/// A node with its status. Texts as in the topology: <c>Remote</c> a full Akka address, <c>Resp</c> and <c>Http</c> host:port.
/// </summary>
internal sealed record NodeView(Guid Id, string Name, string Remote, string Resp, string Http, string Region, NodeStatus Status)
{
    /// <summary>The feature levels that it supports; null if it is unreachable.</summary>
    public FeatureRange? Levels { get; init; }

    /// <summary>Null for a voter.</summary>
    internal Reader? Reader { get; init; }

    internal bool IsReader => Reader is not null;
}

/// <summary>A shard as far as this node knows: its leader in the newest term heard of, and its replicas.</summary>
internal sealed record ShardView(int Shard, long Term, Guid? Leader, long CommitLsn, ImmutableArray<ReplicaStatus> Replicas)
{
    internal ShardLife Life { get; init; }

    /// <summary>Of its live data.</summary>
    internal long Bytes { get; init; }

    /// <summary>It is retired, and should have been dropped by now.</summary>
    internal bool IsOverdue { get; init; }
}

/// <summary>The cluster at one moment, immutable. <c>Shards</c> has the data shards that run, in ascending order.</summary>
internal sealed record TopologyView(long Epoch, ImmutableArray<NodeView> Nodes, ImmutableArray<ShardView> Shards)
{
    /// <summary>
    /// The cluster's feature level. <see cref="RequiredLevel"/>, which every node must support, is higher during a raise.
    /// </summary>
    public int Level { get; init; }

    public int RequiredLevel { get; init; }

    public PlacementView Placement { get; init; } = PlacementView.Empty;

    /// <summary>Null until the cluster's first move, like <see cref="Move"/>.</summary>
    internal ShardMap? Map { get; init; }

    internal MoveProgress? Move { get; init; }

    /// <summary>This node presents itself as a single server.</summary>
    internal bool IsStandalone { get; init; }

    /// <summary>Those that have the keys.</summary>
    internal IEnumerable<ShardView> Serving => Shards.Where(static shard => shard.Life == ShardLife.Serving);

    internal IEnumerable<NodeView> Readers => Nodes.Where(static node => node.IsReader);

    /// <summary>For clients that know only one primary: the leader of the first shard that serves. All nodes agree on it.</summary>
    internal NodeView? Primary => Serving.FirstOrDefault() is { Leader: { } leader } ? Find(leader) : null;

    public static readonly TopologyView Empty = new(0, [], []);

    public NodeView? Find(Guid node)
    {
        foreach (var entry in Nodes)
            if (entry.Id == node) return entry;
        return null;
    }

    /// <summary>A node's replicas of the shards that serve.</summary>
    internal IEnumerable<ReplicaStatus> ReplicasOn(Guid node) => Serving.SelectMany(shard => shard.Replicas).Where(one => one.Node == node);

    /// <summary>Whether clients may be sent to a reader: it is reachable, and none of its copies is being made or has failed.</summary>
    internal bool IsInService(NodeView reader) => reader.Status is not (NodeStatus.Unreachable or NodeStatus.Down)
        && ReplicasOn(reader.Id).Select(static one => one.State).DefaultIfEmpty().All(static state => state == ShardState.Replicating);

    internal KeyRange KeysOf(ShardView shard) => Map?[shard.Shard].Keys ?? KeyRange.Initial(shard.Shard, Shards.Length);

    /// <summary>The node's name, or its id if the topology does not list it.</summary>
    public string NameOf(Guid node) => Find(node)?.Name ?? node.ToString();
}

/// <summary>Where the process reads the topology. Any thread; cheap enough for every request.</summary>
internal interface ITopologyView
{
    TopologyView Current { get; }

    /// <summary>The level of <see cref="Current"/>. Cheap enough for every command.</summary>
    int Level => Current.Level;

    /// <summary>What <see cref="Current"/> allows, and as cheap.</summary>
    internal Features Features => new(Level, Math.Max(Level, Current.RequiredLevel));

    /// <summary>Whether the node presents itself as a single server. Null if the view does not know. As cheap.</summary>
    internal bool? IsStandalone => null;

    /// <summary>Completes when there is a topology with a higher epoch.</summary>
    Task NewerThanAsync(long epoch, CancellationToken cancellation) => Task.CompletedTask;
}
