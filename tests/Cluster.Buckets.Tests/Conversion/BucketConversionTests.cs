using Cluster.Buckets.Tests.Collections;

namespace Cluster.Buckets.Tests.Conversion;

public sealed class BucketConversionTests : StoreTest
{
    private static readonly DateTime Noon = new(2026, 1, 31, 12, 0, 0, DateTimeKind.Utc);

    [Fact]
    public async Task Each_document_goes_to_the_collection_of_its_type_with_its_id_indexes_and_other_fields()
    {
        File.EnsureIndex("mail", unique: true, sparse: true);
        File.EnsureIndex("created");
        var session = new BsonDocument { ["id"] = $"{Guid.Empty}", ["created"] = Noon };
        File.InsertMany<object>([Stored(0, "no id"), Stored(1, "a"), session, """{"_id": 5, "mail": "b", "id": 5, "fax": 7}"""]);
        await Store.ConvertBucketAsync(TypeOf);
        await Store.ConvertBucketAsync(_ => throw new InvalidOperationException("it is converted already"));

        var customers = Store.Collection<Customer>();
        Assert.Equal([new(1, "a", Noon), new(5, "b", default), new(6, "no id", Noon)], await customers.OrderBy(c => c.Id).ToListAsync());
        Assert.Equal(7, (await Store.Collection<WithFax>("Customer").GetAsync(5))!.Fax);
        await FailsAsync(BucketError.DuplicateKey, () => customers.InsertAsync(new(0, "a", Noon)));
        var recent = Store.Collection<Session>().Where(s => s.Created == Noon);
        Assert.NotEqual(Guid.Empty, Assert.Single(await recent.ToListAsync()).Id);
        Assert.Equal("created.time", (await recent.ExplainAsync()).Indexes[0]);
        File.Verify();
    }

    [Theory]
    [InlineData("zoo-0.2.0")]
    [InlineData("zoo-0.3.0")]
    public async Task A_file_of_an_earlier_release_keeps_every_document(string name)
    {
        File.Dispose();
        var old = OpenGolden(name);
        long count = old.Count();
        var store = DocumentStore.For(old);
        await store.ConvertBucketAsync(_ => typeof(Anything));
        Assert.Equal(count, await store.Collection<Anything>().CountAsync());
        old.Verify();
    }

    [Fact]
    public async Task A_conversion_that_fails_late_leaves_the_bucket_as_it_was()
    {
        string large = new('x', 1 << 20);
        File.InsertMany([Stored(1, large), Stored(2, large), Stored(3, large), Stored(1, "the same id")]);
        var before = File.Find().ToList();
        await FailsAsync(BucketError.DuplicateKey, () => Store.ConvertBucketAsync(TypeOf));
        Assert.Equal(before, File.Find());
        Assert.Equal(0, File.ReadCatalog().Collections.Root);
        File.Verify();
    }

    [Fact]
    public async Task A_write_during_the_conversion_fails_it_and_is_kept()
    {
        File.Insert(Stored(1, "a"));
        await FailsAsync(BucketError.Conflict, () => Store.ConvertBucketAsync(document =>
        {
            File.Update("{}", """{"mail": "changed"}""");
            return TypeOf(document);
        }));
        await Store.ConvertBucketAsync(TypeOf);
        Assert.Equal("changed", (await Store.Collection<Customer>().GetAsync(1))!.Mail);
    }

    [Fact]
    public async Task What_a_crashed_conversion_has_staged_is_unseen_and_is_removed_by_the_next()
    {
        File.Insert(Stored(1, "a"));
        File.Write(open => open.In("~crashedCustomer", staged => staged.Insert("{}")));
        Assert.Equal((1, 0), (File.Count(), (await Store.ListCollectionsAsync()).Count));
        await Store.ConvertBucketAsync(TypeOf);
        Assert.Equal((1, 0), (await Store.Collection<Customer>().CountAsync(), File.StatusOf("~crashedCustomer").Documents));
        File.Verify();
    }

    [Fact]
    public async Task An_empty_bucket_hands_its_indexes_on_and_loses_no_unique_one()
    {
        File.EnsureIndex("mail", unique: true);
        var customers = Store.Collection<Customer>();
        await FailsAsync(BucketError.InvalidInput, () => customers.InsertAsync(new(0, "a", Noon)));
        var refusal = await FailsAsync(BucketError.InvalidInput, () => Store.ConvertBucketAsync(_ => typeof(Session)));
        Assert.Contains("unique index mail", refusal.Message);
        await Store.ConvertBucketAsync(_ => typeof(Customer));
        await FailsAsync(BucketError.DuplicateKey, () => customers.InsertManyAsync([new(0, "a", Noon), new(0, "a", Noon)]));
        File.Verify();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task No_collection_generates_an_id_that_the_bucket_has_deleted(int left)
    {
        File.InsertMany(Enumerable.Range(1, 5).Select(id => new BsonDocument { ["_id"] = id, ["mail"] = "a" }));
        File.Delete(new BsonDocument("_id", new BsonDocument("$gt", left)));
        await Store.ConvertBucketAsync(TypeOf);
        Assert.True(await Store.Collection<Customer>().NextIdAsync() > 5);
        Assert.True(await Store.Collection<WithFax>().NextIdAsync() > 5);
        File.Verify();
    }

    /// <summary>A customer with its id beside a generated _id.</summary>
    private static BsonDocument Stored(int id, string mail) => new() { ["id"] = id, ["mail"] = mail, ["created"] = Noon };

    private static Type TypeOf(BsonDocument document) => document.Contains("mail") ? typeof(Customer) : typeof(Session);

    private sealed record Customer(int Id, string Mail, DateTime Created);

    private sealed record WithFax(int Id, int Fax);

    private sealed record Session(Guid Id, DateTime Created);

    private sealed record Anything(string? Remark);
}
