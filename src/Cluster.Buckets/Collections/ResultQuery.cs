using Cluster.Buckets.Collections;

namespace Cluster.Buckets;

/// <summary>What a <c>Select</c> makes of objects or groups. It is immutable, and runs when a method with Async is called.</summary>
public sealed class ResultQuery<TResult>
{
    private readonly IResults<TResult> _results;

    internal ResultQuery(IResults<TResult> results) => _results = results;

    /// <summary>Streams the results of one committed state.</summary>
    public IAsyncEnumerable<TResult> AsAsyncEnumerable() => _results.ReadAsync(isFirstOnly: false, CancellationToken.None);

    public Task<List<TResult>> ToListAsync(CancellationToken cancellation = default) =>
        Selection.WholeAsync(() => _results.ReadAsync(isFirstOnly: false, cancellation).ToListAsync(cancellation));

    public Task<TResult?> FirstOrDefaultAsync(CancellationToken cancellation = default) =>
        Selection.WholeAsync(() => _results.ReadAsync(isFirstOnly: true, cancellation).FirstOrDefaultAsync(cancellation));

    /// <summary>Runs the query. Reports which index has answered it, and whether the client had to load whole objects.</summary>
    public Task<QueryPlan> ExplainAsync(CancellationToken cancellation = default) => _results.ExplainAsync(cancellation);
}
