namespace Cluster.Shards.Topology;

/// <summary>A Topology record is committed and visible on this node. Sent in LSN order.</summary>
internal sealed record TopologyRecordCommitted(Lsn Lsn, ReadOnlyMemory<byte> Payload);

/// <summary>
/// A compare-and-swap on the topology. The meta shard's leader appends the record only if its last Topology record, committed or not, is at
/// <see cref="After"/> (none: there must be none). The reply is <see cref="TopologyProposed"/>.
/// </summary>
internal sealed record ProposeTopology(Lsn After, ReadOnlyMemory<byte> Payload, object Tag);

internal enum TopologyProposal
{
    /// <summary>Committed; the record's own notification may come before or after this answer.</summary>
    Committed,

    /// <summary>Not appended: this node does not lead the meta shard, or cannot append now.</summary>
    NotLeader,

    /// <summary>Not appended: there is a newer Topology record than the one named.</summary>
    Superseded,

    /// <summary>Appended, but this node lost leadership or the time ran out: it may commit or not.</summary>
    Unknown,
}

internal sealed record TopologyProposed(TopologyProposal Outcome, Lsn Lsn, object Tag);

/// <summary>
/// To the meta shard's actor: confirm by a quorum round, begun now, that this node leads the meta shard. Answered with
/// <see cref="MetaLeadership"/>; false at once if it does not lead, or when it stops leading, or after the write timeout.
/// </summary>
internal sealed record ConfirmMetaLeadership(object Tag);

internal sealed record MetaLeadership(bool Confirmed, object Tag);
