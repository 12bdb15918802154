using Cluster.Buckets.Pages;

namespace Cluster.Buckets.Tests.Queries;

/// <summary>Counts the bytes that a bucket with a small cache reads and writes.</summary>
public class CostTests : BucketTest
{
    private const int Documents = 3000, DocumentBytes = 1000;

    private readonly CountingFiles _files = new();

    [Fact]
    public async Task Counts_offsets_distinct_values_and_sorts_by_id_read_almost_no_documents()
    {
        var orders = DocumentStore.For(OpenCounted(1 << 20)).Collection<Order>();
        await orders.EnsureIndexAsync(o => o.User);
        await orders.EnsureIndexAsync(o => new { o.Paid, o.Created });
        await orders.InsertManyAsync(Enumerable.Range(0, Documents).Select(i => new Order(
            0, i * 7919 % 10, i % 2 == 0, DateTime.UnixEpoch.AddDays(i), new string('x', DocumentBytes))));
        Func<Task<long>>[] queries =
        [
            async () => 1500 - await orders.Where(o => o.User < 5).CountAsync(),
            async () => 1000 - await orders.Where(o => !o.Paid && o.Created >= DateTime.UnixEpoch.AddDays(1000)).CountAsync(),
            async () => 9 - (await orders.OrderBy(o => o.User).Skip(2900).FirstOrDefaultAsync())!.User,
            async () => 2901 - (await orders.Skip(2900).FirstOrDefaultAsync())!.Id,
            async () => 2991 - (await orders.OrderByDescending(o => o.Id).Take(10).ToListAsync())[^1].Id,
            async () => 10 - (await orders.DistinctAsync(o => o.User)).Count,
        ];
        foreach (var (position, query) in queries.Index())
        {
            long before = _files.Read;
            Assert.Equal(0, await query());
            Assert.True(_files.Read - before < Documents * DocumentBytes / 10, $"query {position} has read {_files.Read - before} bytes");
        }
    }

    [Fact]
    public async Task Distinct_dates_read_one_document_for_each_date_and_keep_their_kind()
    {
        var orders = DocumentStore.For(OpenCounted(64 << 10)).Collection<Order>();
        await orders.EnsureIndexAsync(o => o.Created);
        await orders.InsertManyAsync(Enumerable.Range(0, Documents).Select(
            i => new Order(0, 0, false, DateTime.UnixEpoch.AddDays(i % 10), new string('x', DocumentBytes))));
        long before = _files.Read;
        var days = await orders.DistinctAsync(o => o.Created);
        Assert.InRange(_files.Read - before, 1, Documents * DocumentBytes / 10);
        Assert.Equal(Enumerable.Range(0, 10).Select(day => $"{DateTime.UnixEpoch.AddDays(day):O}"), days.Order().Select(day => $"{day:O}"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(7)]
    public void An_offset_without_a_sort_keeps_the_natural_order_and_reads_almost_no_documents(int deletedShare)
    {
        var bucket = OpenCounted(64 << 10);
        bucket.InsertMany(Enumerable.Range(0, Documents).Select(i => Doc(i * 7919 % Documents, DocumentBytes).Add("share", 1 + i % 9)));
        bucket.Delete(new BsonDocument("share", deletedShare));
        var all = bucket.Find().ToList();
        foreach (int offset in new[] { 1, 1000, all.Count - 1, all.Count, all.Count + 1 })
        {
            long before = _files.Read;
            Assert.Equal(all.Skip(offset).Take(3), bucket.Find(new() { Offset = offset, Limit = 3 }));
            Assert.InRange(_files.Read - before, 0, Documents * DocumentBytes / 10);
        }
    }

    [Fact]
    public void A_large_delete_or_update_writes_each_page_of_an_index_about_once()
    {
        var bucket = OpenCounted(64 << 10);
        bucket.EnsureIndex("user");
        var random = new Random(1);
        bucket.InsertMany(
            Enumerable.Range(0, Documents).Select(id => new BsonDocument { ["_id"] = id, ["user"] = random.GetHexString(80) }));
        long size = (long)bucket.Status.Pages * Page.Size;
        Action[] writes = [() => bucket.Update("{}", """{"user": {"$concat": ["a", "$.user"]}}"""), () => bucket.Delete("{}")];
        foreach (var write in writes)
        {
            bucket.Checkpoint();
            long before = _files.Written;
            write();
            Assert.InRange(_files.Written - before, 1, 6 * size);
        }

        bucket.Verify();
    }

    [Fact]
    public void Buckets_that_share_a_cache_see_only_their_own_pages()
    {
        var options = Manual with { SharedCache = new PageCache(16 * Page.Size) };
        Bucket[] buckets = [Open("a", options), Open("b", options)];
        for (int id = 0; id < 100; id++)
            foreach (var (number, bucket) in buckets.Index()) bucket.Insert(Doc(id, 1000 + number));
        buckets[0].Dispose();
        Assert.Equal(Docs(0, 100, 1001), buckets[1].Find());
        Assert.Equal(Docs(0, 100, 1000), Open("a", options).Find());
    }

    private Bucket OpenCounted(int cacheBytes) => Open(options: Manual with { Files = _files, CacheBytes = cacheBytes, ChangeBytes = 0 });

    private sealed record Order(int Id, int User, bool Paid, DateTime Created, string Note);
}
