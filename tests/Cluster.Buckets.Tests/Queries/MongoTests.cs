using Cluster.TestSupport;
using Xunit.Abstractions;

namespace Cluster.Buckets.Tests.Queries;

[Trait("Tier", "2"), Trait("Needs", "mongodb")]
public class MongoTests(ITestOutputHelper output) : BucketTest
{
    private const int CasesPerSeed = 40;

    private static readonly int Cases = Loops.Of(4000);
    private static readonly int FirstSeed = int.Parse(Environment.GetEnvironmentVariable("CLUSTER_MONGO_SEED") ?? "0");

    [Fact]
    public void Random_filters_and_updates_differ_from_MongoDB_only_as_documented_with_and_without_indexes()
    {
        using var mongo = new MongoServer(PathOf("mongo"));
        var lean = Manual with { ChangeBytes = 0 };
        Bucket[] buckets = [Open("plain", lean), Open("old", lean with { NewIndexes = () => KeyVersion.First }), Open("new", lean)];
        var outcomes = new List<string>();
        int indexed = 0;
        for (int seed = FirstSeed; outcomes.Count < Cases; seed++)
        {
            var next = new MongoInputs(new Random(seed), oddPercent: seed % 4 * 5);
            Load(mongo, buckets, next);
            var comparison = new MongoComparison(mongo, buckets, next, seed);
            for (int i = 0; i < CasesPerSeed; i++)
            {
                var filter = next.Filter();
                outcomes.Add(comparison.Run(new BsonDocument(filter.Elements)));
                if (IsSame(outcomes[^1]) && buckets[^1].Explain(filter).Indexes.Count > 0) indexed++;
            }
        }

        Array.ForEach(buckets, bucket => bucket.Verify());
        foreach (var (outcome, count) in outcomes.Order().CountBy(outcome => outcome)) output.WriteLine($"{count,8:N0}  {outcome}");
        output.WriteLine($"{indexed,8:N0}  of the same answers had a filter that an index served");
        Assert.DoesNotContain(outcomes, outcome => outcome.StartsWith(MongoComparison.Different, StringComparison.Ordinal));
        Assert.InRange(outcomes.Count(IsSame), Cases * 0.8, Cases);
        Assert.InRange(indexed, Cases * 0.15, Cases);
    }

    private static bool IsSame(string outcome) => outcome.StartsWith(MongoComparison.Same, StringComparison.Ordinal);

    private static void Load(MongoServer mongo, Bucket[] buckets, MongoInputs next)
    {
        BsonArray documents = [.. Enumerable.Range(0, 12).Select(next.Document)];
        var indexes = Enumerable.Range(0, 10).Select(_ => string.Join(',', next.Fields()) + next.Pick("", ",_id")).Distinct().ToList();
        mongo.Load(documents);
        foreach (var bucket in buckets)
        {
            using var transaction = bucket.BeginTransaction();
            foreach (var index in bucket.Status.Indexes.Skip(1)) transaction.DropIndex(index.Fields);
            transaction.Delete("{}");
            transaction.InsertMany(documents);
            if (bucket != buckets[0]) indexes.ForEach(fields => transaction.EnsureIndex(fields, sparse: next.Pick(true, false, false)));
            transaction.Commit();
        }
    }
}
