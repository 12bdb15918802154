using System.Collections.Immutable;
using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Actors.Topology.Placement;

namespace Cluster.Actors.Topology;

// Each change returns a new topology with the next epoch, or null if nothing changes.
public sealed partial record TopologyContent
{
    /// <summary>The shard's desired nodes, preferred leader first.</summary>
    public ImmutableArray<Guid> PlacementOf(int shard) => shard == ShardId.Meta ? MetaVoters : Placements[shard];

    /// <summary>The shard's voters at bootstrap.</summary>
    public ImmutableArray<Guid> BirthOf(int shard) => Life?.BirthOf(shard) ?? PlacementOf(shard);

    public NodeMark MarkOf(Guid node) => Life?.MarkOf(node) ?? new NodeMark(node, NodeDuty.Serving, 0);

    public bool HasLeft(Guid node) => Life?.Left.Contains(node) == true;

    public bool IsPinned(int shard) => Life?.Pinned.Contains(shard) == true;

    /// <summary>
    /// Applies a node's announcement. A new node may take another entry's name; the caller has checked that its holder is not live (M2). If
    /// it also has that entry's address, the old data folder is considered lost, and its replicas are re-created immediately.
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
                    life = (life ?? MembershipHistory.Begin(this)).With(MarkOf(nodes[i].Id) with { Duty = NodeDuty.GivenUp });
                nodes[i] = nodes[i].Displaced();
            }
        }

        if (at >= 0 && nodes[at] == announced) return null;
        if (at >= 0) nodes[at] = announced;
        else nodes.Add(announced);
        return this with { Epoch = Epoch + 1, Nodes = nodes.ToImmutable(), Life = life };
    }

    public TopologyContent? WithMark(NodeMark mark) =>
        MarkOf(mark.Node) == mark || Find(mark.Node) is null
            ? null
            : this with { Epoch = Epoch + 1, Life = (Life ?? MembershipHistory.Begin(this)).With(mark) };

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

        return this with
        {
            Epoch = Epoch + 1,
            MetaVoters = meta,
            Placements = placements.MoveToImmutable(),
            Life = Life ?? MembershipHistory.Begin(this)
        };
    }

    public TopologyContent? WithPinned(ImmutableArray<int> pinned) =>
        (Life?.Pinned ?? []).SequenceEqual(pinned)
            ? null
            : this with { Epoch = Epoch + 1, Life = (Life ?? MembershipHistory.Begin(this)) with { Pinned = pinned } };

    public TopologyContent? WithReplicas(int replicas) =>
        replicas == Replicas ? null : this with { Epoch = Epoch + 1, Replicas = replicas };

    internal TopologyContent? WithSlotDefaults(SlotDefaults? defaults) =>
        defaults == SlotDefaults ? null : this with { Epoch = Epoch + 1, SlotDefaults = defaults };

    /// <summary>Permanently removes a node. The caller has checked that it holds no replicas.</summary>
    public TopologyContent? WithoutNode(Guid node)
    {
        if (Find(node) is null) return null;
        var life = Life ?? MembershipHistory.Begin(this);
        return this with
        {
            Epoch = Epoch + 1,
            Nodes = Nodes.RemoveAll(n => n.Id == node),
            Life = life with { Marks = life.Marks.RemoveAll(m => m.Node == node), Left = life.Left.Add(node) },
        };
    }
}
