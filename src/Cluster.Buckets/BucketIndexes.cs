using System.Linq.Expressions;

namespace Cluster.Buckets;

/// <summary>Indexes on the members of a type.</summary>
public static class BucketIndexes
{
    /// <summary>Builds an index unless it exists. Returns whether it was built.</summary>
    /// <param name="members"><c>o => o.Mail</c>, <c>o => new { o.City, o.Age }</c> or <c>o => o.Lines.Select(l => l.Sku)</c>.</param>
    /// <remarks>For older programs. New ones keep objects in the collections of a <see cref="DocumentStore"/>.</remarks>
    public static bool EnsureIndex<T>(this Bucket bucket, Expression<Func<T, object?>> members, bool unique = false, bool sparse = false) =>
        bucket.EnsureIndex(bucket.FieldOf(members), unique, sparse);

    /// <inheritdoc cref="EnsureIndex"/>
    public static Task<bool> EnsureIndexAsync<T>(
        this IBucket bucket, Expression<Func<T, object?>> members, bool unique = false, bool sparse = false,
        CancellationToken cancellation = default) => bucket.EnsureIndexAsync(bucket.FieldOf(members), unique, sparse, cancellation);
}
