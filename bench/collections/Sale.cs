using System.Text.Json;

/// <summary>The object of the benchmarks of queries. It has about 300 bytes as JSON.</summary>
internal sealed class Sale
{
    public const int Count = 100_000, Users = 10_000, Regions = 20;

    public int Id { get; set; }

    public int User { get; set; }

    public string Region { get; set; } = "";

    public decimal Price { get; set; }

    public DateTime Created { get; set; }

    public string Note { get; set; } = "";

    public List<SaleLine> Lines { get; set; } = [];

    public static IEnumerable<Sale[]> Batches() => Enumerable.Range(1, Count).Select(i => new Sale
    {
        Id = i, User = (int)(i * 7919L % Users), Region = $"region {i % Regions}", Price = i % 9973 / 100m,
        Created = DateTime.UnixEpoch.AddSeconds(i), Note = new string('x', 100),
        Lines = [.. Enumerable.Range(0, 3).Select(line => new SaleLine { Sku = $"sku-{(i + line) % 500}", Count = line + 1 })],
    }).Chunk(1000);

    /// <summary>Prints what this process allocates to load one object, beside System.Text.Json on the bytes of the same objects.</summary>
    public static async Task PrintAllocationAsync(Func<Task<List<Sale>>> loadAll)
    {
        var json = (await loadAll()).ConvertAll(sale => JsonSerializer.SerializeToUtf8Bytes(sale));
        JsonSerializer.Deserialize<Sale>(json[0]);
        long start = GC.GetTotalAllocatedBytes(precise: true);
        await loadAll();
        long middle = GC.GetTotalAllocatedBytes(precise: true);
        json.ConvertAll(bytes => JsonSerializer.Deserialize<Sale>(bytes));
        long ours = (middle - start) / json.Count, theirs = (GC.GetTotalAllocatedBytes(precise: true) - middle) / json.Count;
        Console.WriteLine($"\nA load allocates {ours:N0} bytes, and System.Text.Json {theirs:N0}.\n");
    }
}

internal sealed class SaleLine
{
    public string Sku { get; set; } = "";

    public int Count { get; set; }
}
