using Cluster.Buckets;

namespace Cluster.Bench.Clients;

internal sealed class BucketWriter(string nodes) : Writer("buckets")
{
    private readonly IBucket _bucket =
        BucketClient.Connect(nodes, "bench", new() { AttemptTimeout = TimeSpan.FromSeconds(5), Mapping = BucketMapping.Version3 });

    protected override Task AddAsync(int number) => _bucket.InsertAsync(new Entry(number));

    protected override async Task<IEnumerable<int>> ReadAsync() =>
        await _bucket.FindAsync<Entry>(entry => entry.Number > 0).Select(entry => entry.Number).ToListAsync();

    private sealed record Entry(int Number);
}
