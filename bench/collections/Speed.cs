using System.Diagnostics;
using System.Globalization;
using Cluster.Buckets;
using LiteDB;

/// <summary>The same work in a store and in LiteDB, with a sync after each commit. The two must return the same numbers.</summary>
internal static class Speed
{
    private const int Batch = 1000, Users = 10_000;
    private const string Header =
        "| operation | µs | LiteDB | processor µs | LiteDB | bytes written | LiteDB |\n|---|---|---|---|---|---|---|";

    public static async Task RunAsync(string folder, int documents)
    {
        using var store = DocumentStore.Open(Path.Combine(folder, "ours"));
        using var database = new LiteDatabase(Path.Combine(folder, "theirs"));
        var (ours, theirs) = (store.Collection<Order>(), database.GetCollection<Order>());
        await ours.EnsureIndexAsync(o => o.User);
        await ours.EnsureIndexAsync(o => o.State);
        await ours.EnsureIndexAsync(o => o.Created);
        theirs.EnsureIndex(o => o.User);
        theirs.EnsureIndex(o => o.State);
        theirs.EnsureIndex(o => o.Created);
        using var log = File.OpenHandle(Path.Combine(folder, "theirs-log"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite);

        Console.WriteLine(Header);
        await CompareAsync("insert in batches of 1,000, for each document", documents / Batch, Batch,
            async i =>
            {
                await ours.InsertManyAsync(Orders(i * Batch, Batch));
                return Batch;
            },
            i => Synced(theirs.Insert(Orders(i * Batch, Batch))));
        await CompareAsync("get", 50_000, 1, async i => (await ours.GetAsync(IdOf(i)))!.User, i => theirs.FindById(IdOf(i)).User);
        await CompareAsync("the orders of one user", 5000, 1,
            async i => (await ours.Where(o => o.User == i).ToListAsync()).Count, i => theirs.Find(o => o.User == i).Count());
        await CompareAsync("count half by an index", 10, 1,
            _ => ours.Where(o => o.User < Users / 2).CountAsync(), _ => theirs.Count(o => o.User < Users / 2));
        await CompareAsync("insert one", 500, 1,
            async i =>
            {
                await ours.InsertManyAsync(Orders(documents + i, 1));
                return 1;
            },
            i => Synced(theirs.Insert(Orders(documents + i, 1))));
        await CompareAsync("delete the older half, for each document", 1, documents / 2,
            _ => ours.Where(o => o.Id <= documents / 2).DeleteAllAsync(), _ => Synced(theirs.DeleteMany(o => o.Id <= documents / 2)));

        // LiteDB has written a commit to its log when it returns, but has no option to sync that.
        long Synced(long result)
        {
            RandomAccess.FlushToDisk(log);
            return result;
        }

        int IdOf(int i) => 1 + (int)(i * 7919L % documents);
    }

    /// <summary>Each query runs twice, and the second row shows it after the runtime has compiled its hot code.</summary>
    public static async Task QueryAsync(string folder)
    {
        using var store = DocumentStore.Open(Path.Combine(folder, "ours"));
        using var database = new LiteDatabase(Path.Combine(folder, "theirs"));
        var (ours, theirs) = (store.Collection<Sale>(), database.GetCollection<Sale>());
        await ours.EnsureIndexAsync(s => s.User);
        theirs.EnsureIndex(s => s.User);
        foreach (var batch in Sale.Batches())
        {
            await ours.InsertManyAsync(batch);
            theirs.Insert(batch);
        }

        database.Checkpoint();
        Console.WriteLine(Header);
        for (int pass = 0; pass < 2; pass++)
        {
            await CompareAsync("the sum of each region", 3, 1,
                async _ => (long)(await ours.GroupBy(s => s.Region).Select(g => g.Sum(s => s.Price)).ToListAsync()).Max(),
                _ => (long)theirs.Query().GroupBy("$.Region").Select("{ sum: SUM(*.Price) }").ToList().Max(row => row["sum"].AsDecimal));
            await CompareAsync("the ten sales of one user", Sale.Users, 1,
                async i => (await ours.Where(s => s.User == i).ToListAsync()).Count, i => theirs.Find(s => s.User == i).ToList().Count);
        }

        await Sale.PrintAllocationAsync(() => ours.ToListAsync());
    }

    /// <summary>Shows how the bytes written depend on the index with random keys, and on the size of a batch.</summary>
    public static async Task CountBytesAsync(string folder)
    {
        Console.WriteLine("| index with random keys | batch | bytes for each of 20,000 | of 200,000 |\n|---|---|---|---|");
        foreach (var (hasRandomIndex, batch) in new[] { (true, Batch), (false, Batch), (true, 10 * Batch) })
        {
            double? few = await BytesAsync(20_000, hasRandomIndex, batch), many = await BytesAsync(200_000, hasRandomIndex, batch);
            Console.WriteLine($"| {(hasRandomIndex ? "yes" : "no")} | {batch:N0} | {few:N0} | {many:N0} |");
        }

        async Task<double?> BytesAsync(int documents, bool hasRandomIndex, int batch)
        {
            long? before = WrittenBytes();
            using (var store = DocumentStore.Open(Path.Combine(folder, $"{Guid.NewGuid()}")))
            {
                var orders = store.Collection<Order>();
                if (hasRandomIndex) await orders.EnsureIndexAsync(o => o.User);
                await orders.EnsureIndexAsync(o => o.State);
                await orders.EnsureIndexAsync(o => o.Created);
                for (int first = 0; first < documents; first += batch) await orders.InsertManyAsync(Orders(first, batch));
            }

            return (WrittenBytes() - before) / (double)documents; // with the last checkpoint
        }
    }

    private static IEnumerable<Order> Orders(int first, int count) => Enumerable.Range(first, count).Select(i => new Order
    {
        User = (int)(i * 7919L % Users), State = i % 5, Created = DateTime.UnixEpoch.AddSeconds(i), Note = new string('x', 380),
    });

    private static async Task CompareAsync(string name, int rounds, int each, Func<int, Task<long>> ours, Func<int, long> theirs)
    {
        var (a, b) = (await MeasureAsync(rounds, each, ours), await MeasureAsync(rounds, each, i => Task.FromResult(theirs(i))));
        if (a.Sum != b.Sum) throw new InvalidOperationException($"{name}: the results are {a.Sum} and {b.Sum}");
        Console.WriteLine(
            $"| {name} | {a.Micros:N0} | {b.Micros:N0} | {a.Processor:N0} | {b.Processor:N0} | {a.Bytes:N0} | {b.Bytes:N0} |");
    }

    private static async Task<Cost> MeasureAsync(int rounds, int each, Func<int, Task<long>> operation)
    {
        var (start, processor, written) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime, WrittenBytes());
        long sum = 0;
        for (int i = 0; i < rounds; i++) sum += await operation(i);
        double count = (double)rounds * each;
        return new(
            sum, Stopwatch.GetElapsedTime(start).TotalMicroseconds / count,
            (Environment.CpuUsage.TotalTime - processor).TotalMicroseconds / count, (WrittenBytes() - written) / count);
    }

    private static long? WrittenBytes() => OperatingSystem.IsLinux()
        ? long.Parse(File.ReadLines("/proc/self/io").First(line => line.StartsWith("wchar", StringComparison.Ordinal))[7..],
            CultureInfo.InvariantCulture)
        : null;

    private sealed record Cost(long Sum, double Micros, double Processor, double? Bytes);

    private sealed class Order
    {
        public int Id { get; set; }

        public int User { get; set; }

        public int State { get; set; }

        public DateTime Created { get; set; }

        public string Note { get; set; } = "";
    }
}
