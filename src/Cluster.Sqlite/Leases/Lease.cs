using Cluster.Storage;

namespace Cluster.Sqlite;

/// <summary>The right to write a replica until a given time. <see cref="Tag"/> identifies the stored version.</summary>
internal sealed record Lease(long Generation, DateTimeOffset ExpiresAt, string Owner, string Tag);

/// <summary>The lease is held by another process, or has been lost.</summary>
internal sealed class LeaseException(string message, Lease? holder) : StorageException(message)
{
    public string? Owner { get; } = holder?.Owner;

    public DateTimeOffset? ExpiresAt { get; } = holder?.ExpiresAt;
}
