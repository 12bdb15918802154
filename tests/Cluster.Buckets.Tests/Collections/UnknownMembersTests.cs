using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>A write destroys nothing that its class does not know.</summary>
public sealed class UnknownMembersTests : StoreTest
{
    private DocumentCollection<Older> Old => Store.Collection<Older>("c");

    private DocumentCollection<Newer> New => Store.Collection<Newer>("c");

    [Fact]
    public async Task A_replace_and_an_upsert_keep_unknown_members_at_every_depth()
    {
        await New.InsertAsync(Sample());
        var (loaded, version) = (await Old.GetVersionedAsync(1))!;
        loaded.Lines.Add(new(9));
        await Old.ReplaceAsync(loaded with { Mail = "b", Home = new(7) }, version);
        Assert.False(await Old.UpsertAsync(loaded with { Mail = "c", Home = new(7), ByName = new() { ["a"] = new(8) } }));
        var stored = (await New.GetAsync(1))!;
        Assert.Equal(("c", true, new(7, "home"), new(8, "a")), (stored.Mail, stored.Blocked, stored.Home, stored.ByName["a"]));
        Assert.Equal([new(1, "first"), new(2, "second"), new(9, null)], stored.Lines);
        await FailsAsync(BucketError.Conflict, () => Old.ReplaceAsync(loaded with { Lines = [new(5)] }, version));
    }

    [Fact]
    public async Task A_null_a_removed_key_and_an_emptied_list_do_not_return()
    {
        await New.InsertAsync(Sample());
        await Old.ReplaceAsync(new(1, null, null, [], []));
        var expected = BsonDocument.Parse("{_id: 1, blocked: true, mail: null, home: null, lines: [], byName: {}}");
        Assert.Equal(expected, (await Old.GetRawAsync(1))!.Document);
    }

    [Fact]
    public async Task A_changed_list_with_unknown_members_fails_until_they_are_removed()
    {
        await New.InsertManyAsync([Sample(), Sample()]);
        var loaded = (await Old.GetAsync(1))!;
        foreach (List<OldPart> lines in (List<OldPart>[])[[new(2)], [new(2), new(1)], [new(1), new(3)], [new(0), new(1), new(2)]])
        {
            var refusal = await FailsAsync(BucketError.InvalidInput, () => Old.ReplaceAsync(loaded with { Lines = lines }));
            Assert.Contains("lines.note", refusal.Message);
        }

        await FailsAsync(BucketError.InvalidInput, () => Old.RemoveMemberAsync("lines.count"));
        await FailsAsync(BucketError.InvalidInput, () => Old.RemoveMemberAsync("_id"));
        foreach (string path in (string[])["lines.note", "byName.note", "blocked"]) Assert.Equal(2, await Old.RemoveMemberAsync(path));
        Assert.Equal(0, await Old.RemoveMemberAsync("blocked"));
        await Old.ReplaceAsync(loaded with { Lines = [new(2)] });
        var stored = (await New.GetAsync(1))!;
        Assert.Equal((false, "home", null, null), (stored.Blocked, stored.Home!.Note, stored.Lines.Single().Note, stored.ByName["a"].Note));
    }

    [Fact]
    public async Task A_raw_replace_stays_whole()
    {
        await New.InsertAsync(Sample());
        await Old.ReplaceRawAsync(new() { ["_id"] = 1, ["mail"] = "b" });
        Assert.Equal(["_id", "mail"], (await Old.GetRawAsync(1))!.Document.Names);
    }

    [Fact]
    public async Task An_old_name_that_the_class_reads_does_not_return()
    {
        await Store.Collection<User>("c").InsertAsync(new(1, "ada"));
        var renamed = Store.Collection<Renamed>("c");
        await renamed.ReplaceAsync(new() { Id = 1, Address = "bo" });
        Assert.Equal(["_id", "address"], (await renamed.GetRawAsync(1))!.Document.Names);
    }

    [Fact]
    public async Task An_old_name_wins_the_load_only_if_the_older_class_has_changed_it()
    {
        var (users, renamed) = (Store.Collection<User>("c"), Store.Collection<Renamed>("c"));
        await renamed.InsertAsync(new() { Id = 1, Address = "ada" });
        await AssertKeptAsync("ada");
        await users.ReplaceAsync(new(1, "bo"));
        await AssertKeptAsync("bo");
        await renamed.UpdateAllAsync(u => u.Set(user => user.Address, "cy"));
        await AssertKeptAsync("cy");
        await renamed.ReplaceAsync((await renamed.GetAsync(1))!);
        await users.ReplaceAsync(new(1, "di"));
        await AssertKeptAsync("di");

        async Task AssertKeptAsync(string address)
        {
            Assert.Equal(address, (await renamed.GetAsync(1))!.Address);
            await users.ReplaceAsync((await users.GetAsync(1))!);
            Assert.Equal(address, (await renamed.GetAsync(1))!.Address);
        }
    }

    [Fact]
    public async Task A_replace_keeps_the_order_that_the_setters_of_its_class_need()
    {
        var stocks = Store.Collection<Stock>("c");
        await stocks.InsertAsync(new() { Id = 1 });
        await stocks.ReplaceRawAsync(BsonDocument.Parse("{_id: 1, count: 5, reserved: 3, note: 'a'}"));
        await stocks.ReplaceAsync(new() { Id = 1, Count = 4, Reserved = 3 });
        Assert.Equal(4, (await stocks.GetAsync(1))!.Count);
    }

    [Fact]
    public async Task Two_spellings_of_a_member_replace_one_value_in_turn()
    {
        var (lower, upper, keeping) = (Store.Collection<User>("c"), Store.Collection<Cased>("c"), Store.Collection<Keeping>("c"));
        await lower.InsertAsync(new(1, "ada"));
        await upper.ReplaceAsync(new(1, "bo"));
        Assert.Equal("bo", (await lower.GetAsync(1))!.Mail);

        await upper.InsertAsync(new(2, "cy"));
        await lower.ReplaceAsync((await lower.GetAsync(2))!);
        await keeping.ReplaceAsync((await keeping.GetAsync(2))!);
        Assert.Equal(BsonDocument.Parse("{_id: 2, mail: 'cy'}"), (await upper.GetRawAsync(2))!.Document);
        await keeping.ReplaceAsync((await keeping.GetAsync(2))! with { Mail = "di" });
        Assert.Equal(BsonDocument.Parse("{_id: 2, mail: 'di'}"), (await upper.GetRawAsync(2))!.Document);
    }

    [Fact]
    public async Task A_replace_keeps_a_subclass_that_its_class_does_not_list()
    {
        var pets = Store.Collection<Pet>("c");
        await pets.InsertAsync(new Dog(1, "ada", "collie"));
        await Store.Collection<User>("c").ReplaceAsync(new(1, "bo"));
        await Store.Collection<Lenient>("c").ReplaceAsync(new(1, "cy"));
        Assert.Equal(new Dog(1, "cy", "collie"), await pets.GetAsync(1));
        await FailsAsync(BucketError.InvalidInput, () => Store.Collection<Lenient>("c").ReplaceAsync(new Bird(1, "cy")));

        await pets.ReplaceAsync(new Cat(1, "di"));
        Assert.Equal(["$type", "_id", "mail"], (await pets.GetRawAsync(1))!.Document.Names.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_subclass_that_is_opened_by_itself_writes_its_name_and_takes_no_sibling_for_its_own()
    {
        var (pets, dogs) = (Store.Collection<Pet>("c"), DocumentStore.For(File).Collection<Dog>("c"));
        await dogs.InsertAsync(new(1, "ada", null));
        await dogs.UpsertAsync(new(2, "bo", null));
        await dogs.ReplaceAsync(new(1, "ada", "collie"));
        Assert.Equal(2, await dogs.CountAsync());
        await pets.InsertAsync(new Cat(3, "cy"));
        await FailsAsync(BucketError.InvalidInput, () => dogs.GetAsync(3));
        await FailsAsync(BucketError.InvalidInput, () => dogs.UpsertAsync(new(3, "cy", null)));
        await FailsAsync(BucketError.InvalidInput, () => dogs.Where(dog => dog.Breed == null).DeleteAllAsync());
        Assert.Equal([new Dog(1, "ada", "collie"), new Dog(2, "bo", null), new Cat(3, "cy")], await pets.ToListAsync());
    }

    [Fact]
    public async Task A_replace_follows_a_write_of_its_document_in_a_batch_only_if_there_is_nothing_to_keep()
    {
        var users = Store.Collection<User>("c");
        await users.InsertAsync(new(1, "a"));
        await Store.CreateBatch().UpdateAll(users, u => u.Set(user => user.Mail, "b")).Replace(users, new(1, "c")).Delete(users, 1)
            .Upsert(users, new(1, "d")).Insert(users, new(2, "e")).Replace(users, new(2, "f")).CommitAsync();
        Assert.Equal([new(1, "d"), new(2, "f")], await users.ToListAsync());

        var afterNewer = Store.CreateBatch().Replace(New, Sample() with { Id = 1 }).Replace(users, new(1, "g"));
        Assert.Equal(1, (await FailsAsync(BucketError.InvalidInput, () => afterNewer.CommitAsync())).CommandIndex);
        await New.ReplaceAsync(Sample() with { Id = 1 });
        await FailsAsync(BucketError.InvalidInput, () => Store.CreateBatch().Delete(users, 1).Upsert(users, new(1, "h")).CommitAsync());
        await Store.CreateBatch().Replace(users, new(2, "i")).Replace(users, new(1, "j")).CommitAsync();
        Assert.True((await New.GetAsync(1))!.Blocked);
    }

    [Fact]
    public async Task Concurrent_upserts_of_an_older_class_lose_no_increment_of_a_newer_one()
    {
        var (users, counted) = (Store.Collection<User>("c"), Store.Collection<Counted>("c"));
        await counted.InsertAsync(new(1, "", 0));
        await Task.WhenAll(Enumerable.Range(0, 40).Select(Task (n) =>
            n % 2 == 0 ? users.UpsertAsync(new(1, $"{n}")) : counted.UpdateAllAsync(u => u.Increment(own => own.Visits, 1))));
        Assert.Equal(20, (await counted.GetAsync(1))!.Visits);
    }

    [Fact]
    public async Task An_unset_id_of_any_type_is_generated_or_refused()
    {
        await AssertGeneratedAsync(default(OrderId));
        await AssertGeneratedAsync<OrderId?>(null);
        await AssertGeneratedAsync(new Reference(Guid.Empty));
        await AssertRefusedAsync(default(Number));
        await AssertRefusedAsync(new Sku(""));
        await AssertRefusedAsync(0u);
        await AssertRefusedAsync(DayOfWeek.Sunday);
        await Store.Collection<Keyed<DayOfWeek?>>("days").UpsertAsync(new(DayOfWeek.Sunday));
        await Store.Collection<Keyed<Number>>("numbers").UpsertAsync(new(new(1)));

        async Task AssertGeneratedAsync<TId>(TId unset)
        {
            var orders = Store.Collection<Keyed<TId>>($"c{Guid.NewGuid():N}");
            Keyed<TId>[] added = [new(unset), new(unset)];
            foreach (var order in added) Assert.True(await orders.UpsertAsync(order));
            Assert.False(await orders.UpsertAsync(added[1]));
            Assert.Equal(added, await orders.ToListAsync());
        }

        Task AssertRefusedAsync<TId>(TId unset) =>
            FailsAsync(BucketError.InvalidInput, () => Store.Collection<Keyed<TId>>("refused").UpsertAsync(new(unset)));
    }

    private static Newer Sample() =>
        new(0, "a", new(5, "home"), [new(1, "first"), new(2, "second")], new() { ["a"] = new(3, "a"), ["b"] = new(4, "b") }, Blocked: true);

    private sealed record OldPart(int Count);

    private sealed record NewPart(int Count, string? Note);

    private sealed record Older(int Id, string? Mail, OldPart? Home, List<OldPart> Lines, Dictionary<string, OldPart> ByName);

    private sealed record Newer(int Id, string? Mail, NewPart? Home, List<NewPart> Lines, Dictionary<string, NewPart> ByName, bool Blocked);

    private sealed record User(int Id, string? Mail);

    private sealed record Counted(int Id, string Mail, int Visits);

    private sealed record Cased(int Id, [property: JsonPropertyName("Mail")] string? Mail);

    private sealed record Keeping(int Id, string? Mail)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; init; }
    }

    private sealed class Stock
    {
        public int Id { get; set; }

        public int Count { get; set; }

        public int Reserved { get; set => field = value <= Count ? value : throw new InvalidOperationException("more than the count"); }
    }

    private sealed class Renamed
    {
        public int Id { get; set; }

        public string? Address { get; set; }

        public string? Mail { set => Address = value; }
    }

    [JsonDerivedType(typeof(Dog), "dog")]
    [JsonDerivedType(typeof(Cat), "cat")]
    private abstract record Pet(int Id, string Mail);

    private sealed record Dog(int Id, string Mail, string? Breed) : Pet(Id, Mail);

    private sealed record Cat(int Id, string Mail) : Pet(Id, Mail);

    [JsonPolymorphic(IgnoreUnrecognizedTypeDiscriminators = true)]
    [JsonDerivedType(typeof(Lenient), "pet")]
    [JsonDerivedType(typeof(Bird), "bird")]
    private record Lenient(int Id, string Mail);

    private sealed record Bird(int Id, string Mail) : Lenient(Id, Mail);

    private sealed record Keyed<TId>(TId Id);

    private readonly record struct OrderId(Guid Value);

    private sealed record Reference(Guid Value);

    private readonly record struct Number(int Value);

    private sealed record Sku(string Value);
}
