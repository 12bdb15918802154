using System.Linq.Expressions;
using Cluster.Buckets.Collections;

namespace Cluster.Buckets;

/// <summary>The totals of a query's matches, with the types and the results of LINQ.</summary>
public static class DocumentTotals
{
    /// <summary>The lowest value in the order of a sort. Without any it is null, or fails if its type has no null.</summary>
    public static Task<TValue?> MinAsync<T, TValue>(
        this DocumentQuery<T> query, Expression<Func<T, TValue>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, TValue?>(query, nameof(Enumerable.Min), value, cancellation);

    /// <summary>The highest value in the order of a sort. Without any it is null, or fails if its type has no null.</summary>
    public static Task<TValue?> MaxAsync<T, TValue>(
        this DocumentQuery<T> query, Expression<Func<T, TValue>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, TValue?>(query, nameof(Enumerable.Max), value, cancellation);

    /// <summary>Adds in the order of the sort, or else of insertion. It skips nulls, and an overflow fails it.</summary>
    public static Task<int> SumAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, int>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, int>(query, nameof(Enumerable.Sum), value, cancellation);

    public static Task<int?> SumAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, int?>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, int?>(query, nameof(Enumerable.Sum), value, cancellation);

    public static Task<long> SumAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, long>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, long>(query, nameof(Enumerable.Sum), value, cancellation);

    public static Task<long?> SumAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, long?>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, long?>(query, nameof(Enumerable.Sum), value, cancellation);

    public static Task<float> SumAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, float>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, float>(query, nameof(Enumerable.Sum), value, cancellation);

    public static Task<float?> SumAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, float?>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, float?>(query, nameof(Enumerable.Sum), value, cancellation);

    public static Task<double> SumAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, double>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, double>(query, nameof(Enumerable.Sum), value, cancellation);

    public static Task<double?> SumAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, double?>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, double?>(query, nameof(Enumerable.Sum), value, cancellation);

    public static Task<decimal> SumAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, decimal>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, decimal>(query, nameof(Enumerable.Sum), value, cancellation);

    public static Task<decimal?> SumAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, decimal?>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, decimal?>(query, nameof(Enumerable.Sum), value, cancellation);

    /// <summary>It skips nulls. Without any value it is null, or fails if its type has no null.</summary>
    public static Task<double> AverageAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, int>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, double>(query, nameof(Enumerable.Average), value, cancellation);

    public static Task<double?> AverageAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, int?>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, double?>(query, nameof(Enumerable.Average), value, cancellation);

    public static Task<double> AverageAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, long>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, double>(query, nameof(Enumerable.Average), value, cancellation);

    public static Task<double?> AverageAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, long?>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, double?>(query, nameof(Enumerable.Average), value, cancellation);

    public static Task<float> AverageAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, float>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, float>(query, nameof(Enumerable.Average), value, cancellation);

    public static Task<float?> AverageAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, float?>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, float?>(query, nameof(Enumerable.Average), value, cancellation);

    public static Task<double> AverageAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, double>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, double>(query, nameof(Enumerable.Average), value, cancellation);

    public static Task<double?> AverageAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, double?>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, double?>(query, nameof(Enumerable.Average), value, cancellation);

    public static Task<decimal> AverageAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, decimal>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, decimal>(query, nameof(Enumerable.Average), value, cancellation);

    public static Task<decimal?> AverageAsync<T>(
        this DocumentQuery<T> query, Expression<Func<T, decimal?>> value, CancellationToken cancellation = default) where T : class =>
        TotalAsync<T, decimal?>(query, nameof(Enumerable.Average), value, cancellation);

    private static async Task<TResult> TotalAsync<T, TResult>(
        DocumentQuery<T> query, string method, LambdaExpression value, CancellationToken cancellation) where T : class
    {
        ArgumentNullException.ThrowIfNull(query);
        ArgumentNullException.ThrowIfNull(value);
        var all = Expression.Parameter(typeof(IEnumerable<T>), "matches");
        Type[] types = method is nameof(Enumerable.Min) or nameof(Enumerable.Max) ? [typeof(T), typeof(TResult)] : [typeof(T)];
        var selector = Expression.Lambda(Expression.Call(typeof(Enumerable), method, types, all, value), all);
        var results = new GroupedResults<TResult>(query.Handle, query.Steps, key: null, selector);
        return await results.ReadAsync(isFirstOnly: true, cancellation).FirstAsync(cancellation).ConfigureAwait(false);
    }
}
