using Cluster.Buckets;

namespace Cluster.Bench.Clients;

internal sealed class BucketWriter(string nodes) : Writer("buckets")
{
    private readonly DocumentCollection<Entry> _entries =
        DocumentStore.Connect(nodes, "bench", new() { AttemptTimeout = TimeSpan.FromSeconds(5) }).Collection<Entry>();

    protected override Task AddAsync(int number) => _entries.InsertAsync(new Entry(number));

    protected override async Task<IEnumerable<int>> ReadAsync() =>
        (await _entries.Where(entry => entry.Number > 0).ToListAsync()).Select(entry => entry.Number);

    private sealed record Entry(int Number);
}
