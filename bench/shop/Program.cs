// `shop STORE CONNECTION` creates the tables. With `REQUESTS WARM_SECONDS SECONDS` it is one instance that keeps so many requests running.
// It then prints its requests per second, the 99th percentile of reads and of saves in ms, and its processor time for a request in ms.
using System.Diagnostics;
using System.Globalization;
using Cluster.Bench.Shop;
using Microsoft.EntityFrameworkCore;

var builder = new DbContextOptionsBuilder();
var options = (args[0] switch
{
    "file" => builder.UseSqlite(args[1]),
    "cluster" => builder.UseClusterSqlite(args[1]),
    _ => builder.UseNpgsql(args[1]),
}).Options;

if (args.Length == 2)
{
    await using var db = new Shop(options);
    await db.Database.EnsureCreatedAsync();
    await db.SaveAsync(Shop.FirstOrders);
    return;
}

int[] numbers = Array.ConvertAll(args[2..], text => int.Parse(text, CultureInfo.InvariantCulture));
await RunAsync(numbers[0], numbers[1]);
var (clock, before) = (Stopwatch.StartNew(), Environment.CpuUsage.TotalTime);
var times = await RunAsync(numbers[0], numbers[2]);
double processor = (Environment.CpuUsage.TotalTime - before).TotalMilliseconds / times.Count;
Console.WriteLine(FormattableString.Invariant(
    $"{times.Count / clock.Elapsed.TotalSeconds:F1} {Percentile(saves: false):F1} {Percentile(saves: true):F1} {processor:F3}"));

double Percentile(bool saves) =>
    times.Where(time => time.Saves == saves).Select(time => time.Millis).Order().ToList() is var sorted and not []
        ? sorted[sorted.Count * 99 / 100]
        : double.NaN;

async Task<List<(bool Saves, double Millis)>> RunAsync(int requests, int seconds)
{
    var running = Stopwatch.StartNew();
    return [.. (await Task.WhenAll(Enumerable.Range(0, requests).Select(ServeAsync))).SelectMany(served => served)];

    async Task<List<(bool, double)>> ServeAsync(int seed)
    {
        var (random, served) = (new Random(seed), new List<(bool, double)>());
        while (running.Elapsed.TotalSeconds < seconds)
        {
            // Two of five requests list, two find, and one saves. Each goes through the pool's queue, as in a web server.
            var (kind, id, start) = (random.Next(5), random.Next(1, Shop.FirstOrders + 1), Stopwatch.GetTimestamp());
            await Task.Yield();
            await using var db = new Shop(options);
            await (kind < 2 ? db.ListAsync() : kind < 4 ? db.FindAsync(id) : db.SaveAsync());
            served.Add((kind == 4, Stopwatch.GetElapsedTime(start).TotalMilliseconds));
        }

        return served;
    }
}
