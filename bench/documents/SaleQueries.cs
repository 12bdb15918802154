using Cluster.Buckets;
using MongoDB.Driver;

/// <summary>The same typed calls on 100,000 sales with an index on their user.</summary>
internal sealed record SaleQueries(Func<Task<List<decimal>>> SumRegions, Func<int, Task<List<Sale>>> OfUser, Func<Task<List<Sale>>> All)
{
    public static async Task<SaleQueries> FillAsync(DocumentCollection<Sale> sales)
    {
        await sales.EnsureIndexAsync(s => s.User);
        foreach (var batch in Sale.Batches()) await sales.InsertManyAsync(batch);
        return new(
            () => sales.GroupBy(s => s.Region).Select(g => g.Sum(s => s.Price)).ToListAsync(),
            user => sales.Where(s => s.User == user).ToListAsync(), () => sales.ToListAsync());
    }

    public static async Task<SaleQueries> FillAsync(IMongoCollection<Sale> sales)
    {
        await sales.Indexes.CreateOneAsync(new CreateIndexModel<Sale>(Builders<Sale>.IndexKeys.Ascending(s => s.User)));
        foreach (var batch in Sale.Batches()) await sales.InsertManyAsync(batch);
        return new(
            () => sales.Aggregate().Group(s => s.Region, g => g.Sum(s => s.Price)).ToListAsync(),
            user => sales.Find(s => s.User == user).ToListAsync(), () => sales.Find(_ => true).ToListAsync());
    }
}
