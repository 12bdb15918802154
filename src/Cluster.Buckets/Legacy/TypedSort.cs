using System.Linq.Expressions;
using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>Translates a key of a sort: into its field if the stored values have its order, or else into a computation.</summary>
internal static class TypedSort
{
    public static BucketQuery Add(BucketQuery query, LambdaExpression key, bool isDescending)
    {
        ArgumentNullException.ThrowIfNull(key);
        var root = query.Class?.Contracts.MapOf(key.Parameters[0].Type).Root
            ?? throw BucketException.Invalid("a typed sort needs a query from Where; for all objects, use Where<T>(_ => true)");
        var member = new Places(key, root).Find(key.Body);
        (string Field, BsonArray? IfMissing) sort = member is not null && KeepsOrder(member)
            ? (member.Path, member.Id is not null || member.HasFallback ? TypedComputation.Stored(member) : null)
            : ($"(computed{query.Sort?.Length})", new TypedComputation(key, root).Of(key.Body)); // no document has that field
        return query with
        {
            Sort = $"{query.Sort}{(query.Sort is null ? "" : ",")}{(isDescending ? "-" : "")}{sort.Field}",
            Filter = sort.IfMissing is null
                ? query.Filter
                : MemberConditions.Join("$and", query.Filter, new(SortDefaults.Operator, new BsonDocument(sort.Field, sort.IfMissing))),
        };
    }

    private static bool KeepsOrder(StoredMember member)
    {
        if (member.HasOwnConverter || member.MayBeObjectId || member.Path is ['-', ..] || member.Path.Contains(',')) return false;
        if (member.Type == typeof(string)) return true;
        if (member.ValueType != typeof(TimeOnly) && TypedComputation.NameOf(member.Type) is null) return false;
        object? zero = Activator.CreateInstance(member.ValueType);
        return zero is DateOnly or TimeOnly or Guid or char || !member.Store([zero])[0].IsString;
    }
}
