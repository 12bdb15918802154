using System.Text.Json.Serialization;

namespace Cluster.Buckets;

/// <param name="Fields">Such as "city,-age". This is also the name of the index.</param>
public sealed record BucketIndex(string Fields, bool Unique, bool Sparse)
{
    /// <summary>Set by <see cref="Bucket.SetExpiry"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? ExpireAfterSeconds { get; init; }

    /// <summary>JSON text, for an index on an expression or on a part of a collection. Its name is then that lambda.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Definition { get; init; }
}

/// <param name="Sequence">The number of the last commit.</param>
/// <param name="FirstChange">The oldest retained change; above <paramref name="LastChange"/> if there is none.</param>
/// <param name="ChangeCursor">The cursor of the last change.</param>
public sealed record BucketStatus(
    long Documents, IReadOnlyList<BucketIndex> Indexes, long Sequence, long FirstChange, long LastChange, ChangeCursor ChangeCursor,
    int Pages, int FreePages, long WalBytes, bool IsReplica)
{
    /// <summary>The names of the collections. Null for a bucket that has documents of its own.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Collections { get; init; }

    /// <param name="collection">The one whose documents, indexes and changes are meant; null for the bucket's own.</param>
    internal static BucketStatus Of(PageSnapshot pages, Catalog catalog, string? collection, long walBytes)
    {
        var selected = collection is null ? catalog : catalog.Select(pages, collection);
        var (_, counters, indexes) = selected;
        return new BucketStatus(
            counters.Documents, [.. indexes.Select(index => index.Describe())], catalog.Sequence, counters.TrimmedChange + 1,
            counters.LastChange, ChangeLog.CursorOf(pages, selected, counters.LastChange), pages.PageCount,
            pages.PageCount == 0 ? 0 : new MetaPage(pages.Read(0)).FreeCount, walBytes, pages.State.IsReplica)
        {
            Collections = catalog.Collections.IsPublished
                ? [.. catalog.Collections.All(pages).Select(own => own.Name!).Where(name => !CollectionList.IsStaged(name))]
                : null,
        };
    }
}
