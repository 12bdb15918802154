using System.Collections.ObjectModel;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Cluster.Buckets.Tests.Zoo;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Tests.Typed;

public partial class TypedModelTests : BucketTest
{
    [Fact]
    public void Unset_ids_are_generated_by_inserts_and_upserts()
    {
        Check<int>(id => id);
        Check<long>(id => id);
        Check<int?>(id => id);
        Check<Guid>(id => $"{id}");
        Check<string>(id => id);
        Check<ObjectId>(id => id);

        void Check<T>(Func<T, BsonValue> key)
        {
            using var bucket = Bucket.Open(Bucket.InMemory, Newest);
            Row<T>[] rows = [new(), new(), new(), new()];
            bucket.InsertMany(rows[..2]);
            foreach (var row in rows[2..]) bucket.Insert(row);
            foreach (string name in new[] { "c", "d", "c" })
                bucket.Upsert(bucket.Where<Row<T>>(row => row.Name == name), new Row<T> { Name = name });
            foreach (string name in new[] { "a", "b", "a" }) bucket.Upsert(bucket.Where<Row<T>>(row => row.Name == name), new { n = 1 });
            var found = bucket.Find<Row<T>>().ToList();
            Assert.Equal(rows, found[..^4]);
            Assert.All(found, row => Assert.Equal(row, bucket.Get<Row<T>>(key(row.Id))));
            Assert.All(found, row => Assert.Equal(1, bucket.Delete(bucket.Where<Row<T>>(other => other.Id!.Equals(row.Id)))));
        }
    }

    [Fact]
    public void An_id_is_unique_and_equals_the_key()
    {
        var bucket = Open(options: Newest);
        bucket.InsertMany([new Row<int>(), new(), new()]);
        Fails(BucketError.DuplicateKey, () => bucket.Insert(new Row<int> { Id = 1 }));
        Fails(BucketError.InvalidInput, () => bucket.Replace(1, new Row<int> { Id = 7 }));
        Fails(BucketError.InvalidInput, () => bucket.Replace(0, new Row<int>(), upsert: true));
        Fails(BucketError.InvalidInput, () => bucket.Upsert(bucket.Where<Row<int>>(row => row.Id == 0), new Row<int>()));
        Assert.Contains("examined 1,", $"{bucket.Explain(bucket.Where<Row<int>>(row => row.Id == 2))}");
        Assert.Equal(9, bucket.Upsert(bucket.Where<Row<int>>(row => row.Id == 9), new Row<int>()).InsertedId);
        var beside = bucket.Insert("""{"id": 2}""");
        Assert.Contains("Convert", Fails(BucketError.InvalidInput, () => bucket.Get<Row<int>>(beside)).Message);
    }

    [Fact]
    public async Task One_batch_gives_an_int_and_a_long_different_numbers() =>
        Assert.Equal([1, 2], await BucketClient.For(Open(options: Newest)).InsertManyAsync<object>([new Row<int>(), new Row<long>()]));

    [Fact]
    public void An_iterator_sees_the_id_of_the_object_that_it_has_just_yielded()
    {
        var bucket = Open(options: Newest);
        bucket.InsertMany(Family());
        Assert.Equal("child of 1", bucket.Get<Row<int>>(2)!.Name);

        static IEnumerable<Row<int>> Family()
        {
            var parent = new Row<int>();
            yield return parent;
            yield return new() { Name = $"child of {parent.Id}" };
        }
    }

    [Fact]
    public void An_upsert_inserts_a_whole_object_that_matches_its_filter()
    {
        var (bucket, update) = (Open(options: Newest), new BucketUpdate<Ticket>().Increment(t => t.Views, 1));
        var closed = bucket.Where<Ticket>(t => !t.IsOpen);
        Assert.Contains("owner", Fails(BucketError.InvalidInput, () => bucket.Upsert(closed, update)).Message);
        for (int i = 0; i < 2; i++) bucket.Upsert(closed, update.SetOnInsert(t => t.Owner, "a"));
        var ticket = Assert.Single(bucket.Find<Ticket>());
        Assert.Equal(new Ticket { Id = 1, Owner = "a", IsOpen = false, Views = 2, Code = ticket.Code }, bucket.Get<Ticket>(1));
        bucket.Upsert(BucketQuery.ById(2), update.Set(t => t.Owner, "b"));
        Assert.NotEqual(ticket.Code, bucket.Get<Ticket>(2)!.Code);
    }

    [Fact]
    public void An_object_as_an_update_is_data_and_keeps_the_id()
    {
        var bucket = Open(options: Newest);
        bucket.Update(BucketQuery.ById(bucket.Insert(new Dog())), new Dog { Name = "$.50 off" });
        Assert.Equal(new Dog { Id = 1, Name = "$.50 off" }, bucket.Get<Pet>(1));
    }

    [Fact]
    public void An_update_adds_twice_to_a_list_and_counts_a_new_key_from_zero()
    {
        var bucket = Open(options: Newest);
        bucket.Insert(new Order());
        bucket.Update("{}", new BucketUpdate<Order>().Add(o => o.Tags, "a").Add(o => o.Tags, "b").Increment(o => o.Stock["z"], 2));
        Assert.Equal(1, bucket.Count("""{"tags": ["ada", "a", "b"], "stock.z": 2}"""));
    }

    [Fact]
    public void A_write_refuses_a_document_that_matches_only_by_a_default()
    {
        var bucket = Open(options: Newest);
        bucket.Insert(new Row<int> { Name = "of another type" });
        var none = bucket.Where<Order>(o => o.Count == 0);
        Assert.Contains("without count", Fails(BucketError.InvalidInput, () => bucket.Delete(none)).Message);
        Fails(BucketError.InvalidInput, () => bucket.Update(none, new { Count = 1 }));
        Assert.Equal(1, bucket.Count(none));
    }

    [Fact]
    public void A_refusal_names_a_captured_variable_as_the_source_does()
    {
        var (bucket, names) = (Open(), new HashSet<string>(StringComparer.OrdinalIgnoreCase));
        var refusal = Fails(BucketError.InvalidInput, () => bucket.Where<Order>(o => names.Contains(o.Name)));
        Assert.StartsWith("cannot translate names:", refusal.Message);
    }

    [Fact]
    public void A_stored_null_id_stays_null_and_a_template_keeps_its_generated_id()
    {
        var (bucket, template) = (Open(options: Newest), new Note(null, "a", default, []));
        var (old, id) = (bucket.Insert("""{"id": null}"""), bucket.Insert(template));
        bucket.Replace(old, bucket.Get<Row<string>>(old));
        bucket.Replace(id, template with { Text = "b" });
        Assert.Equal([null, $"{id}"], bucket.Find<Row<string>>().Select(row => (string?)row.Id));
        Assert.Single(bucket.Find<Row<string>>(row => row.Id == null));
    }

    [Fact]
    public void Saving_a_loaded_object_keeps_the_fields_that_its_type_lacks()
    {
        var bucket = Open(options: Newest);
        bucket.Insert("""{"_id": 1, "x": 1, "home": {"x": 2}, "lines": [{"sku": "a", "x": 3}, {"sku": "b", "x": 4}]}""");
        var order = bucket.Get<Order>(1)!;
        order.Lines = [order.Lines[1], new("c"), order.Lines[0]];
        bucket.Replace(1, order);
        Assert.Equal(1, bucket.Count("""{"x": 1, "home.x": 2, "lines.0.x": 4, "lines.1.x": {"$exists": false}}"""));
        order.Home = new();
        bucket.Replace(1, order);
        Assert.Equal(0, bucket.Count("""{"home.x": 2}"""));
        bucket.Replace(1, bucket.Get<Address>(bucket.Insert(new Address())));
        Assert.False(bucket.Get(1)!.Contains("x"));
    }

    [Fact]
    public async Task Saving_a_copy_a_struct_or_a_set_keeps_the_fields_that_its_type_lacks_or_fails()
    {
        const string Stored = """{"_id":1,"x":1,"id":1,"at":{"row":1,"x":2},"lines":[{"sku":"a","amount":1,"x":3}]}""";
        var bucket = BucketClient.For(Open(options: Newest));
        var shelf = (await bucket.GetAsync<Shelf>(await bucket.InsertAsync(Stored)))!;
        await bucket.ReplaceAsync(1, shelf);
        await bucket.ReplaceAsync(1, shelf with { });
        await Assert.ThrowsAsync<BucketException>(() => bucket.ReplaceAsync(1, shelf with { At = new(7) }));
        Assert.Equal(Stored, await bucket.GetAsync<string>(1));
        var changed = shelf with { Lines = [shelf.Lines.Single() with { Amount = 2 }] };
        Assert.Contains("lose its field x", (await Assert.ThrowsAsync<BucketException>(() => bucket.ReplaceAsync(1, changed))).Message);
        await bucket.ReplaceAsync(1, shelf with { Lines = [new("b"), .. shelf.Lines] });
        Assert.Equal(1, await bucket.CountAsync("""{"lines.0.x": null, "lines.1.x": 3}"""));
        await bucket.InsertManyAsync<Pet>([new Dog(), new Cat()]);
        await bucket.ReplaceAsync(2, (await bucket.GetAsync<Cat>(3))! with { Id = 2 });
        Assert.Equal(0, await bucket.CountAsync("""{"breed": ""}"""));
    }

    [Fact]
    public void Unknown_fields_move_with_their_instance_and_never_reach_another_type()
    {
        var bucket = Open(options: Newest);
        var pair = bucket.Get<Pair>(bucket.Insert("""{"_id": 1, "a": {"sku": "a", "x": 1}, "b": {"sku": "b", "x": 2}}"""))!;
        bucket.Replace(1, pair with { A = pair.B, B = pair.A });
        Assert.Equal(1, bucket.Count("""{"a.x": 2, "b.x": 1}"""));
        Assert.Single(bucket.Find<Pair>(own => new List<Line> { pair.B }.Contains(own.A) && own.B == pair.A));
        bucket.Replace(1, new Line("gone"));
        Assert.Equal(["_id", "sku", "amount"], bucket.Get(1)!.Names);
        Fails(BucketError.DuplicateKey, () => bucket.Upsert(BucketQuery.ById(bucket.Insert(new Cat())), new Dog()));
    }

    [Fact]
    public void A_file_of_the_newest_mapping_records_its_native_values()
    {
        using (var native = Open(options: Newest with { NativeValues = true })) native.Insert(new Order());
        Assert.Single(Open().Find<Order>(o => o.Span == TimeSpan.Zero));
    }

    [Fact]
    public void An_id_may_be_named_in_capitals_or_after_its_class()
    {
        var (bucket, older) = (Open(options: Newest), Open("older"));
        Assert.Equal([1, 2], bucket.InsertMany<object>([new Blog(0, 9), new Post(0, 1)]));
        Assert.Equal((new Blog(1, 9), new Post(2, 1)), (bucket.Get<Blog>(1), bucket.Get<Post>(2)));
        Assert.True(older.Insert(new Blog(5, 9)).IsObjectId);
    }

    [Fact]
    public void An_update_may_change_what_no_computed_member_reads()
    {
        var (bucket, update) = (Open(options: Newest), new BucketUpdate<Person>());
        bucket.Insert(new Person("a", "b", 1, []));
        bucket.Update("{}", update.Set(p => p.Age, 2));
        Assert.Single(bucket.Find<Person>(p => p.Age == 2 && p.Title == "a b: 0"));
        object[] stale = [update.Set(p => p.Last, "c"), update.Add(p => p.Lines, new Line("a")), new BucketUpdate<Echo>().Set(e => e.N, 1)];
        Assert.All(stale, own => Assert.Contains("stale", Fails(BucketError.InvalidInput, () => bucket.Update("{}", own)).Message));
        Fails(BucketError.InvalidInput, () => bucket.Update("{}", new BucketUpdate<Price>().Set(price => price.Net, 1)));
        Fails(BucketError.InvalidInput, () => bucket.Update(bucket.Where<Person>(_ => true), new { Last = "c" }));
    }

    [Fact]
    public void A_subclass_is_found_without_its_marker_and_an_upsert_or_a_conversion_writes_one()
    {
        var bucket = Open(options: Newest);
        bucket.InsertMany(["""{"_id": 1, "breed": "collie"}""", """{"_id": 2, "name": "pet"}"""]);
        bucket.Replace(1, bucket.Get<Pet>(1));
        bucket.Upsert(bucket.Where<Cat>(cat => cat.Age == 0), new BucketUpdate<Cat>().SetOnInsert(cat => cat.Name, "Tom"));
        Assert.Equal([new Dog { Id = 1, Breed = "collie" }], bucket.Find<Dog>());
        Assert.Equal(new Cat { Id = 3, Name = "Tom" }, bucket.Get<Pet>(3));
        Assert.Null(bucket.Get<Dog>(3));
        bucket.Convert(document => document[0] == 2 ? null : typeof(Dog));
        Assert.Equal([typeof(Dog), typeof(Pet), typeof(Cat)], bucket.Find<Pet>().Select(pet => pet.GetType()));
    }

    [Fact]
    public void What_cannot_be_loaded_is_refused_by_the_newest_mapping_alone()
    {
        var (bucket, older) = (Open(options: Newest), Open("older", Manual with { Mapping = BucketMapping.Version2 }));
        foreach (object value in new object[] { new Hidden("a"), new Tuple<ReadOnlyCollection<int>>(new([1])) })
        {
            Assert.Contains("could not be loaded", Fails(BucketError.InvalidInput, () => bucket.Insert(value)).Message);
            Assert.True(older.Insert(value).IsObjectId);
        }
    }

    [Fact]
    public void Fields_that_clash_point_back_or_hold_no_data_do_not_fail_a_write()
    {
        var (bucket, tree) = (Open(options: Newest), new Tree { Name = "root", Stop = default, Kind = typeof(int) });
        tree.Children.Add(new() { Name = "leaf", Parent = tree });
        var id = bucket.Insert(tree);
        Assert.Equal(["_id", "name", "children", "parent"], bucket.Get(id)!.Names);
        Assert.Equal("leaf", bucket.Get<Tree>(id)!.Children.Single().name);
    }

    [Fact]
    public void Inserting_loaded_JSON_keeps_the_stored_types()
    {
        var (bucket, first, second) = (Open(options: Newest), Open("a"), Open("b"));
        var id = bucket.Insert(GoldenTests.AllTypes);
        first.Insert(bucket.Get<JsonObject>(id));
        second.Insert(bucket.Get<Dictionary<string, object>>(id));
        Assert.All([first, second], copy => Assert.Equal(bucket.Get<string>(id), copy.Get<string>(id)));
    }

    [Fact]
    public void An_untyped_update_of_a_typed_query_gets_the_stored_names_and_values()
    {
        var bucket = Open(options: Newest);
        var (names, all) = (bucket.Get(bucket.Insert(new Order()))!.Names, bucket.Where<Order>(_ => true));
        bucket.Update(all, new { State = State.Paid, Mail = "m" });
        bucket.Update(all, """{"$inc": {"Home.Floor": 1}, "Name": "n"}""");
        Assert.Single(bucket.Find<Order>(o => o.State == State.Paid && o.Mail == "m" && o.Home.Floor == 3 && o.Name == "n"));
        Assert.Equal(names, bucket.Get(1)!.Names);
    }

    [Fact]
    public void An_update_that_would_damage_its_object_is_refused()
    {
        var (bucket, update) = (Open(options: Newest), new BucketUpdate<Order>());
        var before = bucket.Get(bucket.Insert(new Order { Count = int.MaxValue }));
        object[] updates =
        [
            update, update.Increment(o => o.Count, 1), update.Set(o => o.Id, 2), update.Set(o => o.Count, long.MaxValue),
            update.Set(o => o.Count, o => o.Rank!.Value), update.Set(o => o.Name, o => o.Name.Substring(9)),
            update.Add(o => o.Tags, "a").Remove(o => o.Tags, "b"), new BucketUpdate<Square>().Set(square => square.Side, 2),
        ];
        Assert.All(updates, refused => Fails(BucketError.InvalidInput, () => bucket.Update("{}", refused)));
        Assert.Equal(before, bucket.Get(1));
    }

    [Fact]
    public void A_filter_spares_documents_of_other_types_and_refuses_what_it_cannot_see()
    {
        var bucket = Open(options: Newest);
        bucket.Insert("""{"side": 2}""");
        Assert.Equal(0, bucket.Delete(bucket.Where<Order>(o => o.Count == 0)));
        bucket.Insert("""{"IsPaid": false}""");
        Fails(BucketError.InvalidInput, () => bucket.Count(bucket.Where<Order>(o => !o.IsPaid)));
        Assert.Contains("area", Fails(BucketError.InvalidInput, () => bucket.Count(bucket.Where<Square>(s => s.Area != 4))).Message);
        Assert.Contains("area", Fails(BucketError.InvalidInput, () => bucket.Count(bucket.Where<Square>(s => s.Area % 2 != 0))).Message);
    }

    [Fact]
    public void A_filter_for_a_default_reads_an_index_in_order_while_no_document_lacks_the_field()
    {
        var bucket = Open(options: Newest);
        bucket.EnsureIndex<Order>(o => new { o.State, o.At });
        bucket.InsertMany(Enumerable.Range(0, 20).Select(day => new Order { At = Models.Start.AddDays(day) }));
        var next = bucket.Where<Order>(o => o.State == State.New).OrderByDescending<Order>(o => o.At) with { Limit = 1 };
        Assert.Equal("points [state,at]: examined 1, returned 1", $"{bucket.Explain(next)}");
        bucket.Update(BucketQuery.ById(20), """{"$unset": "state"}""");
        Assert.Equal(20, bucket.Find<Order>(next).Single().Id);
    }

    [Fact]
    public void A_string_that_was_imported_as_an_ObjectId_is_found()
    {
        var bucket = Open(options: Newest);
        var link = bucket.Get<Link>(bucket.Insert(new { target = ObjectId.GenerateNewId() }))!;
        bucket.Insert(link);
        Assert.Equal([link, link], bucket.Find<Link>(other => other.Target == link.Target));
    }

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_generated_context_serves_the_whole_zoo()
    {
        var json = new JsonSerializerOptions(JsonSerializerOptions.Web) { TypeInfoResolver = Generated.Default };
        await ZooRun.RunAsync(BucketClient.For(Open(options: Newest with { Json = json })), 4, ZooRun.Round, hasIndexes: false);
    }

    [Theory]
    [Trait("Tier", "2")]
    [InlineData("1")]
    [InlineData("""["var", 1]""")]
    [InlineData("""["IsMatch", ["value", "String", "a"], "(?=a)", 0]""")]
    [InlineData("""["culture", "no culture", 0]""")]
    [InlineData("""["ToLocalTime", ["value", "DateTime", {"$date": 0}], ["value", "String", "No/Zone"]]""")]
    [InlineData("""["Launch", ["var", 0]]""")]
    [InlineData("""["load", "Int32", ["var", 0]]""")]
    [InlineData("""["Select", L, ["Select", L, ["Select", L, L]]]""")]
    public void A_malformed_or_endless_computation_is_refused(string program)
    {
        var bucket = Open(options: Newest);
        bucket.Insert(new { list = new int[1000] });
        program = program.Replace(" L", """["load", "List", ["get", ["var", 0], ["list"], false, null]]""");
        Fails(BucketError.InvalidInput, () => bucket.Count($$"""{"$compute": {{program}}}"""));
    }

    [JsonSerializable(typeof(Order)), JsonSerializable(typeof(Pet)), JsonSerializable(typeof(Account))]
    private sealed partial class Generated : JsonSerializerContext;

    private sealed record Ticket
    {
        public int Id { get; set; }

        public required string Owner { get; set; }

        public bool IsOpen { get; set; } = true;

        public int? Views { get; set; }

        public Guid Code { get; set; } = Guid.NewGuid();
    }

    private readonly record struct Spot(int Row);

    private sealed record Shelf(int Id, Spot At, HashSet<Line> Lines);

    private sealed record Pair(Line A, Line B);

    private sealed class Price
    {
        public int Net { get; set; }

        public int Gross { get => 2 * Net; set => Net = value / 2; }
    }

    private sealed record Blog(int BlogId, int OwnerId);

    private sealed record Post(int ID, int BlogId);

    private sealed record Person(string First, string Last, int Age, List<Line> Lines)
    {
        public string Title => $"{Name()}: {Lines.Sum(line => line.Amount)}";

        private string Name() => First + " " + Last;
    }

    private sealed record Echo(int N)
    {
        public int Hash => HashCode.Combine(this);
    }

    private sealed record Link([property: BsonRepresentation(BsonType.ObjectId)] string Target);

    private sealed record Square(int Side)
    {
        public int Area => Side * Side;
    }

    private sealed record Row<T>
    {
        public T Id { get; set; } = default!;

        public string? Name { get; set; }
    }

    private sealed class Hidden(string secret)
    {
        public int Length => secret.Length;
    }

    private sealed class Tree
    {
        public string? name;
        public Tree? Parent;
        public CancellationToken Stop;
        public Type? Kind;

        public string? Name { get => name; set => name = value; }

        public List<Tree> Children { get; } = [];
    }
}
