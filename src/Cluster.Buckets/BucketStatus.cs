using System.Text.Json.Serialization;

namespace Cluster.Buckets;

/// <param name="Fields">Such as "city,-age". This is also the name of the index.</param>
public sealed record BucketIndex(string Fields, bool Unique, bool Sparse)
{
    /// <summary>Set by <see cref="Bucket.SetExpiry"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? ExpireAfterSeconds { get; init; }
}

/// <param name="Sequence">The number of the last commit.</param>
/// <param name="FirstChange">The oldest retained change; above <paramref name="LastChange"/> if there is none.</param>
/// <param name="ChangeCursor">The cursor of the last change.</param>
public sealed record BucketStatus(
    long Documents, IReadOnlyList<BucketIndex> Indexes, long Sequence, long FirstChange, long LastChange, ChangeCursor ChangeCursor,
    int Pages, int FreePages, long WalBytes, bool IsReplica);
