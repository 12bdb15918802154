using Cluster.Buckets.Pages;
using Cluster.Buckets.Tests.Support;
using Cluster.Buckets.Trees;
using Cluster.Platform;
using Cluster.TestSupport;

namespace Cluster.Buckets.Tests;

public class ModelTests : BucketTest
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, Loops.Of(4))];

    [Theory, Trait("Tier", "2")]
    [MemberData(nameof(Seeds))]
    public void Queries_and_updates_agree_with_a_naive_model_with_and_without_indexes(int seed)
    {
        var random = new Random(seed);
        var next = new RandomQueries(random, plain: seed % 2 == 0);
        var (small, version) = (Tiny with { CheckpointPages = 1000 }, KeyVersion.First);
        List<Bucket> indexed = [Open("indexed", small), Open("old", small with { NewIndexes = () => version })];
        List<Bucket> buckets = [.. indexed, Open("plain")];
        indexed.ForEach(bucket => bucket.EnsureIndex("c.x,-c.y,c.x.y", sparse: seed % 4 == 1));
        var model = new List<BsonDocument>();
        var plans = new HashSet<string>();
        for (int step = 0; step < 30; step++)
        {
            var added = Enumerable.Range(step * 10, 10).Select(next.Document).ToList();
            buckets.ForEach(bucket => bucket.InsertMany(added));
            model.AddRange(added);
            var (fields, sparse) = (next.Fields(), random.Next(3) == 0);
            foreach (var bucket in indexed)
                if (fields != "_id" && !bucket.DropIndex(fields)) bucket.EnsureIndex(fields, sparse: sparse);
            if (step == 24) version = KeyVersion.Second;
            if (step is 20 or 26) indexed.ForEach(bucket => bucket.Vacuum());
            Change(buckets, model, next, delete: step % 8 == 7);
            for (int i = 0; i < 25; i++)
            {
                var query = new BucketQuery(next.Filter()) { Sort = i % 2 == 0 ? next.Fields() : null };
                if (i % 4 == 0) query = query with { Offset = random.Next(3), Limit = random.Next(20) };
                buckets.ForEach(bucket => Compare(bucket, model, query));
                plans.Add(buckets[0].Explain(query).Kind);
            }
        }

        buckets.ForEach(bucket => bucket.Verify());
        Assert.Equal(["points", "range", "scan", "union"], plans.Order());
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void A_deep_tree_agrees_with_a_sorted_dictionary_and_frees_all_its_pages(int seed)
    {
        var random = new Random(seed);
        var model = new SortedDictionary<byte[], byte[]>(KeyOrder.Ascending);
        using var pager = new Pager(PathOf("tree"), new PagerOptions(CurrentPlatform.Files, false, 128, 4096));
        byte[][] keys = [.. Enumerable.Range(0, 1200).Select(_ => Bytes(random.Next(8, 900)))];
        const int Root = 1;
        foreach (int putPercent in new[] { 100, 50, 5, 80, 0 })
        {
            using var pages = pager.Begin();
            var trees = new TreeWriter(pages);
            if (pages.PageCount == 0) trees.Create(PageType.Data);
            random.Shuffle(keys);
            foreach (byte[] key in keys)
            {
                if (random.Next(100) < putPercent)
                    trees.Put(Root, key, model[key] = Bytes(random.Next(1 << random.Next(15))), replace: true);
                else Assert.Equal(model.Remove(key, out byte[]? old) ? old.Length : -1, trees.Remove(Root, key));
            }

            pages.Prepare();
            pages.Commit(sync: false);
            using var snapshot = pager.OpenSnapshot();
            var verifier = new TreeVerifier(snapshot);
            Assert.Equal(model.Count, verifier.CheckTree(Root));
            verifier.CheckRemainingPages();
            using var cursor = new TreeCursor(snapshot, Root);
            foreach (var (i, (key, value)) in model.Index())
                Assert.True((i == 0 ? cursor.Seek([]) : cursor.Move(1))
                    && cursor.Key.SequenceEqual(key) && cursor.Value.SequenceEqual(value));
            foreach (byte[] key in model.Keys.Reverse().Skip(1)) Assert.True(cursor.Move(-1) && cursor.Key.SequenceEqual(key));
            if (model.Count == 0) Assert.Equal(snapshot.PageCount - 2, new MetaPage(snapshot.Read(0)).FreeCount);
        }

        byte[] Bytes(int length) => random.GetItems<byte>([0, 1, 7, 255], length);
    }

    private static void Change(List<Bucket> buckets, List<BsonDocument> model, RandomQueries next, bool delete)
    {
        var (filter, value) = (next.Filter(), next.Value());
        var matches = model.FindAll(document => NaiveQueries.Matches(document, filter));
        var update = BsonDocument.Parse("{$set: {b: {$expr: '$.a'}, count: {$plus: ['$.count', 1]}}, $unset: 'c'}").Add("a", value);
        buckets.ForEach(bucket => Assert.Equal(matches.Count, delete ? bucket.Delete(filter) : bucket.Update(filter, update)));
        foreach (var document in matches)
        {
            if (delete) model.Remove(document);
            document.Set("b", document.GetValue("a", BsonNull.Value)).Set("count", document["count"].AsInt32 + 1)
                .Set("a", value).Remove("c");
        }
    }

    private static void Compare(Bucket bucket, List<BsonDocument> model, BucketQuery query)
    {
        var order = Comparer<BsonDocument>.Create((a, b) => query.Sort is null ? 0 : NaiveQueries.Compare(a, b, query.Sort));
        var matches = model.Where(document => NaiveQueries.Matches(document, query.Filter)).ToDictionary(document => document["_id"]);
        var expected = matches.Values.Order(order).Skip((int)query.Offset).Take((int)(query.Limit ?? int.MaxValue)).ToList();
        var found = bucket.Find(query).ToList();
        bool agrees = expected.Count == found.Count && expected.Zip(found, order.Compare).All(difference => difference == 0)
            && found.All(document => matches.Remove(document["_id"], out var match) && match == document);
        if (!agrees) Assert.Fail($"{query}: expected {expected.Count} documents; {bucket.Explain(query)}");
    }
}
