using System.Collections.Immutable;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology;

/// <summary>A node's administrative state. The values are on disk and on the wire: append only.</summary>
internal enum NodeDuty : byte
{
    Serving = 0,

    /// <summary>Its replicas are being moved away (`CLUSTER DRAIN`).</summary>
    Draining = 1,

    /// <summary>
    /// Set by `CLUSTER REPLACE`, or when a new node takes its address. Its replicas are re-created immediately. Cleared if it returns.
    /// </summary>
    GivenUp = 2,
}

/// <summary>A node's state in the Akka cluster, in the order of a departure. The values are on disk and on the wire.</summary>
internal enum NodePresence : byte
{
    Up = 0,
    Leaving = 1,
    Unreachable = 2,
    Removed = 3,
}

/// <summary>
/// Marks a node that is not serving normally. <paramref name="AwaySince"/> is when it became unreachable (cluster time, µs), or 0.
/// </summary>
internal sealed record NodeMark(Guid Node, NodeDuty Duty, long AwaySince, NodePresence Presence = NodePresence.Up);

/// <summary>
/// The part of the topology that records changes since bootstrap. It is null until the first change.
/// Invariants:
/// L1 The initial voters never change. They, not the current placement, apply until a shard's log has a configuration record.
/// L2 A removed node is in none of the topology's lists, and its id is never listed again.
/// </summary>
/// <param name="MetaBirth">The initial voters of the meta shard.</param>
/// <param name="Births">The initial voters of each data shard.</param>
/// <param name="Marks">At most one per node; none for a reachable, serving node.</param>
/// <param name="Left">Permanently removed nodes.</param>
/// <param name="Pinned">Manually placed shards, which the planner does not move.</param>
internal sealed record MembershipHistory(
    ImmutableArray<Guid> MetaBirth,
    ImmutableArray<ImmutableArray<Guid>> Births,
    ImmutableArray<NodeMark> Marks,
    ImmutableArray<Guid> Left,
    ImmutableArray<int> Pinned)
{
    public static MembershipHistory Begin(TopologyContent atBirth) => new(atBirth.MetaVoters, atBirth.Placements, [], [], []);

    public ImmutableArray<Guid> BirthOf(int shard) => shard == ShardId.Meta ? MetaBirth : Births[shard];

    public NodeMark MarkOf(Guid node)
    {
        foreach (var mark in Marks)
            if (mark.Node == node) return mark;
        return new NodeMark(node, NodeDuty.Serving, 0);
    }

    public MembershipHistory With(NodeMark mark)
    {
        var others = Marks.RemoveAll(m => m.Node == mark.Node);
        bool isNormal = mark is { Duty: NodeDuty.Serving, AwaySince: 0, Presence: NodePresence.Up };
        return this with { Marks = isNormal ? others : others.Add(mark) };
    }

    internal void Write(WireWriter to, bool withPresence)
    {
        to.Guids(MetaBirth);
        to.I32(Births.Length);
        foreach (var birth in Births) to.Guids(birth);
        to.I32(Marks.Length);
        foreach (var mark in Marks)
        {
            to.Guid(mark.Node);
            to.U8((byte)mark.Duty);
            to.I64(mark.AwaySince);
            if (withPresence) to.U8((byte)mark.Presence);
        }

        to.Guids(Left);
        to.I32(Pinned.Length);
        foreach (int shard in Pinned) to.I32(shard);
    }

    internal static MembershipHistory Read(ref WireReader from, bool withPresence)
    {
        var meta = from.Guids();
        var births = ImmutableArray.CreateBuilder<ImmutableArray<Guid>>(from.Count(4));
        for (int i = births.Capacity; i > 0; i--) births.Add(from.Guids());
        var marks = ImmutableArray.CreateBuilder<NodeMark>(from.Count(25));
        for (int i = marks.Capacity; i > 0; i--)
        {
            var node = from.Guid();
            byte duty = from.U8();
            if (duty > (byte)NodeDuty.GivenUp) throw new WireFormatException($"unknown duty {duty} of a node");
            var mark = new NodeMark(node, (NodeDuty)duty, from.I64(), withPresence ? (NodePresence)from.U8() : NodePresence.Up);
            if (mark.Presence > NodePresence.Removed) throw new WireFormatException($"unknown presence {mark.Presence} of a node");
            marks.Add(mark);
        }

        var left = from.Guids();
        var pinned = ImmutableArray.CreateBuilder<int>(from.Count(4));
        for (int i = pinned.Capacity; i > 0; i--) pinned.Add(from.I32());
        return new MembershipHistory(meta, births.MoveToImmutable(), marks.MoveToImmutable(), left, pinned.MoveToImmutable());
    }
}
