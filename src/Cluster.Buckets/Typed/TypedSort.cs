using System.Linq.Expressions;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>Translates a key of a sort: into its field if the stored values have its order, or else into a computation.</summary>
internal static class TypedSort
{
    /// <summary>No document has this field, and ties come in the order of insertion.</summary>
    public const string ByInsertion = "(inserted)";

    /// <summary>Null if only the loaded objects show their order.</summary>
    public static BucketQuery? Add(BucketQuery query, StoredMember root, LambdaExpression key, bool isDescending)
    {
        var member = new Places(key, root).Find(key.Body)?.Compared;
        List<StoredMember> named = member is null ? [] : [member];
        (string Field, BsonArray? IfMissing) sort = member is not null && KeepsOrder(member)
            ? (member.Path, member.HasFallback ? TypedComputation.Stored(member) : null)
            : ($"{SortDefaults.ComputedMark}{query.Sort?.Length})", Computed(key, root, named));
        if (!named.TrueForAll(own => PlainMembers.IsPlain(own) && !own.IsSet) || CultureRules.AreIn(sort.IfMissing ?? [])) return null;
        query = query.And([.. member?.CheckCasts() ?? [], .. named.Where(own => !own.IsKey).Select(own => own.FormCheck).Distinct()]);
        if (sort.IfMissing is not null)
            query = query.And(new BsonDocument(SortDefaults.Operator, new BsonDocument(sort.Field, sort.IfMissing)));
        if (ExpressionValues.Unboxed(key.Body).Type == typeof(string))
            query = query.And(new BsonDocument(SortDefaults.Operator, new BsonDocument(OrdinalOrder.Mark, TypedComputation.Null)));
        return query with { Sort = $"{query.Sort}{(query.Sort is null ? "" : ",")}{(isDescending ? "-" : "")}{sort.Field}" };
    }

    /// <summary>A computed date has whole milliseconds as a result, so it sorts by its ticks.</summary>
    public static BsonArray Computed(LambdaExpression key, StoredMember root, List<StoredMember> named)
    {
        var body = Chains.Balanced(key.Body);
        if (ExpressionValues.IsRandom(body))
            throw ExpressionValues.Refuse(body, "all objects would get one value; shuffle the loaded ones");
        var program = new TypedComputation(key, root, named).Of(body);
        return TypedComputation.NameOf(ExpressionValues.Unboxed(body).Type) == nameof(DateTime) ? ["ticks", program] : program;
    }

    private static bool KeepsOrder(StoredMember member)
    {
        // The key of a dictionary may look like the syntax of a sort.
        if (!member.Path.All(c => char.IsLetterOrDigit(c) || c is '.' or '_')) return false;
        return !member.HasOtherForms && (member.ValueType == typeof(TimeOnly) || TypedComputation.NameOf(member.Type) is not null);
    }
}
