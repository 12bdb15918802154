using Cluster.Buckets;
using Cluster.Client;

namespace Cluster.LifeApplications;

/// <summary>A DocumentStore. Each order is a batch that inserts it into an indexed collection, and increments a count.</summary>
internal sealed class DocumentShop(ClusterClient client) : IShop
{
    private readonly DocumentStore _store = client.GetDocuments("shop");

    private DocumentCollection<Order> Orders => _store.Collection<Order>();

    private DocumentCollection<Total> Totals => _store.Collection<Total>();

    public async Task OpenAsync()
    {
        await Orders.EnsureIndexAsync(order => order.Lane);
        if (await Totals.GetAsync(1) is null) await Totals.InsertAsync(new Total { Id = 1 });
    }

    public Task OrderAsync(int lane, string order) => _store.CreateBatch()
        .Insert(Orders, new Order { Entry = order, Lane = lane })
        .UpdateAll(Totals, update => update.Increment(total => total.Orders, 1), expect: 1)
        .CommitAsync();

    public Outcome OutcomeOf(Exception failure) =>
        failure is BucketException { Error: BucketError.Unavailable or BucketError.UnknownOutcome }
            ? IShop.Verdict(failure)
            : Outcome.Wrong;

    public async Task<IEnumerable<string>> AnswerAsync(string request)
    {
        int before = await CountedAsync();
        var orders = await Orders.Where(order => order.Lane >= 0).ToListAsync();
        int after = await CountedAsync();
        if (orders.Count < before || orders.Count > after)
            throw new InvalidDataException($"the index finds {orders.Count} orders, and their count went from {before} to {after}");
        return orders.Select(order => order.Entry);
    }

    private async Task<int> CountedAsync() => (await Totals.GetAsync(1))?.Orders ?? 0;

    internal sealed class Order
    {
        public int Id { get; set; }

        public string Entry { get; set; } = "";

        public int Lane { get; set; }
    }

    internal sealed class Total
    {
        public int Id { get; set; }

        public int Orders { get; set; }
    }
}
