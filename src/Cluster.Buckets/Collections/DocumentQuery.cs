using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Client;
using Cluster.Buckets.Collections;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>
/// Some objects of one collection. It is immutable, and runs when a method with Async is called. It selects what LINQ would select from
/// the loaded objects, or fails with <see cref="BucketError.InvalidInput"/>. Strings compare and sort as ordinal.
/// </summary>
public class DocumentQuery<T> where T : class
{
    internal DocumentQuery(CollectionHandle handle, QuerySteps steps)
    {
        Handle = handle;
        Steps = steps;
    }

    internal CollectionHandle Handle { get; }

    internal QuerySteps Steps { get; }

    private StoredMember Root => Handle.Form.Root;

    public DocumentQuery<T> Where(Expression<Func<T, bool>> filter) => new(Handle, Steps.Where(filter));

    /// <summary>Objects with equal keys come in the order of their insertion. A query without a sort has no particular order.</summary>
    public DocumentQuery<T> OrderBy<TKey>(Expression<Func<T, TKey>> key) => new(Handle, Steps.Sort(key, false, isFirst: true));

    public DocumentQuery<T> OrderByDescending<TKey>(Expression<Func<T, TKey>> key) => new(Handle, Steps.Sort(key, true, isFirst: true));

    public DocumentQuery<T> ThenBy<TKey>(Expression<Func<T, TKey>> key) => new(Handle, Steps.Sort(key, false, isFirst: false));

    public DocumentQuery<T> ThenByDescending<TKey>(Expression<Func<T, TKey>> key) => new(Handle, Steps.Sort(key, true, isFirst: false));

    public DocumentQuery<T> Skip(int count) => new(Handle, Steps.Skip(count));

    public DocumentQuery<T> Take(int count) => new(Handle, Steps.Take(count));

    /// <summary>The selector may have any code. If it reads only stored members, the store sends no others.</summary>
    public ResultQuery<TResult> Select<TResult>(Expression<Func<T, TResult>> selector)
    {
        ArgumentNullException.ThrowIfNull(selector);
        return new(new SelectedResults<T, TResult>(Handle, Steps, selector));
    }

    /// <param name="key">One value, or an anonymous object of several.</param>
    public GroupedQuery<TKey, T> GroupBy<TKey>(Expression<Func<T, TKey>> key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return new(this, key);
    }

    /// <summary>Streams the matches of one committed state. The collection may be written meanwhile.</summary>
    public IAsyncEnumerable<T> AsAsyncEnumerable() => Translate(Steps).ReadAsync(Handle, CancellationToken.None).Cast<T>();

    public Task<List<T>> ToListAsync(CancellationToken cancellation = default) => FindAllAsync(Translate(Steps), cancellation);

    public Task<T?> FirstOrDefaultAsync(CancellationToken cancellation = default) => FindOneAsync(Translate(Steps.Take(1)), cancellation);

    public async Task<long> CountAsync(CancellationToken cancellation = default)
    {
        var selection = Translate(Steps with { Order = [] });
        if (selection.RunsInClient) return await selection.CountInClientAsync(Handle, cancellation).ConfigureAwait(false);
        byte[]? reply = await Handle.ReadOneAsync("count", Arguments(selection), cancellation).ConfigureAwait(false);
        return reply is null ? 0 : RawBson.Decode(reply)["count"].ToInt64();
    }

    public async Task<bool> AnyAsync(CancellationToken cancellation = default) =>
        await Take(1).CountAsync(cancellation).ConfigureAwait(false) > 0;

    /// <summary>The different values of a member that has a single value, in no particular order.</summary>
    public async Task<List<TValue>> DistinctAsync<TValue>(Expression<Func<T, TValue>> member, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(member);
        if (Steps.IsCut) throw BucketException.Invalid("DistinctAsync cannot follow Skip or Take");
        var place = new Places(member, Root).Locate(member.Body);
        if (place.Kind != JsonTypeInfoKind.None || place.HasOwnConverter || place.Type != typeof(TValue)
            || (TypedComputation.NameOf(place.Type) is null && place.ValueType != typeof(TimeOnly)))
            throw ExpressionValues.Refuse(member.Body, "expected a member with a number, a string, a date or another single value");
        var selection = Translate(Steps with { Order = [] });
        if (selection.RunsInClient || !PlainMembers.IsPlain(place))
        {
            var read = ObjectLambda.Compile(member);
            return await Selection.WholeAsync(() => selection.ReadAsync(Handle, cancellation)
                .Select(loaded => read(loaded) is TValue value ? value : Missing<TValue>(member)).Distinct().ToListAsync(cancellation))
                .ConfigureAwait(false);
        }

        var query = selection.Candidates.And(place.CheckCasts());

        // Documents that lack the member come first. One that is saved between the two reads is then seen by the second.
        var values = await ReadDefaultsAsync(query, member, place, cancellation).ConfigureAwait(false);
        var arguments = CommandArguments.Query(query).Add("field", place.Path).Add("by", place.Compared.Path);
        if (await Handle.ReadOneAsync("distinct", arguments, cancellation).ConfigureAwait(false) is not { } reply) return values;
        values.AddRange(RawBson.Decode(reply)["values"].AsBsonArray.Select(stored => LoadValue<TValue>(place, stored)));
        return [.. values.Distinct()];
    }

    /// <summary>Runs the query. Reports which index has answered it, and whether the client had to decide.</summary>
    public async Task<QueryPlan> ExplainAsync(CancellationToken cancellation = default) =>
        await Translate(Steps).ExplainAsync(Handle, cancellation).ConfigureAwait(false);

    /// <summary>Changes the named members of every match, in one transaction. Returns the number of matches.</summary>
    public async Task<long> UpdateAllAsync(Action<UpdateBuilder<T>> update, CancellationToken cancellation = default) =>
        (await Update(update, expect: null).RunAsync(Handle.Channel, cancellation).ConfigureAwait(false))["matched"].ToInt64();

    /// <summary>Changes the first match, and returns it as it is now. Null if nothing matches.</summary>
    /// <exception cref="BucketException">UnknownOutcome with a DocumentId: the document was changed, but does not load.</exception>
    public async Task<T?> UpdateFirstAsync(Action<UpdateBuilder<T>> update, CancellationToken cancellation = default)
    {
        var write = Update("find-and-modify", update, Steps.Take(1), expect: null);
        write.Arguments.Add("new", true);
        var reply = await write.RunAsync(Handle.Channel, cancellation).ConfigureAwait(false);
        return reply["document"] is BsonDocument document ? CollectionWrite.AfterCommit(() => Load(RawBson.Encode(document))) : null;
    }

    /// <summary>Deletes every match, in one transaction. Returns their number.</summary>
    public async Task<long> DeleteAllAsync(CancellationToken cancellation = default) =>
        (await Delete(expect: null).RunAsync(Handle.Channel, cancellation).ConfigureAwait(false))["deleted"].ToInt64();

    internal CollectionWrite Update(Action<UpdateBuilder<T>> update, long? expect) => Update("update", update, Steps, expect);

    internal CollectionWrite Delete(long? expect)
    {
        var selection = Translate(Steps);
        return selection.RunsInClient
            ? Handle.Write("delete", []) with { Decided = new SelectedWrite(Handle, selection, update: null, expect) }
            : Handle.Write("delete", Arguments(selection).Add("expect", expect));
    }

    private protected T Load(byte[] bson) => (T)Handle.Form.Read(bson);

    private static TValue LoadValue<TValue>(StoredMember place, BsonValue stored) =>
        (TValue)ObjectForm.Checked(() => $"a value of {place.Path} does not load", () => place.Load(stored))!;

    private static TValue Missing<TValue>(LambdaExpression member) =>
        default(TValue) is null ? default! : throw ExpressionValues.Refuse(member.Body, "an object lacks it");

    private static BsonDocument Arguments(Selection selection) => CommandArguments.Query(selection.Candidates);

    private Selection Translate(QuerySteps steps) => steps.Translate(Handle.Form);

    private async Task<T?> FindOneAsync(Selection selection, CancellationToken cancellation) =>
        (await FindAllAsync(selection, cancellation).ConfigureAwait(false)).FirstOrDefault();

    private async Task<List<T>> FindAllAsync(Selection selection, CancellationToken cancellation) => selection.RunsInClient
        ? await Selection.WholeAsync(() => selection.ReadAsync(Handle, cancellation).Cast<T>().ToListAsync(cancellation))
            .ConfigureAwait(false)
        : (await Handle.FindAllAsync(Arguments(selection), cancellation).ConfigureAwait(false)).ConvertAll(Load);

    private CollectionWrite Update(string command, Action<UpdateBuilder<T>> fill, QuerySteps steps, long? expect)
    {
        ArgumentNullException.ThrowIfNull(fill, "update");
        var update = new TypedUpdate(Root);
        var change = ObjectForm.Checked(() => "a value of the update cannot be saved", () =>
        {
            fill(new UpdateBuilder<T>(update));
            return update.Close();
        });
        var selection = Translate(steps);
        if (selection.RunsInClient || update.NeedsObjects)
        {
            var inClient = new ObjectUpdate(Handle.Form, update, change);
            return Handle.Write(command, []) with { Decided = new SelectedWrite(Handle, selection, inClient, expect) };
        }

        var query = selection.Candidates.And([.. update.FormChecks, .. update.Conditions]);
        var second = CommandArguments.Query(query with { Offset = query.Offset + 1, Limit = 1 });
        return Handle.Write(command, CommandArguments.Query(query).Add("update", change).Add("expect", expect, expect is not null)) with
        {
            Guard = update.RandomRefusal is { } reason && query.Limit is null or > 1 ? Handle.Refusing(second, reason) : null,
        };
    }

    /// <summary>The values with which the member loads in matches that lack a part of its path.</summary>
    private async Task<List<TValue>> ReadDefaultsAsync<TValue>(
        BucketQuery query, Expression<Func<T, TValue>> member, StoredMember place, CancellationToken cancellation)
    {
        var values = new List<TValue>();
        foreach (var step in place.Steps.Where(step => !step.IsKey))
        {
            // All have the same default, but each its own value under a former name.
            long? limit = Array.Exists(place.Steps, own => own.FormerName is not null) ? null : 1;
            var lacking = query.And(MemberConditions.Lacks(step, place.Compared), place.FormCheck) with { Limit = limit };
            foreach (byte[] bson in await Handle.FindAllAsync(CommandArguments.Query(lacking), cancellation).ConfigureAwait(false))
            {
                var stored = new Computation(TypedComputation.Stored(place), new FilterParser()).Of(RawBson.Decode(bson));
                values.Add(stored.IsBsonNull ? Missing<TValue>(member) : LoadValue<TValue>(place, stored));
            }
        }

        return values;
    }
}
