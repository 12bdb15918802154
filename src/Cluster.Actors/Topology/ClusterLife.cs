using System.Collections.Immutable;
using Cluster.Actors.Shards;
using Cluster.Actors.Wire;

namespace Cluster.Actors.Topology;

/// <summary>What is asked of a node, beyond being there. On disk and on the wire: append only.</summary>
public enum NodeDuty : byte
{
    Serving = 0,

    /// <summary>It is to be empty (`CLUSTER DRAIN`).</summary>
    Draining = 1,

    /// <summary>An operator has given it up (`CLUSTER REPLACE`), or a newcomer lives at its address: its replicas are made anew without waiting. It ends when the node is heard again.</summary>
    GivenUp = 2,
}

/// <summary>A node that does not simply serve. <paramref name="AwaySince"/>: when it fell silent, in cluster time, µs; 0: it is here.</summary>
public sealed record NodeMark(Guid Node, NodeDuty Duty, long AwaySince);

/// <summary>
/// What has happened to a cluster since its birth, as part of its topology. Null there as long as nothing has; older programs read such a topology.
/// Invariants:
/// L1 the births never change: what a shard's log begins with, until it has a configuration record, is the placement of its birth and not today's.
/// L2 a node that has left is in none of the topology's lists, and its id is never listed again.
/// </summary>
/// <param name="MetaBirth">The first voters of the meta shard.</param>
/// <param name="Births">The first voters of each data shard.</param>
/// <param name="Marks">At most one per node; none for one that serves and is here.</param>
/// <param name="Left">Nodes that have left for good.</param>
/// <param name="Pinned">Shards whose replicas an operator has placed: the planner leaves them there.</param>
public sealed record ClusterLife(
    ImmutableArray<Guid> MetaBirth,
    ImmutableArray<ImmutableArray<Guid>> Births,
    ImmutableArray<NodeMark> Marks,
    ImmutableArray<Guid> Left,
    ImmutableArray<int> Pinned)
{
    public static ClusterLife Begin(TopologyContent atBirth) => new(atBirth.MetaVoters, atBirth.Placements, [], [], []);

    public ImmutableArray<Guid> BirthOf(int shard) => shard == ShardId.Meta ? MetaBirth : Births[shard];

    public NodeMark MarkOf(Guid node)
    {
        foreach (var mark in Marks)
            if (mark.Node == node) return mark;
        return new NodeMark(node, NodeDuty.Serving, 0);
    }

    public ClusterLife With(NodeMark mark)
    {
        var others = Marks.RemoveAll(m => m.Node == mark.Node);
        return this with { Marks = mark is { Duty: NodeDuty.Serving, AwaySince: 0 } ? others : others.Add(mark) };
    }

    internal void Write(WireWriter to)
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
        }

        to.Guids(Left);
        to.I32(Pinned.Length);
        foreach (int shard in Pinned) to.I32(shard);
    }

    internal static ClusterLife Read(ref WireReader from)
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
            marks.Add(new NodeMark(node, (NodeDuty)duty, from.I64()));
        }

        var left = from.Guids();
        var pinned = ImmutableArray.CreateBuilder<int>(from.Count(4));
        for (int i = pinned.Capacity; i > 0; i--) pinned.Add(from.I32());
        return new ClusterLife(meta, births.MoveToImmutable(), marks.MoveToImmutable(), left, pinned.MoveToImmutable());
    }
}
