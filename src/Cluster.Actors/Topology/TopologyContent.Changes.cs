using System.Collections.Immutable;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology.Placement;

namespace Cluster.Actors.Topology;

// How a topology changes: each change gives a whole new content with the next epoch, or null if it changes nothing.
public sealed partial record TopologyContent
{
    /// <summary>Who is to have a replica of the shard, first who is to lead it.</summary>
    public ImmutableArray<Guid> PlacementOf(int shard) => shard == ShardId.Meta ? MetaVoters : Placements[shard];

    /// <summary>Who had one when the cluster was born.</summary>
    public ImmutableArray<Guid> BirthOf(int shard) => Life?.BirthOf(shard) ?? PlacementOf(shard);

    public NodeMark MarkOf(Guid node) => Life?.MarkOf(node) ?? new NodeMark(node, NodeDuty.Serving, 0);

    public bool HasLeft(Guid node) => Life?.Left.Contains(node) == true;

    public bool IsPinned(int shard) => Life?.Pinned.Contains(shard) == true;

    /// <summary>
    /// The content after a node announced itself. A newcomer takes over the name of another
    /// entry: the caller has refused the announcement beforehand if that entry is of a live node (M2). One that lives at that entry's address as well
    /// has come in its place: the data folder was lost or emptied, and what it held is made anew at once.
    /// </summary>
    public TopologyContent? WithAnnounced(NodeEntry announced)
    {
        var nodes = Nodes.ToBuilder();
        var life = Life;
        int at = -1;
        for (int i = 0; i < nodes.Count; i++)
        {
            if (nodes[i].Id == announced.Id) at = i;
            else if (nodes[i].Name == announced.Name)
            {
                // Two members that exchange their names and addresses have lost nothing.
                if (nodes[i].Remote == announced.Remote && Find(announced.Id) is null)
                    life = (life ?? ClusterLife.Begin(this)).With(MarkOf(nodes[i].Id) with { Duty = NodeDuty.GivenUp });
                nodes[i] = nodes[i].Displaced();
            }
        }

        if (at >= 0 && nodes[at] == announced) return null;
        if (at >= 0) nodes[at] = announced;
        else nodes.Add(announced);
        return this with { Epoch = Epoch + 1, Nodes = nodes.ToImmutable(), Life = life };
    }

    public TopologyContent? WithMark(NodeMark mark) =>
        MarkOf(mark.Node) == mark || Find(mark.Node) is null ? null : this with { Epoch = Epoch + 1, Life = (Life ?? ClusterLife.Begin(this)).With(mark) };

    public TopologyContent? WithMoves(ImmutableArray<PlacementMove> moves)
    {
        if (moves.IsEmpty) return null;
        var placements = Placements.ToBuilder();
        var meta = MetaVoters;
        foreach (var move in moves)
        {
            if (move.Shard == ShardId.Meta) meta = move.Desired;
            else placements[move.Shard] = move.Desired;
        }

        return this with { Epoch = Epoch + 1, MetaVoters = meta, Placements = placements.MoveToImmutable(), Life = Life ?? ClusterLife.Begin(this) };
    }

    public TopologyContent? WithPinned(ImmutableArray<int> pinned) =>
        (Life?.Pinned ?? []).SequenceEqual(pinned) ? null : this with { Epoch = Epoch + 1, Life = (Life ?? ClusterLife.Begin(this)) with { Pinned = pinned } };

    public TopologyContent? WithReplicas(int replicas) => replicas == Replicas ? null : this with { Epoch = Epoch + 1, Replicas = replicas };

    /// <summary>Without the node, for good. The caller has made sure that it holds nothing.</summary>
    public TopologyContent? WithoutNode(Guid node)
    {
        if (Find(node) is null) return null;
        var life = Life ?? ClusterLife.Begin(this);
        return this with
        {
            Epoch = Epoch + 1,
            Nodes = Nodes.RemoveAll(n => n.Id == node),
            Life = life with { Marks = life.Marks.RemoveAll(m => m.Node == node), Left = life.Left.Add(node) },
        };
    }
}
