using Cluster.Buckets;
using MongoDB.Bson;

namespace Cluster.Twins.Documents;

/// <summary>JSON documents with an expiry, a unique field and text from users, beside a dictionary of those that are alive.</summary>
internal static class JsonProgram
{
    private const int Steps = 80, Ids = 6;

    private static readonly string[] Texts = ["ada", "bo", "$.secret", "$$now", "$.", "$5", "cy"];
    private static readonly DateTime Past = DateTime.UnixEpoch, Future = new(3000, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        await using var bucket = Open(run);
        await bucket.EnsureIndexAsync("name", unique: true);
        await bucket.SetExpiryAsync("ends", TimeSpan.FromHours(1));
        SortedDictionary<int, string> alive = [];
        for (int step = 1; step <= Steps; step++)
        {
            var (id, name, ends) = (random.Next(Ids), random.Pick(Texts), random.OneIn(3) ? Past : Future);
            var (call, expected, write) = random.Next(4) switch
            {
                0 => Delete(bucket, alive, id),
                1 => Update(bucket, alive, id, name, ends),
                _ => Insert(bucket, alive, id, name, ends),
            };
            string text = $"step {step}: {call} {id} {name} {ends.Year}";
            if (!run.Compare(text, expected, (await Outcome.OfAsync(write)).Result)) return;

            List<BsonDocument> found = [];
            await foreach (var document in bucket.FindAsync<BsonDocument>(new BucketQuery { Sort = "_id" })) found.Add(document);
            string stored = $"{await bucket.CountAsync()}: {string.Join(' ', found.Select(own => $"{own["_id"]}={own["name"]}"))}";
            if (!run.Compare($"after {text}", $"{alive.Count}: {string.Join(' ', alive.Select(own => $"{own.Key}={own.Value}"))}", stored))
                return;
        }
    }

    private static IBucket Open(Run run) => Stores.IsFile(run)
        ? BucketClient.Open(run.PathOf("documents"))
        : BucketClient.Connect(
            run.Servers.HttpFrom(run.Seed), run.Name,
            new() { User = Servers.User, Password = Servers.Password, Handler = run.Servers.Http() });

    private static Call Insert(IBucket bucket, SortedDictionary<int, string> alive, int id, string name, DateTime ends)
    {
        bool isTaken = alive.ContainsKey(id) || alive.ContainsValue(name);
        if (!isTaken && ends == Future) alive[id] = name;
        var document = new BsonDocument { ["_id"] = id, ["name"] = name, ["ends"] = ends, ["secret"] = $"secret {id}" };
        return new("insert", isTaken ? Outcome.Duplicate : $"{id}", async () => $"{await bucket.InsertAsync(document)}");
    }

    private static Call Update(IBucket bucket, SortedDictionary<int, string> alive, int id, string name, DateTime ends)
    {
        string expected = !alive.ContainsKey(id) ? "0" : alive.Any(own => own.Key != id && own.Value == name) ? Outcome.Duplicate : "1";
        if (expected == "1") alive[id] = name;
        if (expected == "1" && ends == Past) alive.Remove(id);
        var update = new BsonDocument("$set", new BsonDocument { ["name"] = name, ["ends"] = ends });
        return new("update", expected, async () => $"{await bucket.UpdateAsync(BucketQuery.ById(id), update)}");
    }

    private static Call Delete(IBucket bucket, SortedDictionary<int, string> alive, int id) =>
        new("delete", alive.Remove(id) ? "1" : "0", async () => $"{await bucket.DeleteAsync(BucketQuery.ById(id))}");

    private sealed record Call(string Name, string Expected, Func<Task<string>> RunAsync);
}
