using System.Collections.Immutable;
using System.Linq.Expressions;
using Cluster.Buckets.Typed;

namespace Cluster.Buckets.Collections;

/// <summary>What a query has been told. It is translated when it runs, so it sees its variables as they are then, as LINQ does.</summary>
internal sealed record QuerySteps(ImmutableArray<LambdaExpression> Filters, ImmutableArray<(LambdaExpression Key, bool IsDescending)> Order)
{
    public static readonly QuerySteps None = new([], []);

    public long Offset { get; private init; }

    public long? Limit { get; private init; }

    public bool IsCut => Offset > 0 || Limit is not null;

    public QuerySteps Where(LambdaExpression filter)
    {
        ArgumentNullException.ThrowIfNull(filter);
        if (IsCut) throw BucketException.Invalid("Where must come before Skip and Take");
        return this with { Filters = Filters.Add(filter) };
    }

    public QuerySteps Sort(LambdaExpression key, bool isDescending, bool isFirst)
    {
        ArgumentNullException.ThrowIfNull(key);
        if (IsCut) throw BucketException.Invalid("a sort must come before Skip and Take");
        if (isFirst != Order.IsEmpty) throw BucketException.Invalid("a sort has one OrderBy, and ThenBy for each further key");
        return this with { Order = Order.Add((key, isDescending)) };
    }

    public QuerySteps Skip(int count) => count <= 0
        ? this
        : this with { Offset = Offset + count, Limit = Limit is { } limit ? Math.Max(0, limit - count) : null };

    public QuerySteps Take(int count) => this with { Limit = Math.Min(Limit ?? long.MaxValue, Math.Max(0, count)) };

    public BucketQuery Translate(StoredMember root) => ObjectForm.Checked(() => "a value of the query cannot be stored", () =>
    {
        var query = new BucketQuery { Offset = Offset, Limit = Limit }
            .And([.. Filters.Select(filter => TypedFilter.Of(root, filter))]);
        // The index of the ids skips documents without reading them.
        if (Filters.IsEmpty && Order.IsEmpty && IsCut) return query with { Sort = RawBson.IdName };
        return Order.Aggregate(query, (sorted, step) => TypedSort.Add(sorted, root, step.Key, step.IsDescending));
    });
}
