using System.Diagnostics;
using System.Globalization;
using Cluster.Buckets;
using MongoDB.Bson;
using MongoDB.Driver;

if (args is not [var store and ("cluster" or "mongodb"), var nodes, var seconds, .. var processIds])
{
    Console.Error.WriteLine("use bench/documents/run");
    return 2;
}

var duration = TimeSpan.FromSeconds(double.Parse(seconds, CultureInfo.InvariantCulture));
var servers = Array.ConvertAll(processIds, id => Process.GetProcessById(int.Parse(id, CultureInfo.InvariantCulture)));
var (insert, get, count, fillSales) = store == "cluster" ? ConnectToCluster() : await FormReplicaSetAsync();
long lastId = 0;
await RepeatAsync(32, InsertAsync, 3 * duration); // The runtime compiles its hot code twice.
await MeasureAsync("insert, 32 clients", 32, InsertAsync);
await MeasureAsync("insert, 1 client", 1, InsertAsync);
long stored = lastId;
await Task.WhenAll(MeasureAsync("get, 1 client beside 32 writers", 1, GetAsync, isAlone: false), RepeatAsync(32, InsertAsync, duration));
await MeasureAsync("get, 32 clients", 32, GetAsync);
if (await count() != lastId) throw new InvalidOperationException("the number of documents is wrong");

var sales = await fillSales();
decimal total = Sale.Batches().Sum(batch => batch.Sum(sale => sale.Price));
await RepeatAsync(1, SumAsync, duration);
await MeasureAsync("the sum of each region in 100,000 sales, 1 client", 1, SumAsync);
await RepeatAsync(32, FindAsync, 2 * duration);
await MeasureAsync("the ten sales of one user, 1 client", 1, FindAsync);
await MeasureAsync("the ten sales of one user, 32 clients", 32, FindAsync);
await Sale.PrintAllocationAsync(sales.All);
return 0;

async Task SumAsync()
{
    if ((await sales.SumRegions()).Sum() != total) throw new InvalidOperationException("a sum is wrong");
}

async Task FindAsync()
{
    var found = await sales.OfUser(Random.Shared.Next(Sale.Users));
    if (found.Count != Sale.Count / Sale.Users) throw new InvalidOperationException("a sale is missing");
}

Task InsertAsync() =>
    insert(new BsonDocument { ["_id"] = Interlocked.Increment(ref lastId), ["value"] = Random.Shared.GetHexString(100) });

async Task GetAsync() => _ = await get(1 + Random.Shared.NextInt64(stored)) ?? throw new InvalidOperationException("a document is missing");

async Task MeasureAsync(string row, int clients, Func<Task> operation, bool isAlone = true)
{
    var (start, own, theirs) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime, ServerMicros());
    int done = await RepeatAsync(clients, operation, duration);
    string costs = $"{(Environment.CpuUsage.TotalTime - own).TotalMicroseconds / done:F0} µs | {(ServerMicros() - theirs) / done:F0} µs";
    Console.WriteLine($"| {store} | {row} | {done / Stopwatch.GetElapsedTime(start).TotalSeconds:N0} | {(isAlone ? costs : "|")} |");
}

double ServerMicros() => servers.Sum(server => server.TotalProcessorTime.TotalMicroseconds);

static async Task<int> RepeatAsync(int clients, Func<Task> operation, TimeSpan time)
{
    var (start, done) = (Stopwatch.GetTimestamp(), 0);
    await Task.WhenAll(Enumerable.Range(0, clients).Select(async _ =>
    {
        for (; Stopwatch.GetElapsedTime(start) < time; Interlocked.Increment(ref done)) await operation();
    }));
    return done;
}

Operations ConnectToCluster()
{
    var bucket = BucketClient.Connect(nodes, "bench");
    return new(
        document => bucket.InsertAsync(document), id => bucket.GetAsync<BsonDocument>(id), () => bucket.CountAsync(),
        () => SaleQueries.FillAsync(DocumentStore.Connect(nodes, "sales").Collection<Sale>()));
}

async Task<Operations> FormReplicaSetAsync()
{
    string[] hosts = nodes.Split(',');
    string tls = Environment.GetEnvironmentVariable("TLS") == "on" ? "tls=true" : "tls=false";
    using var first = new MongoClient($"mongodb://{hosts[0]}/?{tls}&directConnection=true");
    var members = new BsonArray(hosts.Select((host, id) => new BsonDocument { ["_id"] = id, ["host"] = host }));
    await first.GetDatabase("admin").RunCommandAsync<BsonDocument>(
        new BsonDocument("replSetInitiate", new BsonDocument { ["_id"] = "bench", ["members"] = members }));
    var database = new MongoClient($"mongodb://{nodes}/?{tls}&replicaSet=bench&w=majority&journal=true&readConcernLevel=majority")
        .GetDatabase("bench");
    await database.CreateCollectionAsync("bench");
    var documents = database.GetCollection<BsonDocument>("bench");
    return new(
        document => documents.InsertOneAsync(document), async id => await documents.Find(new BsonDocument("_id", id)).FirstOrDefaultAsync(),
        () => documents.CountDocumentsAsync(new BsonDocument()), () => SaleQueries.FillAsync(database.GetCollection<Sale>("sales")));
}

internal sealed record Operations(
    Func<BsonDocument, Task> Insert, Func<long, Task<BsonDocument?>> Get, Func<Task<long>> Count, Func<Task<SaleQueries>> FillSales);
