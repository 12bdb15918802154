namespace Cluster.Replication;

/// <summary>How a leader proves to a read that it still leads (R7).</summary>
internal enum ReadMode : byte
{
    /// <summary>By a round trip to a majority that starts after the read's evaluation. Needs no clock.</summary>
    Quorum = 0,

    /// <summary>
    /// By the voters' promise not to vote for 100 ms after hearing from the leader. An expired lease falls back to a round trip.
    /// Needs clocks that run during suspend and drift within the bound.
    /// </summary>
    Lease = 1,
}
