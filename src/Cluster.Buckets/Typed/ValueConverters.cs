using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using MongoDB.Bson;
using static System.FormattableString;

namespace Cluster.Buckets.Typed;

/// <summary>The values that JSON lacks. They are written as Extended JSON. Most are read from plain JSON without a converter.</summary>
internal static class ValueConverters
{
    public static IEnumerable<JsonConverter> ForReading()
    {
        yield return new ObjectIdConverter();
        yield return new Wrapper<BsonValue>(value => JsonText.OfValue(ExactConverters.WithoutWrappers(value), JsonForm.Exact), own => own);
        yield return new Wrapper<Decimal128>(Decimal, value => value switch
        {
            { IsNumeric: true } => value.ToDecimal128(),
            BsonDocument { ElementCount: 0 } => Decimal128.Zero, // all that earlier releases stored
            _ => throw new JsonException(),
        });
        yield return new Wrapper<TimeSpan>(
            span => Invariant($"{span.Ticks}"),
            value => value is BsonInt32 or BsonInt64 ? new(value.ToInt64()) : throw new JsonException());
    }

    /// <summary>In addition to those for reading.</summary>
    public static JsonConverter ForWriting() => new Wrapper<decimal>(Decimal);

    public static string Uuid(Guid uuid) => $"{{\"$uuid\":\"{uuid}\"}}";

    private static string Decimal<T>(T number) => Invariant($"{{\"$numberDecimal\":\"{number}\"}}");

    public static string Double<T>(T number)
        where T : IFormattable
    {
        string text = number.ToString(null, CultureInfo.InvariantCulture);
        return text != "-0" && char.IsAsciiDigit(text[^1]) ? text : $"{{\"$numberDouble\":\"{text}\"}}";
    }

    private sealed class Wrapper<T>(Func<T, string> toJson, Func<BsonValue, T>? fromStored = null) : JsonConverter<T>
    {
        public override bool CanConvert(Type typeToConvert) => typeToConvert == typeof(T) || typeToConvert.IsSubclassOf(typeof(T));

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            fromStored!(PlainJson.ReadStored(ref reader));

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => writer.WriteRawValue(toJson(value));
    }

    private sealed class ObjectIdConverter : JsonConverter<ObjectId>
    {
        public override ObjectId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            PlainJson.Expect(BsonType.ObjectId, ref reader);
            return ObjectId.TryParse(reader.GetString(), out var id) ? id : throw new JsonException();
        }

        public override void Write(Utf8JsonWriter writer, ObjectId value, JsonSerializerOptions options) =>
            writer.WriteRawValue($"{{\"$oid\":\"{value}\"}}");
    }
}
