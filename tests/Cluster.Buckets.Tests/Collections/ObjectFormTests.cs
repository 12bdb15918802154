using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

public sealed class ObjectFormTests : StoreTest
{
    [Fact]
    public async Task Values_load_as_they_were_saved()
    {
        foreach (var kind in Enum.GetValues<DateTimeKind>())
        {
            foreach (var time in new[] { DateTime.MinValue, DateTime.MaxValue, DateTime.Now })
                await AssertComesBackAsync(DateTime.SpecifyKind(time, kind), own => $"{own:O}");
        }

        await AssertComesBackAsync(DateTimeOffset.UnixEpoch.AddTicks(1).ToOffset(TimeSpan.FromMinutes(-330)), own => $"{own:O}");
        await AssertComesBackAsync(
            (1.10m, decimal.MinValue, 0.0000000000000000000000000001m, -0.0, double.NaN, 0.1f, ulong.MaxValue), own => $"{own}");
        await AssertComesBackAsync((TimeSpan.MinValue, TimeOnly.MaxValue, DateOnly.MinValue, Int128.MaxValue, 'ß', Guid.NewGuid()), Json);
        await AssertComesBackAsync(new byte[] { 0, 255 }, Json);
        await AssertComesBackAsync(JsonNode.Parse("""{"a": [1, "2026-01-31", null], "$schema": {}}""")!, Json);
        await AssertComesBackAsync(new Dictionary<string, string> { ["$guid"] = $"{Guid.Empty}" }, Json);
        await AssertComesBackAsync(new Dictionary<DateTime, int> { [DateTime.UnixEpoch] = 1 }, Json);
        await AssertComesBackAsync(new Sometimes { Level = 0 }, own => $"{own.Level}");

        static string Json<T>(T value) => JsonSerializer.Serialize(value, new JsonSerializerOptions { IncludeFields = true });
    }

    [Fact]
    public async Task A_value_that_would_load_as_another_is_refused()
    {
        var loop = new Loop();
        loop.Next = loop;
        await AssertRefusedAsync<object>(5);
        await AssertRefusedAsync("half \uD83D");
        await AssertRefusedAsync(JsonNode.Parse("""{"$date": 5}"""));
        await AssertRefusedAsync(new BsonDocument("a", new BsonDocument("$date", 5)));
        await AssertRefusedAsync(new Stack<int>([1, 2]));
        await AssertRefusedAsync(new Counter().Count());
        await AssertRefusedAsync(loop);
        await AssertRefusedAsync<Sometimes>(new Unlisted());
        Assert.Empty(await Store.ListCollectionsAsync());

        Task AssertRefusedAsync<T>(T value) =>
            FailsAsync(BucketError.InvalidInput, () => Store.Collection<Box<T>>("box").InsertAsync(new(0, value)));
    }

    [Fact]
    public async Task A_replace_and_an_update_keep_a_removed_member()
    {
        var (before, after) = (Store.Collection<Before>("person"), Store.Collection<After>("person"));
        await before.InsertManyAsync([new(1, "a", "fax"), new(2, "b", "fax")]);
        await after.ReplaceAsync((await after.GetAsync(1))!);
        Assert.Equal(2, await after.Where(p => !p.Notified).UpdateAllAsync(u => u.Set(p => p.Notified, true)));
        Assert.Equal(["fax", "fax"], (await before.ToListAsync()).Select(p => p.Fax));
    }

    [Fact]
    public async Task A_filter_is_refused_only_while_a_document_needs_a_default_that_depends_on_its_object()
    {
        var after = Store.Collection<After>("person");
        await Store.Collection<Before>("person").InsertAsync(new(1, "Ada", null));
        await after.EnsureIndexAsync(p => p.Slug);
        Expression<Func<After, bool>>[] filters = [p => p.Slug == "ada", p => p.Slug != null, p => p.Slug.Length == 3];
        foreach (var filter in filters) await FailsAsync(BucketError.InvalidInput, () => after.Where(filter).CountAsync());
        Assert.Equal(0, await after.Where(p => p.Seen < DateTime.UtcNow.AddSeconds(-30)).CountAsync());
        await after.ReplaceAsync((await after.GetAsync(1))!);
        foreach (var filter in filters) Assert.Equal(1, await after.Where(filter).CountAsync());
    }

    [Fact]
    public async Task A_query_that_could_differ_from_LINQ_is_refused()
    {
        var after = Store.Collection<After>();
        Expression<Func<After, bool>>[] filters =
        [
            p => p.Initial == 'a', p => p.Seen.ToLocalTime() > DateTime.Now, p => p.At.Hour == 1, p => p.Seen.Kind == DateTimeKind.Utc,
            p => p.Flags.Contains("A"), p => p.Name.GetHashCode() == 1,
        ];
        foreach (var filter in filters) await FailsAsync(BucketError.InvalidInput, () => after.Where(filter).ToListAsync());
        Fails(BucketError.InvalidInput, () => after.Take(1).Where(p => p.Notified));
        Fails(BucketError.InvalidInput, () => after.OrderBy(p => p.Id).OrderBy(p => p.Name));
        await FailsAsync(BucketError.InvalidInput, () => after.UpdateAllAsync(u => u.Set(p => p.Id, 2)));
    }

    [Fact]
    public async Task A_member_of_another_type_fails_the_load_and_a_filter_with_its_name()
    {
        await Store.Collection<Box<string>>("box").InsertAsync(new(1, "today"));
        var changed = Store.Collection<Box<DateTime?>>("box");
        Assert.Contains("document 1 does not load", (await FailsAsync(BucketError.InvalidInput, () => changed.GetAsync(1))).Message);
        var refusal = await FailsAsync(BucketError.InvalidInput, () => changed.Where(box => box.Value == null).DeleteAllAsync());
        Assert.Contains("value", refusal.Message);
    }

    [Fact]
    public async Task Listed_subclasses_share_a_collection()
    {
        var pets = Store.Collection<Pet>();
        await pets.InsertManyAsync([new Dog { Breed = "collie" }, new Pet()]);
        Assert.Equal([new Dog { Id = 1, Breed = "collie" }, new Pet { Id = 2 }], await pets.ToListAsync());
        Assert.Equal(1, await pets.Where(pet => pet is Dog && ((Dog)pet).Breed == "collie" && ((Dog)pet).Id == 1).CountAsync());
    }

    private async Task AssertComesBackAsync<T>(T value, Func<T, string> show)
    {
        var (boxes, box) = (Store.Collection<Box<T>>("box"), new Box<T>(0, value));
        await boxes.InsertAsync(box);
        Assert.Equal(show(value), show((await boxes.GetAsync(box.Id))!.Value));
    }

    private sealed record Box<T>(int Id, T Value);

    private sealed record Before(int Id, string Name, string? Fax);

    private sealed record After(int Id, string Name, bool Notified)
    {
        public string Slug { get; init; } = Name.ToLowerInvariant();

        public required DateTime Seen { get; init; } = DateTime.UtcNow;

        public DateTimeOffset At { get; init; }

        public HashSet<string> Flags { get; } = new(StringComparer.OrdinalIgnoreCase);

        public char Initial => Name[0];
    }

    private class Sometimes
    {
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public int Level { get; set; } = 2;
    }

    private sealed class Unlisted : Sometimes
    {
        public int More { get; set; }
    }

    private sealed class Loop
    {
        public Loop? Next;
    }

    private sealed class Counter
    {
        private int _hidden;

        public int Twice => 2 * _hidden;

        public Counter Count()
        {
            _hidden++;
            return this;
        }
    }

    [JsonDerivedType(typeof(Dog), "dog")]
    private record Pet
    {
        public int Id { get; set; }
    }

    private sealed record Dog : Pet
    {
        public string? Breed { get; set; }
    }
}
