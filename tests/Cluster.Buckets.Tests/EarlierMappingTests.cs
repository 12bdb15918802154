using Cluster.Buckets.Tests.Zoo;

namespace Cluster.Buckets.Tests;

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
        Assert.Equal(3, bucket.Count(query));
    }

    [Fact]
    public void By_default_a_key_is_a_key_and_no_number_is_generated()
    {
        var bucket = Open();
        foreach (string name in new[] { "a", "b" }) bucket.Replace(0, new Pet { Name = name }, upsert: true);
        Assert.Equal("b", bucket.FindAndDelete<Pet>(bucket.Where<Pet>(pet => pet.Id == 0))!.Name);
        foreach (int id in new[] { 0, 1, 0 }) bucket.Insert(new Pet { Id = id });
        Assert.False(bucket.Replace(2, new Order { Id = 2 }, upsert: true));
        Assert.Equal(4, bucket.Count());
    }

    [Fact]
    public void By_default_a_filter_has_no_defaults_and_checks_only_its_matches()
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
        Assert.DoesNotContain("$field", $"{bucket.Where<Dog>(dog => dog.Name == "a").Filter}");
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
        using (var old = Open(options: Manual with { Mapping = BucketMapping.Version1 })) old.Insert("""{"_id": 1, "balance": 7}""");
        using (var unchosen = Open())
        {
            Assert.Contains("public field balance", Assert.Throws<BucketException>(() => unchosen.Get<Purse>(1)).Message);
        }

        Assert.Equal(7, Open(options: Manual with { Mapping = BucketMapping.Version2 }).Get<Purse>(1)!.Balance);
    }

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
