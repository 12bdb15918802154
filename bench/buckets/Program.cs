using System.Diagnostics;
using System.Security.Cryptography;
using Cluster.Bench.Buckets;
using Cluster.Buckets;
using Cluster.Platform.Files;
using MongoDB.Bson;

int count = 1_000_000;
if ((args.Length > 0 && !int.TryParse(args[0], out count)) || count < 1000 || !Console.IsInputRedirected
    || new DebianPackages(Console.In) is not { Count: > 0 } packages)
{
    Console.Error.WriteLine("usage: apt-cache dumpavail | dotnet run -c Release --project bench/buckets -- [DOCUMENTS, at least 1000]");
    return 2;
}

string folder = Directory.CreateTempSubdirectory("bench-buckets-").FullName;
var random = new Random(1);
try
{
    using var sqlite = new SqlitePackages(Path.Combine(folder, "sqlite"));
    using Bucket bucket = Bucket.Open(Path.Combine(folder, "primary")), replica = Bucket.Open(Path.Combine(folder, "replica"));
    foreach (string field in new[] { "Package", "Section", "Size" }) bucket.EnsureIndex(field);
    Console.WriteLine($"{count} documents from {packages.Count} packages");
    Compare("insert, 1000 per commit", Enumerable.Range(0, count).Select(packages.At).Chunk(1000),
        round => bucket.InsertMany(round.Select(package => package.Bson)).Count, sqlite.Insert);
    Compare("find by index", Sample(count / 2).Chunk(1000),
        round => round.Sum(package => Bytes(new BsonDocument("Package", package.Name))), round => round.Sum(sqlite.Find));
    Compare("range of 1000", Sample(count / 1000).Chunk(5),
        round => round.Sum(first =>
            Bytes(new(new BsonDocument("Size", new BsonDocument("$gte", first.Size))) { Sort = "Size", Limit = 1000 })),
        round => round.Sum(sqlite.Range));
    Replicate(bucket, replica);
    return 0;

    long Bytes(BucketQuery query) => bucket.Find<byte[]>(query).Sum(document => (long)document.Length);
}
finally
{
    Directory.Delete(folder, recursive: true);
}

IEnumerable<Package> Sample(int size) => Enumerable.Range(0, size).Select(_ => packages.At(random.Next(count)));

// The two take turns, so that other load on the machine affects both alike.
static void Compare(string name, IEnumerable<Package[]> rounds, Func<Package[], long> bucket, Func<Package[], long> sqlite)
{
    (double Wall, double Cpu) ours = default, theirs = default;
    long operations = 0;
    foreach (var round in rounds)
    {
        operations += round.Length;
        if (Measure(() => bucket(round), ref ours) != Measure(() => sqlite(round), ref theirs))
            throw new InvalidDataException($"{name}: the results differ");
    }

    Console.WriteLine($"{name}: bucket {operations / ours.Wall:N0}/s, SQLite {operations / theirs.Wall:N0}/s, ratio "
        + $"{theirs.Wall / ours.Wall:F2}; processor {ours.Cpu:F1} s and {theirs.Cpu:F1} s, ratio {theirs.Cpu / ours.Cpu:F2}");
}

static T Measure<T>(Func<T> work, ref (double Wall, double Cpu) total)
{
    var (start, cpu) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
    var result = work();
    total.Wall += Stopwatch.GetElapsedTime(start).TotalSeconds;
    total.Cpu += (Environment.CpuUsage.TotalTime - cpu).TotalSeconds;
    return result;
}

static void Replicate(Bucket primary, Bucket replica)
{
    (double Wall, double Cpu) time = default;
    double megabytes = 0;
    long syncs = DiskCounters.Syncs;
    primary.SetReplicationCallback(batch =>
    {
        megabytes += batch.Data.Length / 1e6;
        replica.ApplyReplicationBatch(batch.Data);
        return ReplicationResult.Ok;
    });
    if (Measure(primary.Flush, ref time) != ReplicationResult.Ok) throw new IOException(primary.ReplicationStatus!.ToString());
    syncs = DiskCounters.Syncs - syncs;
    if (HashOfPages(primary) != HashOfPages(replica)) throw new InvalidDataException("the replica differs");
    Console.WriteLine($"replication by callback: {megabytes:N0} MB at {megabytes / time.Wall:N0} MB/s; "
        + $"processor {1000 * time.Cpu / megabytes:F2} ms/MB; {syncs} syncs; equal pages");
}

static string HashOfPages(Bucket bucket)
{
    bucket.Dispose();
    using var file = File.OpenRead(bucket.Path);
    file.Position = 64;
    return Convert.ToHexString(SHA256.HashData(file));
}
