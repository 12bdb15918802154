using Cluster.Buckets.Tests.Zoo;

namespace Cluster.Buckets.Tests.Typed;

public class EarlierMappingTests : BucketTest
{
    [Theory]
    [InlineData(BucketMapping.Version1)]
    [InlineData(BucketMapping.Version2)]
    public async Task A_write_by_an_id_that_all_objects_share_is_refused(BucketMapping mapping)
    {
        var bucket = Open(options: Manual with { Mapping = mapping });
        bucket.InsertMany([new Pet(), new(), new()]);
        var query = bucket.Where<Pet>(pet => pet.Id == 0);
        Assert.Contains("Version3", Fails(BucketError.InvalidInput, () => bucket.Delete(query)).Message);
        await Assert.ThrowsAsync<BucketException>(() => BucketClient.For(bucket).DeleteAsync(query));
        Fails(BucketError.InvalidInput, () => bucket.Delete(JsonText.Of(query.Filter, JsonForm.Exact)));
        Fails(BucketError.InvalidInput, () => bucket.Delete(new BsonDocument("$and", new BsonArray { query.Filter, new BsonDocument() })));
        Assert.Equal(3, bucket.Count(query));
    }

    [Fact]
    public void By_default_a_key_is_a_key_and_no_number_is_generated()
    {
        var bucket = Open();
        foreach (string name in new[] { "a", "b" }) bucket.Replace(0, new Slot(0, name), upsert: true);
        Assert.Equal("b", bucket.FindAndDelete<Pet>(bucket.Where<Pet>(pet => pet.Id == 0))!.Name);
        foreach (int id in new[] { 0, 1, 0 }) bucket.Insert(new Pet { Id = id });
        Assert.False(bucket.Replace(2, new Order { Id = 2 }, upsert: true));
        Assert.Equal(4, bucket.Count());
    }

    [Fact]
    public void By_default_a_missing_member_makes_no_match_and_a_filter_checks_only_its_matches()
    {
        var bucket = Open();
        bucket.InsertMany<object>([new Pet(), new Order(), new { count = "many" }]);
        bucket.EnsureIndex("count", sparse: true);
        Assert.Equal(1, bucket.Count(bucket.Where<Order>(o => o.Count < 1) with { Hint = "count" }));
        Assert.Equal(1, bucket.Delete(bucket.Where<Order>(o => o.Count == 0) with { Hint = "$natural" }));
    }

    [Fact]
    public void By_default_a_subclass_needs_no_marker_but_keeps_the_one_that_it_was_loaded_with()
    {
        var bucket = Open();
        bucket.Insert("""{"_id": 1, "x": 1}""");
        bucket.Update(BucketQuery.ById(1), new Cat { Id = 1, Name = "a" });
        bucket.Replace(1, bucket.Get<Cat>(1));
        Assert.Equal(["_id", "id", "name", "age"], bucket.Get(1)!.Names);
        Assert.Single(bucket.Find<Dog>(dog => dog.Name == "a"));
        bucket.Replace(2, (Dog)bucket.Get<Pet>(bucket.Insert<Pet>(new Dog { Id = 2 }))!);
        Assert.IsType<Dog>(bucket.Get<Pet>(2));
    }

    [Fact]
    public void An_id_beside_a_generated_one_is_no_key()
    {
        var bucket = Open(options: Manual with { Mapping = BucketMapping.Version1 });
        bucket.Insert(new { id = 5, name = "of another type" });
        Assert.Null(bucket.Get<Pet>(5));
        Assert.False(bucket.Replace(5, new Pet { Id = 5 }, upsert: true));
    }

    [Fact]
    public void Filters_run_a_constructor_once_under_the_newest_mapping_and_never_by_default()
    {
        foreach (var bucket in new[] { Open(), Open("newest", Newest) })
            for (int i = 0; i < 3; i++) bucket.Where<Counted>(own => own.Number == i);
        Assert.Equal(2, new Counted().Number);
    }

    [Fact]
    public void A_stored_public_field_in_a_file_of_0_2_0_needs_a_chosen_mapping()
    {
        using (var old = OpenGolden("zoo-0.2.0")) old.Insert("""{"_id": 1, "balance": 7}""");
        using (var unchosen = Open())
        {
            Assert.Contains("public field balance", Assert.Throws<BucketException>(() => unchosen.Get<Purse>(1)).Message);
            Fails(BucketError.InvalidInput, () => unchosen.Insert(new Purse()));
        }

        Assert.Equal(7, Open(options: Manual with { Mapping = BucketMapping.Version2 }).Get<Purse>(1)!.Balance);
    }

    [Fact]
    public void A_file_of_0_2_0_leaves_out_a_public_field_only_if_its_documents_or_an_option_say_so()
    {
        using (var old = OpenGolden("zoo-0.2.0"))
        {
            old.Delete("{}");
            Assert.False(old.Get(old.Insert(new Login { Typed = "secret" }))!.Contains("typed"));
            Assert.Contains("Set BucketOptions.Mapping", Fails(BucketError.InvalidInput, () => old.Insert(new Purse())).Message);
        }

        using (var chosen = Open(options: Manual with { Mapping = BucketMapping.Version1 })) chosen.Delete("{}");
        var recorded = Open();
        Assert.Equal(["_id"], recorded.Get(recorded.Insert(new Purse()))!.Names);
    }

    [Theory]
    [InlineData(BucketMapping.Version1)]
    [InlineData(BucketMapping.Version2)]
    public async Task An_upsert_of_a_new_object_without_an_id_overwrites_no_other(BucketMapping mapping)
    {
        var (bucket, first, second) = (Open(options: Manual with { Mapping = mapping }), new Pet(), new Pet { Name = "second" });
        for (; first.Age < 2; first.Age++) await BucketClient.For(bucket).ReplaceAsync(first.Id, first, upsert: true);
        await Assert.ThrowsAsync<BucketException>(() => BucketClient.For(bucket).ReplaceAsync(second.Id, second, upsert: true));
        Fails(BucketError.InvalidInput, () => bucket.Replace(second.Id, second, upsert: true));
        Fails(BucketError.InvalidInput, () => bucket.Upsert(bucket.Where<Pet>(pet => pet.Id == second.Id), second));
        var loaded = bucket.Get<Pet>(0)!;
        loaded.Age++;
        Assert.True(bucket.Replace(0, loaded, upsert: true));
        Assert.Equal([first], bucket.Find<Pet>());
        foreach (int key in new[] { 1, 0 }) bucket.Replace(key, new Pet { Id = key, Name = "numbered" }, upsert: true);
        Assert.Equal(1, bucket.Upsert(BucketQuery.ById(0), second).Matched);
    }

    [Fact]
    public void By_default_a_new_subclass_gets_its_marker_and_a_filter_spares_the_others()
    {
        var bucket = Open();
        bucket.Insert(new Dog { Id = 1 });
        bucket.Replace(2, new Cat { Id = 2 }, upsert: true);
        bucket.Upsert<object>(BucketQuery.ById(3), new Puppy { Id = 3 });
        bucket.Replace(3, bucket.Get<Dog>(3));
        Assert.Equal([new Dog { Id = 1 }, new Cat { Id = 2 }, new Puppy { Id = 3 }], bucket.Find<Pet>());
        Assert.Equal(2, bucket.Delete(bucket.Where<Dog>(dog => dog.Age == 0)));
    }

    [Fact]
    public void By_default_a_filter_spares_an_older_object_for_which_it_is_false()
    {
        var bucket = Open();
        bucket.Insert("""{"n": "other name", "lines": [{"sku": "a"}]}""");
        System.Linq.Expressions.Expression<Func<Order, bool>>[] tests =
        [
            o => o.Count != 0, o => !o.IsPaid, o => !(o.Limit > 1), o => o.Note != "other name", o => o.Tags.Count < 1, o => !o.Tags.Any(),
            o => o.Home.City != "Oslo", o => !o.Lines.All(line => line.Amount == 1), o => o.Tags.All(tag => tag == "x"),
        ];
        Assert.All(tests, test => Assert.Equal(0, bucket.Delete(bucket.Where(test))));
        Assert.Single(bucket.Find<Order>(o => o.Note == "other name" && o.Count != 1 && o.Tags == null));
    }

    [Fact]
    public void An_untyped_update_adds_no_second_field_for_a_member()
    {
        var bucket = Open();
        var one = BucketQuery.ById($"{bucket.Insert(new Order { Stock = { ["a"] = 1 } })}");
        Assert.Contains("with name", Fails(BucketError.InvalidInput, () => bucket.Update(one, """{"Name": "n"}""")).Message);
        Fails(BucketError.InvalidInput, () => bucket.Update(one, new { Mail = "m" }));
        bucket.Update(bucket.Where<Order>(_ => true), """{"Name": "n", "$unset": "rank"}""");
        bucket.Update(one, """{"stock.A": 2, "Count": "$.count", "$unset": "count"}""");
        bucket.Update(one, """{"$inc": {"Count": 1}}""");
        Assert.Equal(1, bucket.Count("""{"name": "n", "stock.A": 2, "Count": 1, "Name": null}"""));
    }

    [Theory]
    [InlineData("""{"a.x": null}""", 1, 2)]
    [InlineData("""{"a.x": {"$ne": null}}""", 1, 0)]
    [InlineData("""{"d": 0.3333333333333333}""", 1, 0)]
    [InlineData("""{"d": {"$in": [0.3333333333333333, 1]}}""", 2, 1)]
    [InlineData("""{"d": {"$gt": 0.3333333333333333}}""", 1, 2)]
    public void A_filter_has_the_answer_of_the_release_of_its_mapping(string filter, int first, int second)
    {
        foreach (var (bucket, count) in new[] { (OpenGolden("zoo-0.2.0"), first), (Open("new"), second) })
        {
            bucket.Delete("{}");
            bucket.InsertMany<object>([new { a = new object[] { new { x = 1 }, new { } }, d = 1m / 3 }, new { d = 1 }]);
            Assert.Equal(count, bucket.Count(filter));
            Assert.True(bucket.EnsureIndex("a.x") && bucket.EnsureIndex("d"));
            Assert.Equal(count, bucket.Delete(filter));
        }
    }

    private sealed record Slot(int Id, string Name);

    private sealed class Purse
    {
        public int Balance = 1;
    }

    private sealed class Counted
    {
        private static int s_count;

        public int Number { get; set; } = ++s_count;
    }
}
