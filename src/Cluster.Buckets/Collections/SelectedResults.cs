using System.Linq.Expressions;
using Cluster.Buckets.Typed;

namespace Cluster.Buckets.Collections;

/// <summary>A Select on objects. The selector is the application's own C#, and the store sends only the members that it reads.</summary>
internal sealed class SelectedResults<T, TResult>(CollectionHandle collection, QuerySteps steps, Expression<Func<T, TResult>> selector)
    : IResults<TResult>
{
    public IAsyncEnumerable<TResult> ReadAsync(bool isFirstOnly, CancellationToken cancellation)
    {
        var selection = (isFirstOnly ? steps.Take(1) : steps).Translate(collection.Form);
        var result = new ResultValue(selector);
        return selection.Without(Unread()).ReadAsync(collection, cancellation).Select(loaded => (TResult)result.Of(loaded)!);
    }

    public async Task<QueryPlan> ExplainAsync(CancellationToken cancellation)
    {
        var plan = await steps.Translate(collection.Form).ExplainAsync(collection, cancellation).ConfigureAwait(false);
        return plan with { RunsInClient = plan.RunsInClient || Unread() is null };
    }

    private string[]? Unread() => UnreadMembers.Of(collection.Form.Root, [selector]);
}
