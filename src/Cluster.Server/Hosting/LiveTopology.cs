using System.Collections.Immutable;
using Cluster.Actors;
using Cluster.Commands.Placement;
using Cluster.Server.Control.Health;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Server.Hosting;

/// <summary>
/// The topology shown to HTTP and RESP clients: the latest node snapshot plus the current shard directory. It is built on demand and cached
/// briefly. A new snapshot or map invalidates the cache, so a caller that waited for a newer topology gets it.
/// </summary>
internal sealed class LiveTopology : ITopologyView
{
    private static readonly TimeSpan Fresh = TimeSpan.FromMilliseconds(20);

    private volatile Cached? _cached;
    private volatile NodeContext? _node;

    public void Attach(NodeContext node) => _node = node;

    public TopologyView Current
    {
        get
        {
            long now = TimeProvider.System.GetTimestamp();
            var snapshot = _node?.Topology;
            var routed = _node?.Shards?.Router.Map;
            if (_cached is { } cached && ReferenceEquals(cached.Of, snapshot) && cached.Routed == routed
                && TimeProvider.System.GetElapsedTime(cached.At, now) < Fresh)
                return cached.View;
            var view = snapshot is null || routed is null ? TopologyView.Empty : Build(_node!, snapshot, routed);
            _cached = new Cached(view, snapshot, routed, now);
            return view;
        }
    }

    public int Level => Features.Level;

    public Features Features => _node is { Shards: not null, Topology: { } topology } ? topology.Content.Features : Features.None;

    Features ITopologyView.Features => Features;

    /// <summary>What the topology says. The value that is set holds until it says something.</summary>
    public bool? IsStandalone { get => _node?.Topology?.Content.IsStandalone ?? field; set; }

    public Task NewerThanAsync(long epoch, CancellationToken cancellation) =>
        _node is { } node ? node.TopologyNewerThanAsync(epoch).WaitAsync(cancellation) : Task.CompletedTask;

    /// <param name="routed">It decides which shards serve, so that CLUSTER SLOTS agrees with MOVED from a move's seal on.</param>
    private TopologyView Build(NodeContext node, TopologySnapshot topology, ShardMap routed)
    {
        var directory = node.Shards!.Directory;
        var nodes = ImmutableArray.CreateBuilder<NodeView>(topology.Content.Nodes.Length);
        for (int i = 0; i < topology.Content.Nodes.Length; i++)
        {
            var entry = topology.Content.Nodes[i];
            nodes.Add(new NodeView(entry.Id, entry.Name, entry.Remote, entry.Resp, entry.Http, entry.Region,
                topology.Statuses[i]) { Levels = topology.Levels[i], Reader = topology.Content.ReaderOf(entry.Id) });
        }

        var shards = ImmutableArray.CreateBuilder<ShardView>(routed.Running.Length);
        var availability = new ShardAvailability(node, directory);
        foreach (int shard in routed.Running)
        {
            var cell = directory[shard];
            var leadership = cell.Leadership;
            // Clients ask for the leaders while this node's replicas still open.
            if (leadership.Leader is null && availability.LeaderOf(cell) is { } leader) leadership = new(node.Members[shard].Term, leader);
            shards.Add(new ShardView(shard, leadership.Term, leadership.Leader, cell.CommitLsn,
                cell.HasLocalReplica ? [.. cell.Replicas] : ReportedReplicas(node, topology, shard))
            {
                Life = routed[shard].Life,
                Bytes = cell.Size.AllBytes,
                IsOverdue = RetiredShards.IsOverdue(topology.Content.Layout, shard, node.Membership.KeepRetired, node.Clocks.Hybrid.Now),
            });
        }

        return new TopologyView(topology.Epoch, nodes.MoveToImmutable(), shards.MoveToImmutable())
        {
            Placement = PlacementView.Of(topology.Content, node.Members, topology.Hears),
            Map = routed.Moves > 0 ? routed : null,
            Move = topology.Content.Layout is { } layout ? MoveProgress.Of(layout, routed, directory) : null,
            IsStandalone = IsStandalone == true,
            Level = topology.Content.Level,
            RequiredLevel = topology.Content.RequiredLevel,
        };
    }

    /// <summary>A node without a replica knows only which nodes have one, and what the readers say of theirs.</summary>
    private static ImmutableArray<ReplicaStatus> ReportedReplicas(NodeContext context, TopologySnapshot topology, int shard)
    {
        var members = context.Members[shard];
        return
        [
            .. members.Voters.Select(node => new ReplicaStatus(node, node == members.Leader ? ShardRole.Leader : ShardRole.Follower,
                node == members.Leader ? ShardState.Leading : ShardState.Replicating, 0, 0)),
            .. members.Learners.Select(node => topology.Content.IsReader(node)
                ? new ReplicaStatus(node, ShardRole.Reader, IsCurrent(node) ? ShardState.Replicating : ShardState.CatchingUp, 0, 0)
                : new ReplicaStatus(node, ShardRole.Learner, ShardState.CatchingUp, 0, 0)),
        ];

        bool IsCurrent(Guid node) => topology.Hears(node) && context.Members.LastReportOf(node)?.Replicas is { } letters
            && ReplicaWatch.ConditionOf(letters, shard) is ReplicaCondition.Current or ReplicaCondition.Damaged;
    }

    private sealed record Cached(TopologyView View, TopologySnapshot? Of, ShardMap? Routed, long At);
}
