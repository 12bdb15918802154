namespace Cluster.Replication;

/// <summary>The result of a request to change the members. Only Started changes anything.</summary>
internal enum MembershipVerdict : byte
{
    /// <summary>A configuration record is appended. ConfigurationCommitted follows, unless a failover undoes the change.</summary>
    Started = 0,

    NotLeader = 1,

    /// <summary>A leadership transfer is in progress.</summary>
    Transferring = 2,

    /// <summary>No record of this term is committed yet.</summary>
    TermNotCommitted = 3,

    /// <summary>An earlier change is not committed yet.</summary>
    ChangePending = 4,

    /// <summary>The configuration is already as requested.</summary>
    AlreadySo = 5,

    NotAMember = 6,

    /// <summary>The only voter cannot be removed.</summary>
    LastVoter = 7,

    /// <summary>
    /// No majority of the resulting voters is both intact and recently heard, so the change could block the shard permanently. The request
    /// wakes a parked shard, and a retry may then succeed.
    /// </summary>
    NoMajorityHeard = 9,
}
