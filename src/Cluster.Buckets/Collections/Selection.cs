using System.Runtime.CompilerServices;
using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;

namespace Cluster.Buckets.Collections;

/// <summary>
/// One run of a query. The store finds candidates, and the client does the rest on the loaded objects.
/// Invariant: each match is a candidate. With neither a test nor an order, the candidates are the matches.
/// </summary>
/// <param name="Candidates">Has the offset and the limit, unless the client has a part in the query.</param>
internal sealed record Selection(BucketQuery Candidates)
{
    /// <summary>A stream that broke off can only be read again from its start.</summary>
    private const int ReadsMax = 5;

    public Func<object, bool>? Test { get; init; }

    /// <summary>The keys of a sort in the client. The candidates then come in the order of their insertion.</summary>
    public (Func<object, object?> Key, bool IsDescending)[] Order { get; init; } = [];

    /// <summary>Leaves out the fields that neither the test nor the order reads. Null if they need whole objects.</summary>
    public Projection? Examined { get; init; }

    public long Offset { get; init; }

    public long? Limit { get; init; }

    public bool RunsInClient => Test is not null || Order is not [];

    public static async Task<T> WholeAsync<T>(Func<ValueTask<T>> read)
    {
        for (int reads = 1; ; reads++)
        {
            try
            {
                return await read().ConfigureAwait(false);
            }
            catch (BucketException e) when (e.IsCutOff && reads < ReadsMax)
            {
                // Its documents have changed since, so those that were read belong to no single state.
            }
        }
    }

    public IAsyncEnumerable<object> ReadAsync(CollectionHandle collection, CancellationToken cancellation) => Examined is null
        ? Pick(FindAsync(collection, cancellation).Select(collection.Form.Read), static own => own, cancellation)
        : PickStored(collection, cancellation).Select(collection.Form.Read);

    /// <summary>As in the store, a candidate is tested even if a member that the query does not name would not load.</summary>
    public object LoadExamined(ObjectForm form, byte[] candidate) => form.Read(Examined?.Apply(candidate) ?? candidate);

    /// <summary>The same matches without those fields, unless the client needs whole objects to find them.</summary>
    public Selection Without(string[]? fields) =>
        RunsInClient || fields is null or [] ? this : this with { Candidates = Candidates with { Omit = fields } };

    public Task<long> CountInClientAsync(CollectionHandle collection, CancellationToken cancellation) =>
        WholeAsync(() => PickStored(collection, cancellation).LongCountAsync(cancellation));

    public async Task<QueryPlan> ExplainAsync(CollectionHandle collection, CancellationToken cancellation)
    {
        byte[]? reply = await collection.ReadOneAsync("explain", CommandArguments.Query(Candidates), cancellation).ConfigureAwait(false);
        var plan = reply is null ? new QueryPlan("scan", [], false, 0, 0) : Replies.Decode<QueryPlan>(reply);
        return RunsInClient
            ? plan with { RunsInClient = true, Returned = await CountInClientAsync(collection, cancellation).ConfigureAwait(false) }
            : plan;
    }

    /// <summary>The matches among the candidates. It takes no further candidate once it has them all.</summary>
    public async IAsyncEnumerable<T> Pick<T>(
        IAsyncEnumerable<T> candidates, Func<T, object> load, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (Limit == 0) yield break;
        var matches = Test is null ? candidates : candidates.Where(candidate => Test(load(candidate)));
        if (Order is not [])
        {
            matches = matches.OrderBy(
                match => Array.ConvertAll(Order, step => step.Key(load(match))), Comparer<object?[]>.Create(CompareKeys));
        }

        long position = 0;
        await foreach (var match in matches.WithCancellation(cancellation).ConfigureAwait(false))
        {
            if (++position > Offset) yield return match;
            if (position - Offset == Limit) yield break;
        }
    }

    private IAsyncEnumerable<byte[]> FindAsync(CollectionHandle collection, CancellationToken cancellation) =>
        collection.ReadAsync("find", CommandArguments.Query(Candidates), cancellation);

    private IAsyncEnumerable<byte[]> PickStored(CollectionHandle collection, CancellationToken cancellation) =>
        Pick(FindAsync(collection, cancellation), candidate => LoadExamined(collection.Form, candidate), cancellation);

    private int CompareKeys(object?[] first, object?[] second)
    {
        for (int i = 0; i < Order.Length; i++)
        {
            var (low, high) = Order[i].IsDescending ? (second[i], first[i]) : (first[i], second[i]);
            int order = low is string ? TextRules.Ordinal.Compare(low, high) : Comparer<object?>.Default.Compare(low, high);
            if (order != 0) return order;
        }

        return 0;
    }
}
