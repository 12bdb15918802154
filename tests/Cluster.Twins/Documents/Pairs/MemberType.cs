using System.Text.Json;
using System.Text.Json.Serialization;
using MongoDB.Bson;

namespace Cluster.Twins.Documents.Pairs;

/// <summary>A type that the changing member may have, with its values.</summary>
/// <param name="Form">
/// Types of one form are stored alike, so the store compares their values even if they do not load. Null if a converter reads them.
/// </param>
internal sealed record MemberType(Type Type, string? Form, object?[] Values)
{
    private const string Number = "number";

    private static readonly DateTime Noon = new(2026, 10, 24, 12, 0, 0, DateTimeKind.Utc);
    private static readonly Guid Uuid = new(7, 7, 7, 1, 2, 3, 4, 5, 6, 7, 8);

    public static readonly MemberType[] All =
    [
        Of(Number, 0, 1, 2), Of<int?>(Number, null, 1, 2), Of(Number, 1L, 2L, 5_000_000_000), Of(Number, 1.0, 2.0, 0.25),
        Of(Number, 1m, 2.0m, 0.5m), Of(Number, State.Open, State.Paid, State.Sent), Of(Number, TimeSpan.Zero, TimeSpan.FromTicks(2)),
        Of(null, NamedState.Open, NamedState.Paid, NamedState.Sent), Of("boolean", true, false),
        Of("text", null, "ada", "Ada", "Paid", "SEnt", "2026-10-24", "http://a/1"), Of("UUID", Uuid, Guid.Empty),
        Of("ObjectId", new ObjectId("65f000000000000000000001"), new("65f000000000000000000002")), Of("time", Noon, Noon.AddDays(1)),
        Of<DateTime?>("time", null, Noon, Noon.AddDays(-1)), Of("instant", new DateTimeOffset(Noon), new(Noon.AddDays(1))),
        Of("day", new DateOnly(2026, 10, 24), new(2026, 10, 25)), Of("clock", new TimeOnly(9, 0), new(12, 30)),
        Of("text", new Uri("http://a/1"), new("http://A/1#top"), new("http://a/2")), Of<List<int>>("list", [], [1, 1], [1, 2]),
        Of<HashSet<int>>("list", [], [1], [1, 2]), Of("object", new Money(1, "EUR"), new(2, "EUR"), null),
        Of(null, new Reference(Uuid), new(Guid.Empty)), Of(null, new Code("ada"), new("ADA"), new("bo")),
        Of(null, new Slug("ada"), new("paid")),
    ];

    public static MemberType Text => Array.Find(All, own => own.Type == typeof(string))!;

    public override string ToString() => Type.Name + string.Concat(Type.GenericTypeArguments.Select(own => $" of {own.Name}"));

    private static MemberType Of<T>(string? form, params T[] values) => new(typeof(T), form, [.. values.Cast<object?>()]);
}

internal sealed record Money(int Amount, string? Currency);

/// <summary>A typed id without a converter.</summary>
internal readonly record struct Key(int Value);

/// <summary>A typed id with a converter.</summary>
[JsonConverter(typeof(Converter))]
internal readonly record struct Reference(Guid Value)
{
    private sealed class Converter : JsonConverter<Reference>
    {
        public override Reference Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetGuid());

        public override void Write(Utf8JsonWriter writer, Reference value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.Value);
    }
}

/// <summary>A typed id whose converter changes what it loads.</summary>
[JsonConverter(typeof(Converter))]
internal readonly record struct Slug(string? Text)
{
    private sealed class Converter : JsonConverter<Slug>
    {
        public override Slug Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(reader.GetString()?.ToLowerInvariant());

        public override void Write(Utf8JsonWriter writer, Slug value, JsonSerializerOptions options) => writer.WriteStringValue(value.Text);
    }
}

/// <summary>Has a converter and its own equality.</summary>
[JsonConverter(typeof(Converter))]
internal sealed record Code(string Text)
{
    public bool Equals(Code? other) => string.Equals(Text, other?.Text, StringComparison.OrdinalIgnoreCase);

    public override int GetHashCode() => StringComparer.OrdinalIgnoreCase.GetHashCode(Text);

    private sealed class Converter : JsonConverter<Code>
    {
        public override Code Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => new(reader.GetString()!);

        public override void Write(Utf8JsonWriter writer, Code value, JsonSerializerOptions options) => writer.WriteStringValue(value.Text);
    }
}
