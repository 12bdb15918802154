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

    /// <summary>The store does all that it is known to do as C# does, and the client the rest.</summary>
    public Selection Translate(ObjectForm form) => ObjectForm.Checked(() => "a value of the query cannot be stored", () =>
    {
        var parts = Filters.Select(filter => TypedFilter.Of(form.Root, filter)).ToList();
        var query = new BucketQuery().And([.. form.SubclassChecks, .. parts.Select(part => part.Filter)]);
        // A key after one that needs the client is translated too, so that the same keys are refused.
        var sorted = Order.Aggregate((BucketQuery?)query, (before, step) =>
            TypedSort.Add(before ?? query, form.Root, step.Key, step.IsDescending) is { } next && before is not null ? next : null);
        // The index of the ids skips documents without reading them.
        if (Filters.IsEmpty && Order.IsEmpty && IsCut) sorted = query with { Sort = RawBson.IdName };
        var inexact = Filters.Where((_, position) => !parts[position].IsExact).ToList();
        var tests = inexact.ConvertAll(ObjectLambda.Compile);
        if (tests is [] && sorted is not null) return new Selection(sorted with { Offset = Offset, Limit = Limit });
        var unread = UnreadMembers.Of(form.Root, [.. inexact, .. Order.Select(step => step.Key)]);
        return new Selection(sorted ?? query with { Sort = TypedSort.ByInsertion })
        {
            Test = tests is [] ? null : loaded => tests.TrueForAll(test => test(loaded) is true),
            Order = sorted is null ? [.. Order.Select(step => (ObjectLambda.Compile(step.Key), step.IsDescending))] : [],
            Examined = unread is null or [] ? null : Projection.Of(pick: null, omit: unread),
            Offset = Offset,
            Limit = Limit,
        };
    });
}
