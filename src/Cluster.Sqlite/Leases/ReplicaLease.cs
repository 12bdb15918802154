using Cluster.Storage;

namespace Cluster.Sqlite;

/// <summary>The right to write a replica until a given time. <see cref="Tag"/> identifies the stored version.</summary>
public sealed record ReplicaLease(long Generation, DateTimeOffset ExpiresAt, string Owner, string Tag);

/// <summary>The lease is held by another process, or has been lost.</summary>
public sealed class ReplicaLeaseException(string message, ReplicaLease? holder) : StorageException(message)
{
    public string? Owner { get; } = holder?.Owner;

    public DateTimeOffset? ExpiresAt { get; } = holder?.ExpiresAt;
}
