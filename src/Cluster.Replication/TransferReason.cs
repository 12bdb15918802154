namespace Cluster.Replication;

/// <summary>The reason for a leadership transfer. It decides what follows a failure.</summary>
internal enum TransferReason : byte
{
    /// <summary>An operator or the placement wants another leader. On failure this one continues.</summary>
    Requested = 0,

    /// <summary>The node is leaving. On failure the leader resigns.</summary>
    Leaving = 1,

    /// <summary>R6. On failure the leader resigns.</summary>
    OwnDiskBehind = 2,

    /// <summary>The leader is no longer a voter (R9). On failure it resigns.</summary>
    Removed = 3,

    /// <summary>Peers report the wall clock as wrong. On failure the leader continues and retries later.</summary>
    ClockWrong = 4,
}

internal enum TransferVerdict : byte
{
    Started = 0,

    NotLeader = 1,

    /// <summary>Another transfer is under way.</summary>
    UnderWay = 2,

    /// <summary>The target is this node or not a voter.</summary>
    NotAVoter = 3,

    /// <summary>No other voter was heard within the last election timeout.</summary>
    NobodyReachable = 4,
}
