using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>Two programs with different classes share a collection, as in a rolling deployment.</summary>
public sealed class TwoVersionTests : StoreTest
{
    private enum State { Open, Paid, Sent }

    [JsonConverter(typeof(JsonStringEnumConverter))]
    private enum Named { Open, Paid, Sent }

    [JsonConverter(typeof(JsonStringEnumConverter))]
    private enum WithoutZero { Paid = 1, Sent, Closed }

    [Fact]
    public async Task Unknown_members_go_back_exactly_as_they_were_stored()
    {
        var stored = BsonDocument.Parse("""
            {"_id": 1, "mail": "a", "guid": UUID("3b241101-e2bb-4255-8caf-4136c566a962"), "price": NumberDecimal("1.50"), "whole": 5.0,
             "long": NumberLong(5), "nan": NaN, "zero": -0.0, "id2": ObjectId("65f000000000000000000001"), "bytes": BinData(0, "AAE="),
             "date": ISODate("2026-01-31T12:00:00Z"), "pattern": /a/i, "none": null, "text": "", "a%2Eb": {"$type": "dog", "%24x": 1},
             "lines": [{"at": {"time": "2026-01-31T12:00:00.0000000"}, "sum": NumberDecimal("2")}, [NumberLong(1), "é<"]]}
            """);
        var (elements, objects) = (Store.Collection<WithElements>("c"), Store.Collection<WithObjects>("c"));
        await elements.InsertAsync(new(1, ""));
        await elements.ReplaceRawAsync(stored);
        var first = (await elements.GetAsync(1))!;
        await elements.ReplaceAsync(first with { Rest = new(first.Rest!) });
        await objects.ReplaceAsync((await objects.GetAsync(1))!);
        Assert.Equal(stored.ToBson(), (await elements.GetRawAsync(1))!.Document.ToBson());
    }

    [Fact]
    public async Task Free_JSON_keeps_the_types_of_the_values_that_were_not_changed()
    {
        var key = Guid.NewGuid();
        var (typed, free) = (Of<Box<Guid>>(), Of<JsonObject>());
        await typed.InsertAsync(new(1, new(2, key)));
        var loaded = (await free.GetAsync(1))!;
        loaded.Value["id"] = 3;
        await free.ReplaceAsync(loaded);
        Assert.Equal(new(3, key), (await typed.GetAsync(1))!.Value);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Filters_and_sorts_find_an_enum_by_its_number_and_by_its_name(bool hasIndex)
    {
        if (hasIndex) await Of<State>().EnsureIndexAsync(box => box.Value);
        await Of<State>().InsertManyAsync([new(0, State.Paid), new(0, State.Open), new(0, State.Sent), new(0, (State)9)]);
        await Of<string>().InsertAsync(new(0, "paid"));
        await Of<Named>().InsertManyAsync([new(0, Named.Paid), new(0, Named.Sent)]);
        Named[] some = [Named.Open, Named.Paid];
        await AssertAsLinqAsync(Of<Named>(), box => box.Value == Named.Paid, box => box.Value != Named.Paid);
        await AssertAsLinqAsync(Of<Named>(), box => some.Contains(box.Value));
        await Of<Named>().DeleteAsync(5);
        await AssertAsLinqAsync(Of<Named>(), box => box.Value > Named.Open, box => box.Value < (Named)7);
        await Of<WithoutZero>().InsertAsync(new(0, WithoutZero.Closed));
        Assert.Equal([2, 1, 6, 3, 7, 8, 4], (await Of<WithoutZero>().OrderBy(box => box.Value).ToListAsync()).Select(box => box.Id));
    }

    [Fact]
    public async Task An_index_on_an_enum_with_names_still_gives_the_order_of_its_next_member()
    {
        await Of<Named>().EnsureIndexAsync(box => new { box.Value, box.Id });
        await Of<Named>().InsertManyAsync(Enumerable.Range(0, 50).Select(i => new Box<Named>(0, (Named)(i % 3))));
        var plan = await Of<Named>().Where(box => box.Value == Named.Paid).OrderByDescending(box => box.Id).Take(2).ExplainAsync();
        Assert.Equal(("value,_id", false, 2), (plan.Indexes.Single(), plan.SortsInMemory, plan.Examined));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Filters_find_numbers_that_are_stored_as_text(bool hasIndex)
    {
        var (written, read) = (Store.Collection<WritesText>("box"), Store.Collection<ReadsText>("box"));
        if (hasIndex) await Of<int>().EnsureIndexAsync(box => box.Value);
        await Of<int>().InsertManyAsync([new(0, 9), new(0, 10)]);
        await written.InsertManyAsync([new(0, 9), new(0, 10)]);
        await AssertAsLinqAsync(written, own => own.Value == 9, own => own.Value > 9, own => own.Value != 10);
        await AssertAsLinqAsync(read, own => own.Value == 9, own => own.Value > 9, own => !(own.Value < 10));
        Assert.Equal([1, 3, 2, 4], (await read.OrderBy(own => own.Value).ToListAsync()).Select(own => own.Id));
        Assert.Equal([9, 10], (await written.DistinctAsync(own => own.Value)).Order());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_filter_on_a_converter_finds_the_older_form_or_is_refused(bool hasIndex)
    {
        var key = Guid.NewGuid();
        if (hasIndex) await Of<Guid>().EnsureIndexAsync(box => box.Value);
        await Of<Guid>().InsertManyAsync([new(0, key), new(0, Guid.NewGuid())]);
        await Of<Reference>().InsertAsync(new(0, new(key)));
        await AssertAsLinqAsync(Of<Reference>(), box => box.Value == new Reference(key), box => box.Value != new Reference(key));
        var plan = await Of<Reference>().Where(box => box.Value == new Reference(key)).ExplainAsync();
        Assert.Equal(hasIndex ? "points" : "scan", plan.Kind);

        await Of<int>().InsertAsync(new(4, 7));
        var refusal = await FailsAsync(BucketError.InvalidInput, () => Of<Reference>().Where(box => box.Value == default).CountAsync());
        Assert.Equal(new BsonInt32(4), refusal.DocumentId);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_that_names_its_former_property_keeps_the_stored_values(bool hasIndex)
    {
        var (old, renamed) = (Store.Collection<User>("c"), Store.Collection<Renamed>("c"));
        await old.InsertManyAsync([new(0, "bo"), new(0, "ada")]);
        if (hasIndex) await renamed.EnsureIndexAsync(user => user.Email, unique: true);
        await renamed.InsertAsync(new() { Email = "al" });
        Assert.Equal(["ada", "al", "bo"], (await renamed.OrderBy(user => user.Email).ToListAsync()).Select(user => user.Email));
        Assert.Equal(["ada", "al", "bo"], (await renamed.DistinctAsync(user => user.Email)).Order());
        await AssertAsLinqAsync(renamed, user => user.Email == "ada", user => user.Email == "", user => user.Email.Length == 2);
        if (hasIndex) await FailsAsync(BucketError.DuplicateKey, () => renamed.InsertAsync(new() { Email = "ada" }));
        await renamed.ReplaceAsync((await renamed.GetAsync(1))!);
        await renamed.UpdateAllAsync(u => u.Set(user => user.Email, user => user.Email + "!"));
        Assert.Equal(["bo!", "ada!", "al!"], (await renamed.ToListAsync()).Select(user => user.Email));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_leaves_a_former_field_of_another_type_alone(bool hasIndex)
    {
        var counted = Store.Collection<Cased<int>>("box");
        await Of<string>().InsertAsync(new(1, "ada"));
        await Of<long>().InsertAsync(new(2, 7));
        await Of<int[]>().InsertManyAsync([new(3, [7]), new(4, [])]);
        await Of<int?>().InsertAsync(new(5, null));
        await Of<Box<int>>().InsertAsync(new(6, new(1, 7)));
        if (hasIndex) await counted.EnsureIndexAsync(own => own.Value, unique: true);
        await Of<string>().InsertAsync(new(7, "ada"));
        await counted.InsertAsync(new(8, -1));
        Assert.Equal([0, 7, 0, 0, 0, 0, 0, -1], (await counted.OrderBy(own => own.Id).ToListAsync()).Select(own => own.Value));
        await AssertAsLinqAsync(counted, own => own.Value == 0, own => own.Value == 7, own => own.Value < 7, own => own.Value + 1 == 1);
        await AssertAsLinqAsync(Store.Collection<Cased<bool>>("box").Where(own => own.Id < 8), own => !own.Value);
        await AssertAsLinqAsync(Store.Collection<Cased<string?>>("box").Where(own => own.Id < 8), own => own.Value == null);
        await AssertAsLinqAsync(Store.Collection<Cased<Box<int>?>>("box").Where(own => own.Id < 8), own => own.Value == null);
        var lists = Store.Collection<Cased<int[]?>>("box").Where(own => own.Id < 8 && own.Value != null);
        Assert.Equal([1, 0], (await lists.OrderBy(own => own.Id).ToListAsync()).Select(own => own.Value!.Length));
        Assert.Equal([8, 1, 3, 4, 5, 6, 7, 2], (await counted.OrderBy(own => own.Value).ToListAsync()).Select(own => own.Id));
        Assert.Equal([-1, 0, 7], (await counted.DistinctAsync(own => own.Value)).Order());
        await counted.Where(own => own.Id < 3).UpdateAllAsync(u => u.Increment(own => own.Value, 1));
        Assert.Equal((1, 8), ((await counted.GetAsync(1))!.Value, (await counted.GetAsync(2))!.Value));
        Assert.Equal("ada", (await Of<string>().GetAsync(1))!.Value);
    }

    [Fact]
    public async Task Extension_data_keeps_a_former_field_only_if_no_member_loads_from_it()
    {
        var keeping = Store.Collection<Keeping>("box");
        await Of<string>().InsertAsync(new(1, "ada"));
        await Of<long>().InsertAsync(new(2, 7));
        var loaded = await keeping.ToListAsync();
        Assert.Equal(["ada", null], loaded.Select(own => own.Text));
        foreach (var own in loaded) await keeping.ReplaceAsync(own with { Text = "new" });
        Assert.Equal(["new", "new"], (await keeping.ToListAsync()).Select(own => own.Text));
        Assert.Equal(["_id", "value"], (await keeping.GetRawAsync(1))!.Document.Names);
        Assert.Equal("new", (await Of<string>().GetAsync(1))!.Value);
        Assert.Equal(7, (await Of<long>().GetAsync(2))!.Value);
    }

    [Fact]
    public async Task Two_spellings_of_a_member_update_one_value_in_turn()
    {
        var (old, cased) = (Of<int>(), Store.Collection<Cased<int>>("box"));
        await old.InsertAsync(new(1, 10));
        await cased.InsertAsync(new(2, 20));
        for (int round = 0; round < 2; round++)
        {
            await cased.UpdateAllAsync(u => u.Increment(own => own.Value, 1));
            await old.UpdateAllAsync(u => u.Increment(box => box.Value, 2));
        }

        Assert.Equal([16, 26], (await cased.ToListAsync()).Select(own => own.Value));
        Assert.Equal([16, 26], (await old.ToListAsync()).Select(box => box.Value));
        await Store.Collection<Cased<User>>("box").InsertAsync(new(3, new(7, "ada")));
        await Of<User>().Where(box => box.Id == 3).UpdateAllAsync(u => u.Set(box => box.Value.Mail, "bo"));
        Assert.Equal(new(7, "bo"), (await Store.Collection<Cased<User>>("box").GetAsync(3))!.Value);
    }

    [Fact]
    public async Task An_older_class_still_loads_a_field_that_a_class_with_another_spelling_has_updated()
    {
        await Of<int>().InsertAsync(new(1, 5));

        await Store.Collection<Cased<int>>("box").UpdateAllAsync(u => u.Increment(own => own.Value, 1));

        Assert.Equal(6, (await Of<int>().GetAsync(1))!.Value);
    }

    [Fact]
    public async Task An_update_leaves_the_other_spelling_alone_if_that_is_another_member()
    {
        await Store.Collection<Both>("box").InsertAsync(new(1, 2, 3));
        await Store.Collection<Cased<string>>("box").InsertAsync(new(2, "ada"));
        await Of<int>().UpdateAllAsync(u => u.Set(box => box.Value, 9));
        Assert.Equal(new(1, 9, 3), await Store.Collection<Both>("box").GetAsync(1));
        Assert.Equal("ada", (await Store.Collection<Cased<string>>("box").GetAsync(2))!.Value);
    }

    [Fact]
    public async Task A_member_leaves_a_former_value_alone_that_it_cannot_load()
    {
        await Of<double>().InsertManyAsync([new(1, 1.5), new(2, 2), new(3, 5e9)]);
        await Of<string>().InsertManyAsync([new(4, "paid"), new(5, "Lost")]);
        await Of<string[]>().InsertAsync(new(6, ["a"]));
        await Of<Box<string>>().InsertAsync(new(7, new(1, "a")));
        await Of<Box<int>>().InsertAsync(new(8, new(1, 4)));
        var (counted, named) = (Store.Collection<Cased<int>>("box"), Store.Collection<Cased<Named>>("box"));
        Assert.Equal([0, 2, 0, 0, 0, 0, 0, 0], (await counted.ToListAsync()).Select(own => own.Value));
        Assert.Equal([0, 2, 0, 1, 0, 0, 0, 0], (await named.ToListAsync()).Select(own => (int)own.Value));
        await AssertAsLinqAsync(counted, own => own.Value == 0, own => own.Value > 1, own => own.Value * 2 == 4);
        await AssertAsLinqAsync(named, own => own.Value == Named.Open, own => own.Value == Named.Paid);
        await AssertAsLinqAsync(Store.Collection<Cased<int[]?>>("box"), own => own.Value == null);
        await AssertAsLinqAsync(Store.Collection<Cased<Box<int>?>>("box"), own => own.Value != null);
        await counted.UpdateAllAsync(u => u.Increment(own => own.Value, 1));
        Assert.Equal([1, 3, 1, 1, 1, 1, 1, 1], (await counted.ToListAsync()).Select(own => own.Value));
        Assert.Equal(1.5, (await Of<double>().GetAsync(1))!.Value);
    }

    [Fact]
    public async Task A_computation_over_elements_takes_only_the_former_values_that_load()
    {
        await Of<Box<string>[]>().InsertAsync(new(1, [new(0, "ada")]));
        await Of<Box<double>[]>().InsertAsync(new(2, [new(0, 1.5), new(0, 3)]));
        var boxes = Of<Cased<int>[]>();
        Assert.Equal([0, 3], (await boxes.ToListAsync()).Select(box => box.Value.Sum(own => own.Value)));
        Assert.Equal(2, (await boxes.Where(box => box.Value.Sum(own => own.Value) == 3).ToListAsync()).Single().Id);
        Assert.Equal(2, await boxes.Where(box => box.Value.Any(own => own.Value == 0)).CountAsync());
    }

    [Fact]
    public async Task A_converter_decides_itself_whether_it_loads_a_former_field()
    {
        var key = Guid.NewGuid();
        await Of<Guid>().InsertAsync(new(1, key));
        await Of<bool>().InsertAsync(new(2, true));
        var references = Store.Collection<Cased<Reference>>("box");
        Assert.Equal([key, Guid.Empty], (await references.ToListAsync()).Select(own => own.Value.Key));
        await AssertAsLinqAsync(references, own => own.Value == new Reference(key));
        await FailsAsync(BucketError.InvalidInput, () => references.Where(own => own.Value == default).CountAsync());
        foreach (var own in await references.ToListAsync()) await references.ReplaceAsync(own);
        await AssertAsLinqAsync(references, own => own.Value == default, own => own.Value == new Reference(key));
    }

    [Fact]
    public async Task An_id_is_found_in_its_older_form_and_not_saved_a_second_time()
    {
        var id = new Reference(Guid.NewGuid());
        await Store.Collection<With<Guid>>("c").InsertAsync(new(id.Key));
        var converted = Store.Collection<With<Reference>>("c");
        var (found, version) = (await converted.GetVersionedAsync(id))!;
        Assert.Equal((id, found), (found.Id, await converted.GetAsync(id)));
        await FailsAsync(BucketError.InvalidInput, () => converted.UpsertAsync(found));
        await FailsAsync(BucketError.DuplicateKey, () => converted.InsertAsync(found));
        await Store.CreateBatch().Delete(converted, id, version).Insert(converted, found).CommitAsync();
        await converted.ReplaceAsync(found);
        Assert.Equal([found], await converted.ToListAsync());
    }

    [Fact]
    public async Task A_unique_index_learns_from_a_write_what_its_texts_stand_for()
    {
        await Of<State>().EnsureIndexAsync(box => box.Value, unique: true);
        await Of<State>().InsertManyAsync([new(0, State.Paid), new(0, (State)9)]);
        await FailsAsync(BucketError.DuplicateKey, () => Of<Named>().InsertAsync(new(0, Named.Paid)));
        await FailsAsync(BucketError.DuplicateKey, () => Store.Collection<WritesText>("box").InsertAsync(new(0, 9)));
        await Store.CreateBatch().Insert(Of<Named>(), new Box<Named>(3, Named.Sent)).CommitAsync();
        await FailsAsync(BucketError.DuplicateKey, () => Of<State>().InsertAsync(new(0, State.Sent)));
        var last = Of<Named>().Where(box => box.Id == 3);
        await FailsAsync(BucketError.DuplicateKey, () => last.UpdateAllAsync(u => u.Set(box => box.Value, Named.Paid)));

        await Store.Collection<Box<Box<State>[]>>("lists").EnsureIndexAsync(box => box.Value.Select(own => own.Value), unique: true);
        await Store.Collection<Box<Box<State>[]>>("lists").InsertAsync(new(0, [new(0, State.Paid)]));
        var lists = Store.Collection<Box<Box<Named>[]>>("lists");
        await FailsAsync(BucketError.DuplicateKey, () => lists.InsertAsync(new(0, [new(0, Named.Paid)])));
        File.Verify();
    }

    [Fact]
    public async Task A_unique_index_counts_the_value_with_which_an_older_document_loads()
    {
        var (old, users) = (Store.Collection<User>("c"), Store.Collection<Member>("c"));
        await old.InsertManyAsync([new(0, "ada"), new(0, "bo"), new(0, "bo")]);
        Assert.True(await users.EnsureIndexAsync(user => new { user.Tenant, user.Mail }, unique: true));
        File.Vacuum();
        await FailsAsync(BucketError.DuplicateKey, () => users.InsertAsync(new(0, "ada")));
        await FailsAsync(BucketError.DuplicateKey, () => old.InsertAsync(new(0, "ada")));
        await users.InsertManyAsync([new(4, "ada", Tenant: 2), new(5, "cy")]);
        await FailsAsync(BucketError.DuplicateKey, () => old.InsertAsync(new(0, "cy")));
        await old.ReplaceAsync(new(4, "ada"));
        await FailsAsync(BucketError.DuplicateKey, () => old.ReplaceAsync(new(5, "ada")));
        await FailsAsync(BucketError.DuplicateKey, () => users.Where(own => own.Id == 4).UpdateAllAsync(u => u.Set(own => own.Tenant, 1)));
        foreach (int id in new[] { 1, 2 }) await users.ReplaceAsync((await users.GetAsync(id))!);
        await old.ReplaceAsync((await old.GetAsync(3))!);
        File.Verify();
    }

    [Fact]
    public async Task A_class_without_any_member_of_a_unique_index_goes_on_writing()
    {
        var (old, users) = (Store.Collection<User>("c"), Store.Collection<Member>("c"));
        await users.EnsureIndexAsync(user => user.Tenant, unique: true);
        await old.InsertManyAsync([new(0, "ada"), new(0, "bo")]);
        await FailsAsync(BucketError.DuplicateKey, () => users.InsertAsync(new(0, "cy")));
    }

    [Fact]
    public async Task A_unique_index_takes_the_number_and_the_name_of_an_enum_for_one_value()
    {
        await Of<State>().EnsureIndexAsync(box => box.Value, unique: true);
        await Of<State>().InsertAsync(new(0, State.Paid));
        Assert.False(await Of<Named>().EnsureIndexAsync(box => box.Value, unique: true));
        await Of<State>().EnsureIndexAsync(box => box.Value, unique: true);
        await Of<Named>().InsertAsync(new(0, Named.Sent));
        await FailsAsync(BucketError.DuplicateKey, () => Of<Named>().InsertAsync(new(0, Named.Paid)));
        await FailsAsync(BucketError.DuplicateKey, () => Of<State>().InsertAsync(new(0, State.Sent)));
        await Of<Named>().ReplaceAsync(new(1, Named.Paid));
    }

    [Fact]
    public async Task A_unique_index_forgets_the_names_of_an_enum_that_became_a_string()
    {
        await Of<Named>().EnsureIndexAsync(box => box.Value, unique: true);
        await Of<Named>().InsertAsync(new(0, Named.Paid));
        await FailsAsync(BucketError.DuplicateKey, () => Of<string>().InsertAsync(new(0, "paid")));
        Assert.False(await Of<string>().EnsureIndexAsync(box => box.Value, unique: true));
        await Of<string>().InsertManyAsync([new(0, "paid"), new(0, "1")]);
        await FailsAsync(BucketError.DuplicateKey, () => Of<string>().InsertAsync(new(0, "Paid")));
        File.Verify();
    }

    [Fact]
    public async Task A_unique_index_forgets_an_initializer_that_the_class_has_lost()
    {
        var (members, guests) = (Store.Collection<Member>("c"), Store.Collection<Guest>("c"));
        await Store.Collection<User>("c").InsertAsync(new(0, "ada"));
        await members.EnsureIndexAsync(user => user.Tenant, unique: true);
        await FailsAsync(BucketError.DuplicateKey, () => guests.InsertAsync(new(0, "bo", 1)));
        await guests.EnsureIndexAsync(user => user.Tenant, unique: true);
        await guests.InsertAsync(new(0, "bo", 1));
        await FailsAsync(BucketError.DuplicateKey, () => guests.InsertAsync(new(0, "cy", 1)));
    }

    [Fact]
    public async Task A_unique_index_on_the_elements_of_a_list_counts_their_added_members()
    {
        await Of<List<User>>().InsertAsync(new(0, [new(0, "ada"), new(0, "bo")]));
        var teams = Of<List<Member>>();
        await teams.EnsureIndexAsync(box => box.Value.Select(user => new { user.Tenant, user.Mail }), unique: true);
        await FailsAsync(BucketError.DuplicateKey, () => teams.InsertAsync(new(0, [new(0, "cy"), new(0, "bo")])));
        await teams.InsertAsync(new(0, [new(0, "cy"), new(0, "bo", Tenant: 2)]));
    }

    [Fact]
    public async Task An_update_whose_result_does_not_load_says_that_it_was_committed()
    {
        await Of<string>().InsertAsync(new(1, "Lost"));
        var jobs = Store.Collection<Job>("box");
        var failure = await FailsAsync(BucketError.UnknownOutcome, () => jobs.UpdateFirstAsync(u => u.Set(job => job.Worker, "old")));
        Assert.Contains("was committed", failure.Message);
        Assert.Equal("old", (await jobs.GetRawAsync(failure.DocumentId!))!.Document["worker"]);
    }

    [Fact]
    public async Task A_document_that_does_not_load_is_named_and_can_be_read_mended_or_deleted()
    {
        await Of<string>().InsertManyAsync([new(1, "Paid"), new(2, "Lost")]);
        await Store.Collection<Keyed>("box").InsertAsync(new("text"));
        var boxes = Of<Named>();
        var (document, version) = (await boxes.GetRawAsync(await UnreadableAsync()))!;
        await FailsAsync(BucketError.InvalidInput, () => boxes.ReplaceRawAsync(document, version));
        await boxes.ReplaceRawAsync(document.Set("value", "Sent"), version);
        await FailsAsync(BucketError.Conflict, () => boxes.ReplaceRawAsync(document, version));
        Assert.True(await boxes.DeleteAsync(await UnreadableAsync()));
        Assert.Equal([new(1, Named.Paid), new(2, Named.Sent)], await boxes.ToListAsync());

        async Task<object> UnreadableAsync() => (await FailsAsync(BucketError.InvalidInput, () => boxes.ToListAsync())).DocumentId!;
    }

    private static async Task AssertAsLinqAsync<T>(DocumentQuery<T> collection, params Expression<Func<T, bool>>[] filters)
        where T : class
    {
        var all = await collection.ToListAsync();
        foreach (var filter in filters)
        {
            Assert.Equal(all.Where(filter.Compile()), (await collection.Where(filter).ToListAsync()).OrderBy(all.IndexOf));
            Assert.Equal(all.Count(filter.Compile()), await collection.Where(filter).CountAsync());
        }
    }

    private DocumentCollection<Box<T>> Of<T>() => Store.Collection<Box<T>>("box");

    private sealed record Box<T>(int Id, T Value);

    private sealed record Cased<T>(int Id, [property: JsonPropertyName("Value")] T Value);

    private sealed record Keeping(int Id, [property: JsonPropertyName("Value")] string? Text)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; init; }
    }

    private sealed record Both(int Id, int Value, [property: JsonPropertyName("Value")] int Other);

    private sealed record With<T>(T Id);

    private sealed record Keyed(string Id);

    private sealed record Job(int Id, Named Value, string? Worker);

    private sealed record User(int Id, string Mail);

    private sealed record Member(int Id, string Mail, int Tenant = 1);

    private sealed record Guest(int Id, string Mail, int? Tenant);

    private sealed record WritesText(
        int Id, [property: JsonNumberHandling(JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString)] int Value);

    [JsonNumberHandling(JsonNumberHandling.AllowReadingFromString)]
    private sealed record ReadsText(int Id, int Value);

    private sealed record Renamed
    {
        public int Id { get; set; }

        [JsonPropertyName("Mail")]
        public string Email { get; set; } = "";
    }

    private sealed record WithElements(int Id, string Mail)
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Rest { get; init; }
    }

    private sealed class WithObjects
    {
        public int Id { get; set; }

        [JsonExtensionData]
        public Dictionary<string, object>? Rest { get; set; }
    }

    [JsonConverter(typeof(AsText))]
    private readonly record struct Reference(Guid Key);

    /// <summary>Reads any number as the empty reference.</summary>
    private sealed class AsText : JsonConverter<Reference>
    {
        public override Reference Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.Number ? default : new(reader.GetGuid());

        public override void Write(Utf8JsonWriter writer, Reference value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.Key);
    }
}
