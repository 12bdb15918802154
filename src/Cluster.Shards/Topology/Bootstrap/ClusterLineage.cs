using System.IO.Hashing;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Topology.Bootstrap;

/// <summary>How another node's lineage relates to this node's.</summary>
internal enum LineageRelation : byte
{
    /// <summary>Same cluster and recovery. Only then are its pulls, votes, acknowledgements, forwards and heartbeats accepted.</summary>
    Same = 0,

    OtherCluster = 1,

    /// <summary>The other was given up by a recovery that this one is part of.</summary>
    GivenUp = 2,

    /// <summary>This one was given up by a recovery that the other is part of.</summary>
    Superseded = 3,

    /// <summary>Each side recovered without the other. The two histories cannot be merged.</summary>
    Parted = 4,
}

/// <summary>
/// Identifies one history of one cluster. An unsafe recovery proceeds without a quorum, so the data and votes of the nodes it gave up may
/// contradict it. It therefore raises the generation, and the two sides must ignore each other. Pure; shared by the peer gate, discovery
/// and the simulator.
/// Invariants:
/// L1 A node's lineage is durable (bootstrap.state) before the node acts under it, and is fixed for the life of a process.
/// L2 Each recovery raises the generation by one. <see cref="Recovery"/> is unique per recovery, so independent recoveries never match.
/// L3 Replica messages are processed only if <see cref="Judge"/> returns <see cref="LineageRelation.Same"/>.
/// </summary>
/// <param name="Generation">0 if the cluster was never recovered.</param>
/// <param name="Recovery">Empty in generation 0.</param>
internal sealed record ClusterLineage(Guid ClusterId, long Generation, Guid Recovery)
{
    public LineageRelation Judge(ClusterLineage other)
    {
        if (other.ClusterId != ClusterId) return LineageRelation.OtherCluster;
        if (other.Generation < Generation) return LineageRelation.GivenUp;
        if (other.Generation > Generation) return LineageRelation.Superseded;
        return other.Recovery == Recovery ? LineageRelation.Same : LineageRelation.Parted;
    }

    /// <summary>The survivors' lineage after an unsafe recovery.</summary>
    public ClusterLineage Recovered(Guid recovery) => new(ClusterId, Generation + 1, recovery);

    /// <summary>Names this history to clients, which store it with their positions.</summary>
    internal byte[] Digest() => XxHash64.Hash([.. ClusterId.ToByteArray(), .. Recovery.ToByteArray()]);

    internal void Write(WireWriter to)
    {
        to.Guid(ClusterId);
        to.I64(Generation);
        to.Guid(Recovery);
    }

    internal static ClusterLineage Read(ref WireReader from) => new(from.Guid(), from.I64(), from.Guid());

    public override string ToString() =>
        Generation == 0 ? $"cluster {ClusterId}" : $"cluster {ClusterId}, recovery generation {Generation}";
}
