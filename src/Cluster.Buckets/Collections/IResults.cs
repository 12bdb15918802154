namespace Cluster.Buckets.Collections;

/// <summary>Runs a <see cref="ResultQuery{TResult}"/>.</summary>
internal interface IResults<out TResult>
{
    /// <param name="isFirstOnly">The caller takes one result, so the store need not send more.</param>
    IAsyncEnumerable<TResult> ReadAsync(bool isFirstOnly, CancellationToken cancellation);

    Task<QueryPlan> ExplainAsync(CancellationToken cancellation);
}
