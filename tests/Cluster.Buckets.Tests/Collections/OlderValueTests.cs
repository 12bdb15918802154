using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Serialization;
using Cluster.Buckets.Documents;
using Cluster.Buckets.Queries;
using Cluster.Buckets.Trees;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>Stored values that the present class would have written in another way. They are found, or the call is refused.</summary>
public sealed class OlderValueTests : StoreTest
{
    private static readonly DateTime Noon = new(2026, 10, 24, 12, 0, 0, DateTimeKind.Utc);

    [JsonConverter(typeof(JsonStringEnumConverter))]
    private enum Status { InProgress, Invoiced, Paid }

    [Fact]
    public async Task A_query_through_an_index_is_refused_while_a_document_has_another_form()
    {
        await CheckAsync(Noon, DateOnly.FromDateTime(Noon), box => box.Value > new DateOnly(2026, 1, 1));
        await CheckAsync(Noon, new DateTimeOffset(Noon), box => box.Value > DateTimeOffset.UnixEpoch);
        await CheckAsync(new TimeOnly(20, 15), DateOnly.FromDateTime(Noon), box => box.Value == new DateOnly(2026, 10, 24));
        await CheckAsync("7", 7, box => box.Value == 7);
        await CheckAsync<int?, int>(null, 7, box => box.Value == 7);
        await CheckAsync(7, new Box<int>(1, 7), box => box.Value.Value == 7, box => box.Value.Value);
        await CheckAsync<string[], int[]>(["7"], [7], box => box.Value.Contains(7));
        await CheckAsync<Box<string>[], Box<int>[]>(
            [new(1, "7")], [new(1, 7)], box => box.Value.Any(own => own.Value == 7), box => box.Value.Select(own => own.Value));

        async Task CheckAsync<TOld, TNew>(
            TOld old, TNew value, Expression<Func<Box<TNew>, bool>> filter, Expression<Func<Box<TNew>, object?>>? key = null)
        {
            var boxes = Of<TNew>();
            await boxes.EnsureIndexAsync(key ?? (box => box.Value));
            await boxes.InsertAsync(new(1, value));
            await Of<TOld>().InsertAsync(new(2, old));
            var refusal = await FailsAsync(BucketError.InvalidInput, () => boxes.Where(filter).CountAsync());
            Assert.Equal(new BsonInt32(2), refusal.DocumentId);
            await FailsAsync(BucketError.InvalidInput, () => boxes.Where(filter).DeleteAllAsync());
            File.Verify();
            await boxes.ReplaceAsync(new(2, value));
            var plan = await boxes.Where(filter).ExplainAsync();
            Assert.Equal((1, 2), (plan.Indexes.Count, plan.Returned));
            await boxes.DropAsync();
        }
    }

    [Fact]
    public async Task An_index_that_answers_the_filter_does_not_skip_the_check_of_another_member()
    {
        await Of<Box<string>>().InsertAsync(new(1, new(5, "7")));
        var boxes = Of<Box<int>>();
        await boxes.EnsureIndexAsync(box => box.Value.Id);
        foreach (var query in new[] { boxes.Where(box => box.Id > 0), boxes.Where(box => box.Value.Id > 0) })
            await FailsAsync(BucketError.InvalidInput, () => query.OrderBy(box => box.Value.Value).Take(1).DeleteAllAsync());
        Assert.Equal(1, await boxes.Where(box => box.Value.Id > 0).CountAsync());
    }

    [Fact]
    public async Task A_query_counts_the_forms_of_no_index_that_its_plan_does_not_depend_on()
    {
        await Of<int>().EnsureIndexAsync(box => box.Value);
        await Of<int>().EnsureIndexAsync(box => new { box.Value, box.Id });
        await Of<int>().InsertManyAsync([new(1, 7), new(2, 8)]);
        File.Write(open =>
        {
            var stored = open.Writer.Collections.Find(open.Pages, "box");
            var bare = stored with { Indexes = [.. stored.Indexes.Select(index => index with { Forms = null })] };
            var forms = new UncountedForms();
            Assert.Same(bare, forms.Complete(open.Pages, bare, new CompiledQuery(BucketQuery.ById(1)), default));
            var counted = forms.Complete(open.Pages, bare, query: null, default);
            Assert.All([1, 2], i => Assert.Equal(stored.Indexes[i].Forms!.Bytes.ToArray(), counted.Indexes[i].Forms!.Bytes.ToArray()));
            return 0;
        });
    }

    [Fact]
    public async Task An_index_that_an_earlier_release_has_written_last_hides_no_document()
    {
        await Of<int>().EnsureIndexAsync(box => box.Value);
        await Of<int>().InsertManyAsync([new(1, 7), new(2, 8)]);
        var query = Of<int>().Where(box => box.Value == 7);
        DropCounts();
        Assert.Equal(1, (await query.ExplainAsync()).Examined);

        await Of<string>().InsertAsync(new(3, "7"));
        DropCounts();
        await FailsAsync(BucketError.InvalidInput, () => query.CountAsync());
        await FailsAsync(BucketError.InvalidInput, () => query.DeleteAllAsync());
        await Of<int>().ReplaceAsync(new(3, 7));
        Assert.NotNull(File.IndexesOf("box")[1].Forms);
        Assert.Equal(2, (await query.ExplainAsync()).Examined);
        File.Verify();

        void DropCounts()
        {
            File.Write(open =>
            {
                var stored = open.Writer.Collections.Find(open.Pages, "box");
                byte[] entry = CollectionList.Encode(stored)[..^stored.EncodeTail().Length];
                return new TreeWriter(open.Pages).Put(open.Writer.Collections.Root, CollectionList.KeyOf("box"), entry, replace: true);
            });
            Assert.Null(File.IndexesOf("box")[1].Forms);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_filter_finds_the_name_of_an_enum_in_any_case(bool hasIndex)
    {
        if (hasIndex) await Of<Status>().EnsureIndexAsync(box => box.Value);
        await Of<Status>().InsertManyAsync([new(1, Status.InProgress), new(2, Status.Invoiced), new(3, Status.Paid)]);
        var query = Of<Status>().Where(box => box.Value == Status.InProgress);
        Assert.Equal(hasIndex ? 1 : 3, (await query.ExplainAsync()).Examined);
        string[] names = ["Inprogress", "INProgress", "iNPROGRESS", "inProgresS", "InVoiced"];
        await Of<string>().InsertManyAsync(names.Select(name => new Box<string>(0, name)));
        Assert.Equal([1, 4, 5, 6, 7], (await query.ToListAsync()).Select(box => box.Id).Order());
        Assert.Equal(3, await Of<Status>().Where(box => box.Value != Status.InProgress).CountAsync());
    }

    [Fact]
    public async Task The_client_decides_for_a_typed_id_whose_converter_changes_its_value()
    {
        await Of<string>().InsertManyAsync([new(1, "ADA"), new(2, "bo")]);
        var lowered = await Of<Lowered>().Where(box => box.Value == new Lowered("ada")).ExplainAsync();
        Assert.Equal((true, 1), (lowered.RunsInClient, lowered.Returned));
        var kept = await Of<Code>().Where(box => box.Value == new Code("ADA")).ExplainAsync();
        Assert.Equal((false, 1), (kept.RunsInClient, kept.Returned));
    }

    [Fact]
    public async Task A_unique_index_is_refused_until_the_documents_store_what_a_setter_makes_of_them()
    {
        await Of<string>().EnsureIndexAsync(box => box.Value, unique: true);
        await Of<string>().InsertManyAsync([new(1, "bo"), new(2, " ada")]);
        var trimming = Store.Collection<Trimming>("box");
        var refusal = await FailsAsync(BucketError.InvalidInput, () => trimming.EnsureIndexAsync(own => own.Value, unique: true));
        Assert.Contains("load and save", refusal.Message);
        await trimming.ReplaceAsync((await trimming.GetAsync(refusal.DocumentId!))!);
        Assert.False(await trimming.EnsureIndexAsync(own => own.Value, unique: true));
        await FailsAsync(BucketError.DuplicateKey, () => trimming.InsertAsync(new() { Value = "ada " }));
    }

    [Fact]
    public async Task A_unique_index_is_refused_until_the_documents_have_the_form_of_a_new_converter()
    {
        await Of<Code>().EnsureIndexAsync(box => box.Value, unique: true);
        await Of<Code>().InsertManyAsync([new(1, new("1")), new(3, new("9"))]);
        await Of<int>().InsertAsync(new(2, 7));
        var refusal = await FailsAsync(BucketError.InvalidInput, () => Of<Code>().EnsureIndexAsync(box => box.Value, unique: true));
        await Of<Code>().ReplaceAsync((await Of<Code>().GetAsync(refusal.DocumentId!))!);
        Assert.False(await Of<Code>().EnsureIndexAsync(box => box.Value, unique: true));
        await FailsAsync(BucketError.DuplicateKey, () => Of<Code>().InsertAsync(new(4, new("7"))));
    }

    [Fact]
    public async Task A_unique_index_on_a_Uri_must_name_its_text()
    {
        var refusal = await FailsAsync(BucketError.InvalidInput, () => Of<Uri>().EnsureIndexAsync(box => box.Value, unique: true));
        Assert.Contains("own equality", refusal.Message);
        await Of<string>().EnsureIndexAsync(box => box.Value, unique: true);
        Assert.False(await Of<Uri>().EnsureIndexAsync(box => box.Value.OriginalString, unique: true));
        await Of<Uri>().InsertManyAsync([new(1, new("http://a/1")), new(2, new("http://a/1#top"))]);
        await FailsAsync(BucketError.DuplicateKey, () => Of<Uri>().InsertAsync(new(3, new("http://a/1"))));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_class_loads_its_member_in_the_other_spelling_and_refuses_to_filter_it(bool hasIndex)
    {
        if (hasIndex) await Of<string>().EnsureIndexAsync(box => box.Value);
        await Store.Collection<Cased<string>>("box").InsertAsync(new(1, "ada"));
        Assert.Equal(new(1, "ada"), await Of<string>().GetAsync(1));
        var refusal = await FailsAsync(BucketError.InvalidInput, () => Of<string>().Where(box => box.Value == "ada").CountAsync());
        Assert.Contains("spelling", refusal.Message);
        await Of<string>().ReplaceAsync(new(1, "bo"));
        Assert.Equal(new(1, "bo"), await Store.Collection<Cased<string>>("box").GetAsync(1));
        Assert.Equal(1, await Of<string>().Where(box => box.Value == "bo").CountAsync());

        await Store.Collection<Box<Cased<int>[]>>("inner").InsertAsync(new(1, [new(1, 7)]));
        var inner = Store.Collection<Box<Box<int>[]>>("inner");
        Assert.Equal([new(1, 7)], (await inner.GetAsync(1))!.Value);
        await FailsAsync(BucketError.InvalidInput, () => inner.Where(box => box.Value.Any(own => own.Value == 0)).CountAsync());
    }

    [Fact]
    public async Task During_a_rename_the_newer_class_sees_each_write_of_either_name()
    {
        var (older, newer) = (Store.Collection<Booking>("c"), Store.Collection<Renamed>("c"));
        await older.InsertAsync(new(1, "first", 1, 2));
        for (int round = 0; round < 2; round++)
        {
            await newer.UpdateAllAsync(u => u.Set(own => own.Guest, "newer"));
            Assert.Equal("newer", (await newer.GetAsync(1))!.Guest);
            await older.UpdateAllAsync(u => u.Set(own => own.Name, "older"));
            Assert.Equal("older", (await newer.GetAsync(1))!.Guest);
        }

        await newer.ReplaceAsync(new() { Id = 1, Guest = "newer", From = 1, To = 2 });
        await older.ReplaceAsync((await older.GetAsync(1))!);
        Assert.Equal("newer", (await newer.GetAsync(1))!.Guest);
        await older.UpdateAllAsync(u => u.Set(own => own.Name, "older"));
        Assert.Equal("older", (await newer.GetAsync(1))!.Guest);
    }

    [Fact]
    public async Task A_setter_that_checks_another_member_loads_fields_in_any_order()
    {
        var (older, newer) = (Store.Collection<Booking>("c"), Store.Collection<Renamed>("c"));
        await newer.InsertAsync(new() { Id = 1, Guest = "ada", From = 1, To = 5 });
        await older.ReplaceAsync((await older.GetAsync(1))! with { From = 2 });
        var stored = (await older.GetRawAsync(1))!.Document;
        Assert.True(stored.IndexOfName("to") < stored.IndexOfName("from"));
        var loaded = (await newer.GetAsync(1))!;
        Assert.Equal(("ada", 2, 5), (loaded.Guest, loaded.From, loaded.To));
    }

    private DocumentCollection<Box<T>> Of<T>() => Store.Collection<Box<T>>("box");

    private sealed record Box<T>(int Id, T Value);

    private sealed record Cased<T>(int Id, [property: JsonPropertyName("Value")] T Value);

    private sealed record Booking(int Id, string? Name, int From, int To);

    private sealed class Renamed
    {
        public int Id { get; set; }

        public string? Guest { get; set; }

        public string? Name { set => Guest = value; }

        public int From { get; set; }

        public int To { get; set => field = From > 0 && value >= From ? value : throw new ArgumentException("it needs its start"); }
    }

    private sealed class Trimming
    {
        public int Id { get; set; }

        public string Value { get; set => field = value.Trim(); } = "";
    }

    [JsonConverter(typeof(Converter))]
    private readonly record struct Lowered(string Text)
    {
        private sealed class Converter : JsonConverter<Lowered>
        {
            public override Lowered Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
                new(reader.GetString()!.ToLowerInvariant());

            public override void Write(Utf8JsonWriter writer, Lowered value, JsonSerializerOptions options) =>
                writer.WriteStringValue(value.Text);
        }
    }

    /// <summary>Was once stored as a number.</summary>
    [JsonConverter(typeof(Converter))]
    private readonly record struct Code(string Text)
    {
        private sealed class Converter : JsonConverter<Code>
        {
            public override Code Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
                new(reader.TokenType == JsonTokenType.Number ? "7" : reader.GetString()!);

            public override void Write(Utf8JsonWriter writer, Code value, JsonSerializerOptions options) =>
                writer.WriteStringValue(value.Text);
        }
    }
}
