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
