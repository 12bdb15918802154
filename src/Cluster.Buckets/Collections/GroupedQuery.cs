using System.Linq.Expressions;
using Cluster.Buckets.Collections;

namespace Cluster.Buckets;

/// <summary>The matches of a query by their keys. The groups come in the order of their first objects.</summary>
public sealed class GroupedQuery<TKey, T> where T : class
{
    private readonly DocumentQuery<T> _matches;
    private readonly LambdaExpression _key;

    internal GroupedQuery(DocumentQuery<T> matches, LambdaExpression key)
    {
        _matches = matches;
        _key = key;
    }

    /// <param name="selector">It may use the group's Key, Count, LongCount, Sum, Min, Max and Average.</param>
    public ResultQuery<TResult> Select<TResult>(Expression<Func<IGrouping<TKey, T>, TResult>> selector)
    {
        ArgumentNullException.ThrowIfNull(selector);
        return new(new GroupedResults<TResult>(_matches.Handle, _matches.Steps, _key, selector));
    }
}
