using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using Cluster.Buckets.Client;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// A Select on groups. The store makes the groups if it is known to compute all values as C# does. Whatever it refuses, the client
/// decides on the loaded objects. So the answer or the refusal is the same for a node of release 0.6.0, and for one that lacks memory.
/// </summary>
/// <param name="key">Null puts all matches into one group, which exists without any too.</param>
internal sealed class GroupedResults<TResult>(
    CollectionHandle collection, QuerySteps steps, LambdaExpression? key, LambdaExpression selector) : IResults<TResult>
{
    public async IAsyncEnumerable<TResult> ReadAsync(bool isFirstOnly, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var grouping = new TypedGroups(key, selector);
        var selection = Select(grouping);
        var groups = await TryInStoreAsync(selection, grouping, cancellation).ConfigureAwait(false)
            ?? await InClientAsync(selection, grouping, cancellation).ConfigureAwait(false);
        if (key is null && groups is []) groups.Add(new(null, new Total<object>[grouping.Kinds.Length]));
        var result = grouping.Compile<TResult>();
        foreach (var group in groups) yield return result(group);
    }

    public async Task<QueryPlan> ExplainAsync(CancellationToken cancellation)
    {
        var grouping = new TypedGroups(key, selector);
        var selection = Select(grouping);
        var plan = await selection.ExplainAsync(collection, cancellation).ConfigureAwait(false);
        var inStore = await TryInStoreAsync(selection, grouping, cancellation).ConfigureAwait(false);
        var groups = inStore ?? await InClientAsync(selection, grouping, cancellation).ConfigureAwait(false);
        return plan with { RunsInClient = inStore is null, Returned = groups.Count };
    }

    private Selection Select(TypedGroups grouping) =>
        steps.Translate(collection.Form).Without(UnreadMembers.Of(collection.Form.Root, grouping.Lambdas));

    /// <summary>Null if only the client can make the groups.</summary>
    private async Task<List<Group<object>>?> TryInStoreAsync(Selection selection, TypedGroups grouping, CancellationToken cancellation)
    {
        if (selection.RunsInClient) return null;
        List<byte[]> replies;
        try
        {
            var group = ObjectForm.Checked(() => "a value of the query cannot be stored", () => grouping.Translate(collection.Form.Root));
            if (group is null) return null;
            var arguments = CommandArguments.Query(selection.Candidates).Add(DocumentGroups.Argument, group);
            replies = await collection.FindAllAsync(arguments, cancellation).ConfigureAwait(false);
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            return null;
        }

        return replies.ConvertAll(reply => Load(RawBson.Decode(reply), grouping));
    }

    /// <summary>A sum of fractions depends on its order, so that is the same as in the store.</summary>
    private Task<List<Group<object>>> InClientAsync(Selection selection, TypedGroups grouping, CancellationToken cancellation) =>
        Selection.WholeAsync<List<Group<object>>>(async () =>
        {
            var inOrder = selection.Candidates with { Sort = selection.Candidates.Sort ?? TypedSort.ByInsertion };
            var matches = (selection with { Candidates = inOrder }).ReadAsync(collection, cancellation);
            var groups = new Groups<object>(grouping.Kinds);
            await foreach (object match in matches.ConfigureAwait(false))
                groups.Add(match, grouping.ComparedKeyOf(match), grouping.ValuesOf(match));
            return [.. groups.All];
        });

    private Group<object> Load(BsonDocument reply, TypedGroups grouping)
    {
        var totals = reply[DocumentGroups.Totals].AsBsonArray.Select((total, position) => new Total<object>(
            total[0].ToInt64(),
            total[1].IsBsonDocument ? grouping.ValueOf(Load(total[1]), position) : grouping.LoadSum(total[1], position)));
        return new(key is null ? null : Load(reply[DocumentGroups.First]), [.. totals]);
    }

    private object Load(BsonValue document) => collection.Form.Read(RawBson.Encode(document.AsBsonDocument));
}
