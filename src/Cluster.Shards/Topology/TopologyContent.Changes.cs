using System.Collections.Immutable;
using Cluster.Shards.Slots;
using Cluster.Shards.Topology.Placement;

namespace Cluster.Shards.Topology;

// Each change returns a new topology with the next epoch, or null if nothing changes.
internal sealed partial record TopologyContent
{
    /// <summary>The shard's desired nodes, preferred leader first.</summary>
    public ImmutableArray<Guid> PlacementOf(int shard) => shard == ShardId.Meta ? MetaVoters : Placements[shard];

    /// <summary>The nodes that should follow the shard without a vote.</summary>
    internal ImmutableArray<Guid> ReadersOf(int shard) => Readers is not { } readers ? [] :
        [.. readers.Where(one => one.Follows(Map, shard) && MarkOf(one.Node).Duty == NodeDuty.Serving).Select(one => one.Node)];

    /// <summary>The nodes that should have a replica of the shard, with a vote or without.</summary>
    internal ImmutableArray<Guid> HoldersOf(int shard) => PlacementOf(shard).AddRange(ReadersOf(shard));

    /// <summary>Those of the shard's learners that are on their way in or out, unlike its readers.</summary>
    internal ImmutableArray<Guid> Unsettled(int shard, ImmutableArray<Guid> learners) => learners.RemoveRange(ReadersOf(shard));

    internal Reader? ReaderOf(Guid node) => Readers?.FirstOrDefault(reader => reader.Node == node && !reader.IsPromoted);

    internal bool IsReader(Guid node) => ReaderOf(node) is not null;

    /// <summary>Whether the node may get replicas that vote.</summary>
    internal bool TakesVoters(Guid node) => MarkOf(node).Duty == NodeDuty.Serving && !IsReader(node);

    /// <summary>Or will have, once the placement is at rest.</summary>
    internal bool HasAllShardsOnAllNodes() => Nodes.Count(node => TakesVoters(node.Id)) <= Replicas;

    /// <summary>The shard's voters at bootstrap.</summary>
    public ImmutableArray<Guid> BirthOf(int shard) => Life?.BirthOf(shard) ?? PlacementOf(shard);

    public NodeMark MarkOf(Guid node) => Life?.MarkOf(node) ?? new NodeMark(node, NodeDuty.Serving, 0);

    public bool HasLeft(Guid node) => Life?.Left.Contains(node) == true;

    internal bool HasLostVoter => Life?.Left.Length > (ReadersLeft ?? 0);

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

    /// <param name="databases">Those that it follows as a reader. 0 makes it a voter.</param>
    internal TopologyContent? WithRole(Guid node, int databases)
    {
        var old = ReaderOf(node);
        if (databases == (old?.Databases ?? 0)) return null;
        var next = databases == 0 ? old! with { IsPromoted = true } : new Reader(node, databases);
        return this with { Epoch = Epoch + 1, Readers = [.. (Readers ?? []).Where(reader => reader.Node != node), next] };
    }

    /// <summary>New voters give up the copies that the placement has no use for.</summary>
    internal TopologyContent? WithoutPromoted() => Readers?.Any(static reader => reader.IsPromoted) == true
        ? this with { Epoch = Epoch + 1, Readers = Readers.Value.RemoveAll(static reader => reader.IsPromoted) }
        : null;

    public TopologyContent? WithMark(NodeMark mark) =>
        MarkOf(mark.Node) == mark || Find(mark.Node) is null
            ? null
            : this with { Epoch = Epoch + 1, Life = (Life ?? MembershipHistory.Begin(this)).With(mark) };

    public TopologyContent? WithRelocations(ImmutableArray<Relocation> moves)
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
            Readers = Readers?.RemoveAll(reader => reader.Node == node),
            ReadersLeft = (ReadersLeft ?? 0) + (IsReader(node) ? 1 : 0),
            Life = life with { Marks = life.Marks.RemoveAll(m => m.Node == node), Left = life.Left.Add(node) },
        };
    }
}
