using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>A unique index holds for the values that objects load with, in whichever spelling or text they are stored.</summary>
public sealed class UniqueKeyTests : StoreTest
{
    private DocumentCollection<Camel> Camels => Store.Collection<Camel>("c");

    private DocumentCollection<Pascal> Pascals => Store.Collection<Pascal>("c");

    [Fact]
    public async Task A_new_index_counts_the_values_in_the_other_spelling()
    {
        await Pascals.InsertAsync(new(1, "a"));
        await Camels.EnsureIndexAsync(u => u.Mail, unique: true);
        await FailsAsync(BucketError.DuplicateKey, () => Camels.InsertAsync(new(2, "a")));
        await Camels.InsertAsync(new(2, "b"));
    }

    [Fact]
    public async Task A_replace_that_changes_the_spelling_keeps_the_key()
    {
        await Pascals.EnsureIndexAsync(u => u.Mail, unique: true);
        await Pascals.EnsureIndexAsync(u => u.Friends!.Select(friend => friend.Mail), unique: true);
        await Pascals.InsertAsync(new(1, "a", [new(7, "f")]));
        await Camels.ReplaceAsync((await Camels.GetAsync(1))!);
        await FailsAsync(BucketError.DuplicateKey, () => Pascals.InsertAsync(new(2, "a")));
        await FailsAsync(BucketError.DuplicateKey, () => Pascals.InsertAsync(new(2, "b", [new(8, "f")])));
        await Pascals.InsertAsync(new(2, "b", [new(8, "g")]));
        await FailsAsync(BucketError.DuplicateKey, () => Camels.ReplaceAsync(new(2, "a", [new(8, "g")])));
        File.Verify();
    }

    [Fact]
    public async Task An_index_counts_the_other_spelling_that_a_class_writes_later()
    {
        await Pascals.EnsureIndexAsync(u => u.Mail, unique: true);
        await Pascals.EnsureIndexAsync(u => u.Friends!.Select(friend => friend.Mail), unique: true);
        await Pascals.InsertAsync(new(1, "a", [new(7, "f")]));
        await FailsAsync(BucketError.DuplicateKey, () => Camels.InsertAsync(new(2, "a")));
        await FailsAsync(BucketError.DuplicateKey, () => Camels.InsertAsync(new(2, "b", [new(8, "f")])));
        await Camels.InsertAsync(new(2, "b"));
        await FailsAsync(BucketError.DuplicateKey, () => Pascals.InsertAsync(new(3, "b")));

        await Camels.DropAsync();
        await Camels.EnsureIndexAsync(u => u.Mail, unique: true);
        await Pascals.InsertAsync(new(1, "a"));
        await FailsAsync(BucketError.DuplicateKey, () => Camels.InsertAsync(new(2, "a")));
        File.Verify();
    }

    [Fact]
    public async Task Calls_by_id_find_the_text_that_an_earlier_converter_has_stored()
    {
        var id = Guid.NewGuid();
        await CheckAsync(new Parsed(id), $"{id:D}", $"{id:D}".ToUpperInvariant(), $"{id:N}".ToUpperInvariant(), $"{id:B}");
        await CheckAsync(new Prefixed(7), "7");

        async Task CheckAsync<TId>(TId typed, params string[] texts)
            where TId : notnull
        {
            var present = Store.Collection<Keyed<TId>>("c");
            foreach (string text in texts)
            {
                await Store.Collection<Keyed<string>>("c").InsertAsync(new(text));
                Assert.Equal(new(typed), await present.GetAsync(typed));
                await FailsAsync(BucketError.DuplicateKey, () => present.InsertAsync(new(typed)));
                await FailsAsync(BucketError.InvalidInput, () => present.UpsertAsync(new(typed)));
                Assert.True(await present.DeleteAsync(typed));
            }
        }
    }

    [Fact]
    public async Task A_typed_id_that_reads_a_Guid_is_found_in_either_case()
    {
        var id = new Native(new("0192d4e0-7b3a-7cde-8f12-3456789abcde"));
        var orders = Store.Collection<Order<Native>>("c");
        await Store.Collection<Order<string>>("c").InsertAsync(new(1, $"{id.Value}".ToUpperInvariant()));
        await orders.InsertManyAsync([new(2, new(Guid.Empty)), new(3, new(Guid.AllBitsSet))]);
        var plan = await orders.Where(o => o.Ref == id).ExplainAsync();
        Assert.Equal((false, 1), (plan.RunsInClient, plan.Returned));
        await FailsAsync(BucketError.InvalidInput, () => orders.EnsureIndexAsync(o => o.Ref, unique: true));
    }

    [Fact]
    public Task A_typed_id_that_calls_Parse_is_compared_as_it_loads() => AssertComparesAsLoadedAsync(value => new Parsed(value));

    [Fact]
    public Task A_typed_id_that_constructs_a_Guid_is_compared_as_it_loads() => AssertComparesAsLoadedAsync(value => new Constructed(value));

    [Fact]
    public async Task Conditions_on_typed_ids_without_a_text_make_indexes_of_their_own()
    {
        var users = Store.Collection<Member>();
        TenantId[] tenants = [new(1), new(2)];
        foreach (var tenant in tenants) Assert.True(await users.EnsureIndexAsync(u => u.Mail, u => u.Tenant == tenant, unique: true));
        foreach (var tenant in tenants)
        {
            Assert.False(await users.EnsureIndexAsync(u => u.Mail, u => u.Tenant == tenant, unique: true));
            await users.InsertAsync(new(0, "a", tenant));
            await FailsAsync(BucketError.DuplicateKey, () => users.InsertAsync(new(0, "a", tenant)));
        }
    }

    /// <summary>Only the second key in the order has the older text.</summary>
    private async Task AssertComparesAsLoadedAsync<TRef>(Func<Guid, TRef> wrap)
        where TRef : struct, IEquatable<TRef>
    {
        Guid[] values = [.. "123".Select(digit => Guid.Parse(new string(digit, 32)))];
        var orders = Store.Collection<Order<TRef>>("c");
        await orders.InsertManyAsync([new(1, wrap(values[0])), new(3, wrap(values[2]))]);
        await Store.Collection<Order<string>>("c").InsertAsync(new(2, values[1].ToString("D")));
        TRef[] sought = [wrap(values[1])];
        Assert.Equal(1, await orders.Where(o => sought.Contains(o.Ref)).CountAsync());
        var refusal = await FailsAsync(BucketError.InvalidInput, () => orders.EnsureIndexAsync(o => o.Ref, unique: true));
        Assert.Contains("the document 2 loads with another ref", refusal.Message);
        await orders.Where(o => !sought.Contains(o.Ref)).DeleteAllAsync();
        Assert.Equal(2, Assert.Single(await orders.ToListAsync()).Id);
    }

    private sealed record Camel(int Id, string? Mail, List<Camel>? Friends = null);

    private sealed record Pascal(
        int Id, [property: JsonPropertyName("Mail")] string? Mail, [property: JsonPropertyName("Friends")] List<Pascal>? Friends = null);

    private sealed record Order<TRef>(int Id, TRef Ref);

    private sealed record Keyed<TId>(TId Id);

    [JsonConverter(typeof(Converter))]
    private readonly record struct Prefixed(int Value)
    {
        private sealed class Converter : JsonConverter<Prefixed>
        {
            public override Prefixed Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
                new(int.Parse(reader.GetString()!.TrimStart('#'), CultureInfo.InvariantCulture));

            public override void Write(Utf8JsonWriter writer, Prefixed id, JsonSerializerOptions options) =>
                writer.WriteStringValue($"#{id.Value}");
        }
    }

    [JsonConverter(typeof(Converter))]
    private readonly record struct Native(Guid Value)
    {
        private sealed class Converter : JsonConverter<Native>
        {
            public override Native Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) => new(reader.GetGuid());

            public override void Write(Utf8JsonWriter writer, Native id, JsonSerializerOptions options) =>
                writer.WriteStringValue(id.Value);
        }
    }

    private sealed record Member(int Id, string Mail, TenantId Tenant);

    [JsonConverter(typeof(Converter))]
    private readonly record struct Parsed(Guid Value)
    {
        private sealed class Converter : JsonConverter<Parsed>
        {
            public override Parsed Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
                new(Guid.Parse(reader.GetString()!));

            public override void Write(Utf8JsonWriter writer, Parsed id, JsonSerializerOptions options) =>
                writer.WriteStringValue(id.Value.ToString("N"));
        }
    }

    [JsonConverter(typeof(Converter))]
    private readonly record struct Constructed(Guid Value)
    {
        private sealed class Converter : JsonConverter<Constructed>
        {
            public override Constructed Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
                new(new Guid(reader.GetString()!));

            public override void Write(Utf8JsonWriter writer, Constructed id, JsonSerializerOptions options) =>
                writer.WriteStringValue(id.Value.ToString("N"));
        }
    }

    [JsonConverter(typeof(Converter))]
    private readonly record struct TenantId(int Value)
    {
        public override string ToString() => nameof(TenantId);

        private sealed class Converter : JsonConverter<TenantId>
        {
            public override TenantId Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) => new(reader.GetInt32());

            public override void Write(Utf8JsonWriter writer, TenantId id, JsonSerializerOptions options) =>
                writer.WriteNumberValue(id.Value);
        }
    }
}
