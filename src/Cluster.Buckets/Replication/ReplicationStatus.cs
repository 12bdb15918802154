namespace Cluster.Buckets;

/// <summary>The reply of a replication callback. After any result but <see cref="Ok"/>, the next sync sends the pages again.</summary>
public enum ReplicationResult : byte
{
    Ok = 0,
    NetworkError = 1,
    DiskFull = 2,
    InvalidFormat = 3,
    ReplicaUnavailable = 4,
    TimeoutError = 5,
    UnknownError = 255,
}

/// <param name="Acknowledged">The last whole state that the callback has accepted.</param>
/// <param name="Failures">Failed attempts since the replica was last current.</param>
/// <param name="Alarm">Set when the failures reach <see cref="ReplicationOptions.MaxRetries"/>, until the replica is current.</param>
/// <param name="LastError">What the last attempt threw.</param>
public sealed record ReplicationStatus(
    ReplicationCursor Acknowledged, long Failures, bool Alarm, ReplicationResult LastResult, Exception? LastError);
