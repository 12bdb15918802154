namespace Cluster.Replication.Leading;

/// <summary>
/// The stamps on a leader's messages. A member echoes the highest that it has heard, and so proves that it was in the leader's term after
/// that stamp was issued. Check-quorum, reads and leases all rest on that proof.
/// Invariants:
/// I1. Stamps rise strictly, also from one of this replica's terms to the next.
/// I2. A stamp is the time of its issue in µs, or at most <see cref="Lead"/> later.
/// </summary>
internal sealed class SendStamps(long last)
{
    public long Last { get; private set; } = last;

    /// <summary>The most that a stamp of this term has run ahead of the clock to stay unique.</summary>
    public long Lead { get; private set; }

    public long Next(long now)
    {
        Last = Math.Max(now, Last + 1);
        Lead = Math.Max(Lead, Last - now);
        return Last;
    }

    /// <summary>A heartbeat between the nodes has carried that time as a stamp.</summary>
    public void IssuedByNode(long stamp) => Last = Math.Max(Last, stamp);
}
