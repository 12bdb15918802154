using Cluster.Buckets.Documents;
using Cluster.Buckets.Pages;
using MongoDB.Bson;

namespace Cluster.Buckets.Tests.Documents;

public class RewriteMarksTests
{
    [Fact]
    public void A_write_without_a_change_is_marked_in_its_own_commit_only()
    {
        using var bucket = Bucket.Open(Bucket.InMemory, new() { MarksRewrites = true });
        bucket.InsertMany(Enumerable.Range(1, 5).Select(id => new BsonDocument { ["_id"] = id, ["v"] = id == 3 ? 0 : 1 }));
        bucket.Update("{}", """{"$set": {"v": 1}}""");
        using (var state = bucket.OpenState()) Assert.Equal([(1L, 2L), (4L, 5L)], state.Rewritten(collection: null));
        Assert.Equal(6, bucket.Status.LastChange);

        bucket.Insert(new BsonDocument());
        using (var state = bucket.OpenState()) Assert.Empty(state.Rewritten(collection: null));
        bucket.Verify();
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 30)]
    [InlineData(3, 200)]
    public void No_mark_is_lost_when_the_ranges_run_out(int seed, int collections)
    {
        var page = new Page(new byte[Page.Size]) { Sequence = 7 };
        var (random, marks) = (new Random(seed), new RewriteMarks(new MetaPage(page)));
        var written = Enumerable.Range(0, 500).Select(_ => (Name: $"c{random.Next(collections)}", Record: random.Next(1, 9999))).ToList();
        foreach (var (name, record) in written) marks.Add(7, name, record);
        Assert.All(written, one => Assert.Contains(marks.Of(one.Name), range => range.First <= one.Record && one.Record <= range.Last));
    }
}
