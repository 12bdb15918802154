using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>The store narrows, and the class decides.</summary>
public sealed class SelectionTests : StoreTest
{
    private DocumentCollection<Person> People => Store.Collection<Person>("c");

    [Fact]
    public async Task A_value_that_a_setter_changes_at_load_is_filtered_sorted_and_counted_as_it_loads()
    {
        await FillAsync();
        var trimming = Store.Collection<Trimming>("c");
        await AssertAsLinqAsync(
            trimming, inClient: true, p => p.Name == "ada", p => p.Name != "ada", p => !(p.Name == "ada" && p.Group == 1),
            p => p.Group == 2 || p.Name.Length == 2, p => !(p.Group == 1 && !p.Name.StartsWith('a')));
        int[] groups = [2, 3];
        await AssertAsLinqAsync(trimming, inClient: true, p => groups.Contains(p.Group) && new[] { "ada", "bo" }.Contains(p.Name));
        await AssertAsLinqAsync(trimming, inClient: false, p => p.Group == 1, p => p.Id > 2, p => p.Tags.Contains("a"));
        Assert.Equal([3, 1], Ids(await trimming.OrderByDescending(p => p.Name).Skip(1).Take(2).ToListAsync()));
        Assert.Equal([2, 1], Ids(await trimming.Where(p => p.Name == "ada").OrderByDescending(p => p.Id).Skip(1).ToListAsync()));
        Assert.Equal(["ada", "bo", "cy"], (await trimming.DistinctAsync(p => p.Name)).Order());
        Assert.Equal([1, 2], (await trimming.Where(p => p.Name == "ada").DistinctAsync(p => p.Group)).Order());
        Assert.Equal(3, await trimming.Where(p => p.Name == "ada").AsAsyncEnumerable().CountAsync());
    }

    [Fact]
    public async Task The_index_of_a_plain_member_narrows_what_the_client_tests()
    {
        await FillAsync();
        await People.EnsureIndexAsync(p => p.Group);
        var plan = await Store.Collection<Trimming>("c").Where(p => p.Name == "ada" && p.Group == 2).ExplainAsync();
        Assert.Equal("points [group], decided in the client: examined 2, returned 1", $"{plan}");
    }

    [Fact]
    public async Task Values_that_an_upgrade_fills_in_at_load_are_found_updated_and_deleted()
    {
        await FillAsync();
        var (renamed, hooked) = (Store.Collection<Renamed>("c"), Store.Collection<Hooked>("c"));
        await AssertAsLinqAsync(renamed, inClient: true, p => p.FullName == "ada", p => p.FullName == null);
        await AssertAsLinqAsync(hooked, inClient: true, p => p.Level == 20, p => p.Tags.Contains("seen"));
        await AssertAsLinqAsync(hooked, inClient: false, p => p.Group == 2);

        Assert.Equal(2, await hooked.Where(p => p.Level == 20).UpdateAllAsync(u => u.Set(p => p.Level, p => p.Level + 1)));
        Assert.Equal([10, 21, 10, 21, 10], (await hooked.ToListAsync()).Select(p => p.Level));
        Assert.Equal("bo!", (await renamed.Where(p => p.FullName == "bo").UpdateFirstAsync(Exclaim))!.FullName);
        Assert.Equal(1, await renamed.Where(p => p.FullName == "ada").DeleteAllAsync());
        Assert.Equal([" ada", "bo!", " cy", "ada "], (await renamed.ToListAsync()).Select(p => p.FullName));

        static void Exclaim(UpdateBuilder<Renamed> update) => update.Set(p => p.FullName, p => p.FullName + "!");
    }

    [Fact]
    public async Task Code_that_only_validates_or_passes_a_value_leaves_a_query_in_the_store()
    {
        await FillAsync();
        var validating = Store.Collection<Validating>("c");
        await AssertAsLinqAsync(validating, inClient: false, p => p.Name == "ada", p => p.Group == 1);
        await FailsAsync(BucketError.InvalidInput, () => validating.UpdateAllAsync(u => u.Set(p => p.Group, -1)));
        await AssertAsLinqAsync(Store.Collection<Skipping>("c"), inClient: true, p => p.Group == 0, p => p.Name == "none");
        await AssertAsLinqAsync(Store.Collection<Written>("c"), inClient: false, p => p.Name == "ada", p => p.Tags.Count == 2);
    }

    [Fact]
    public async Task A_list_that_became_a_set_counts_without_its_duplicates()
    {
        await Of<List<int>>().InsertManyAsync([new(1, [7, 7]), new(2, [7, 8])]);
        await AssertAsLinqAsync(Of<HashSet<int>>(), inClient: true, box => box.Value.Count == 1, box => box.Value.Sum() == 7);
        await AssertAsLinqAsync(Of<HashSet<int>>(), inClient: false, box => box.Value.Contains(8));
    }

    [Fact]
    public async Task A_value_with_its_own_equality_is_found_and_removed_by_it()
    {
        Uri address = new("http://a/1"), same = new("http://A/1#top");
        await Of<Uri>().InsertManyAsync([new(1, address), new(2, same), new(3, new("http://a/2"))]);
        await AssertAsLinqAsync(Of<Uri>(), inClient: true, box => box.Value == address, box => box.Value != same);
        await AssertAsLinqAsync(Of<Uri>(), inClient: false, box => box.Value == null);

        var codes = Store.Collection<Box<List<Code>>>("codes");
        await codes.InsertAsync(new(1, [new("A"), new("b")]));
        var holders = codes.Where(box => box.Value.Contains(new("a")));
        Assert.Equal(1, await holders.UpdateAllAsync(u => u.Remove(box => box.Value, new Code("a"))));
        Assert.Equal("b", (await codes.GetAsync(1))!.Value.Single().Text);
    }

    [Fact]
    public async Task A_typed_id_whose_equality_is_that_of_its_value_is_found_in_the_store()
    {
        await Of<Tag>().InsertManyAsync([new(1, new("a")), new(2, new("A"))]);
        await AssertAsLinqAsync(Of<Tag>(), inClient: false, box => box.Value == new Tag("a"));
    }

    [Fact]
    public async Task A_query_that_meets_a_member_of_another_form_is_refused()
    {
        var (now, day) = (DateTimeOffset.UtcNow, new DateOnly(2026, 1, 1));
        await AssertRefusedAsync<DateTime, DateTimeOffset>(now.UtcDateTime, box => box.Value > now, box => box.Value.UtcDateTime.Year > 1);
        await AssertRefusedAsync<DateTimeOffset, DateTime?>(now, box => box.Value == null || box.Value < now.UtcDateTime);
        await AssertRefusedAsync<DateTime, DateOnly>(now.UtcDateTime, box => box.Value > day);
        await AssertRefusedAsync<string, DateOnly>("soon", box => box.Value > day);
        await AssertRefusedAsync<Box<int>, DateTimeOffset>(new(1, 2), box => box.Value > now);
        var withMore = new Dictionary<string, string> { ["utc"] = "2026-01-31T12:00:00.0000000", ["zone"] = "Z", ["city"] = "Oslo" };
        await AssertRefusedAsync<Dictionary<string, string>, DateTimeOffset>(withMore, box => box.Value > now);
        await AssertRefusedAsync<int[], int>([7], box => box.Value == 7);
        await AssertRefusedAsync<int?, int>(null, box => box.Value > 7);
        await AssertRefusedAsync<int, int[]>(7, box => box.Value.Contains(7), box => box.Value.Length == 0);
        await AssertRefusedAsync<string, Box<string>>("a", box => box.Value.Value == "a");
        await AssertRefusedAsync<DateTime[], DateTimeOffset[]>([now.UtcDateTime], box => box.Value.Any(own => own > now));

        async Task AssertRefusedAsync<TOld, TNew>(TOld stored, params Expression<Func<Box<TNew>, bool>>[] filters)
        {
            await Of<TOld>().UpsertAsync(new(1, stored));
            foreach (var filter in filters)
            {
                var negated = Expression.Lambda<Func<Box<TNew>, bool>>(Expression.Not(filter.Body), filter.Parameters);
                await FailsAsync(BucketError.InvalidInput, () => Of<TNew>().Where(filter).CountAsync());
                var refusal = await FailsAsync(BucketError.InvalidInput, () => Of<TNew>().Where(negated).DeleteAllAsync());
                Assert.Equal(new BsonInt32(1), refusal.DocumentId);
            }
        }
    }

    [Fact]
    public async Task A_sort_and_a_new_index_on_a_member_of_another_form_are_refused()
    {
        await Of<DateTime>().InsertAsync(new(1, DateTime.UtcNow.AddDays(1)));
        await Of<DateTimeOffset>().InsertAsync(new(2, DateTimeOffset.UtcNow));
        await FailsAsync(BucketError.InvalidInput, () => Of<DateTimeOffset>().OrderByDescending(box => box.Value).FirstOrDefaultAsync());
        await FailsAsync(BucketError.InvalidInput, () => Of<DateTimeOffset>().EnsureIndexAsync(box => box.Value));
        await Of<DateTimeOffset>().ReplaceAsync(new(1, DateTimeOffset.UtcNow));
        Assert.True(await Of<DateTimeOffset>().EnsureIndexAsync(box => box.Value));
    }

    [Fact]
    public async Task An_index_on_a_member_of_another_form_is_refused()
    {
        await Of<DateTime>().InsertAsync(new(1, DateTime.UnixEpoch));
        await FailsAsync(BucketError.InvalidInput, () => Of<DateOnly>().EnsureIndexAsync(box => box.Value));
        await Of<DateOnly>().ReplaceAsync(new(1, DateOnly.MaxValue));
        Assert.True(await Of<DateOnly>().EnsureIndexAsync(box => box.Value));
        Assert.False(await Of<DateOnly>().EnsureIndexAsync(box => box.Value));
    }

    [Fact]
    public async Task A_query_of_plain_members_reads_only_its_matches_also_after_a_member_was_added()
    {
        await People.InsertManyAsync(Enumerable.Range(0, 200).Select(n => new Person(0, $"{n}", n % 50, [])));
        var later = Store.Collection<Later>("c");
        await later.InsertAsync(new(0, 7, DateTime.UnixEpoch.AddDays(1), 3));
        await later.EnsureIndexAsync(p => p.Group);
        await later.EnsureIndexAsync(p => p.Seen);
        await later.EnsureIndexAsync(p => p.Level);
        (Expression<Func<Later, bool>> Filter, int Matches)[] cases =
            [(p => p.Group == 7, 5), (p => p.Seen > DateTime.UnixEpoch, 1), (p => p.Level == 3, 1)];
        foreach (var (filter, matches) in cases)
        {
            var plan = await later.Where(filter).ExplainAsync();
            Assert.Equal((false, matches, matches), (plan.RunsInClient, plan.Examined, plan.Returned));
        }
    }

    private static IEnumerable<int> Ids(IEnumerable<IHasId> objects) => objects.Select(own => own.Id);

    private static async Task AssertAsLinqAsync<T>(DocumentQuery<T> query, bool inClient, params Expression<Func<T, bool>>[] filters)
        where T : class, IHasId
    {
        var all = await query.ToListAsync();
        foreach (var filter in filters)
        {
            Assert.Equal(Ids(all.Where(filter.Compile())), Ids(await query.Where(filter).ToListAsync()).Order());
            Assert.Equal(all.Count(filter.Compile()), await query.Where(filter).CountAsync());
            Assert.Equal((filter, inClient), (filter, (await query.Where(filter).ExplainAsync()).RunsInClient));
        }
    }

    private Task FillAsync() => People.InsertManyAsync(
        [new(1, "ada", 1, ["a", "b"]), new(2, " ada", 2, []), new(3, "bo", 1, ["a"]), new(4, " cy", 2, []), new(5, "ada ", 1, [])]);

    private DocumentCollection<Box<T>> Of<T>() => Store.Collection<Box<T>>("box");

    private interface IHasId
    {
        int Id { get; }
    }

    private sealed record Box<T>(int Id, T Value) : IHasId;

    private sealed record Person(int Id, string Name, int Group, List<string> Tags);

    private sealed record Later(int Id, int Group, DateTime? Seen, int Level = 1);

    private sealed class Trimming : IHasId
    {
        public int Id { get; set; }

        public string Name { get; set => field = value.Trim(); } = "";

        public int Group { get; set; }

        public List<string> Tags { get; set; } = [];
    }

    private sealed class Renamed : IHasId
    {
        public int Id { get; set; }

        public string? FullName { get; set; }

        public string? Name { set => FullName = value; }
    }

    private sealed class Hooked : IHasId, IJsonOnDeserialized
    {
        public int Id { get; set; }

        public int Group { get; set; }

        public int? Level { get; set; }

        public List<string> Tags { get; set; } = [];

        void IJsonOnDeserialized.OnDeserialized() => Upgrade();

        private void Upgrade()
        {
            Level ??= 10 * Group;
            if (!Tags.Contains("seen")) Tags.Add("seen");
        }
    }

    private sealed class Validating(string name) : IHasId
    {
        public int Id { get; set; }

        public string Name { get; } = name ?? throw new ArgumentNullException(nameof(name));

        public int Group
        {
            get;
            set
            {
                if (value < 0) throw new InvalidOperationException("a group is not negative");
                field = value;
            }
        }
    }

    private sealed class Skipping : IHasId
    {
        public int Id { get; set; }

        public string? Name { get; set => field = value ?? "none"; }

        public int Group
        {
            get;
            set
            {
                if (value > 1) return;
                field = value;
            }
        }
    }

    private sealed class Written : IHasId
    {
        private readonly List<string> _tags = [];
        private string? _name;

        public int Id { get; set; }

        public string? Name
        {
            get { return _name; }
            set { _name = value; }
        }

        public IReadOnlyList<string> Tags => _tags.AsReadOnly();
    }

    [JsonConverter(typeof(CodeConverter))]
    private sealed record Code(string Text)
    {
        public bool Equals(Code? other) => string.Equals(Text, other?.Text, StringComparison.OrdinalIgnoreCase);

        public override int GetHashCode() => Text.ToUpperInvariant().GetHashCode();
    }

    [JsonConverter(typeof(TagConverter))]
    private sealed record Tag(string Text)
    {
        public bool Equals(Tag? other) => other is not null && Text.Equals(other.Text);

        public override int GetHashCode() => Text.GetHashCode();
    }

    private abstract class AsText<T>(Func<string, T> parse, Func<T, string> print) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => parse(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => writer.WriteStringValue(print(value));
    }

    private sealed class CodeConverter() : AsText<Code>(text => new(text), code => code.Text);

    private sealed class TagConverter() : AsText<Tag>(text => new(text), tag => tag.Text);
}
