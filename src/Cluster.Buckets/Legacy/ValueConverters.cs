using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Cluster.Buckets.Typed;
using MongoDB.Bson;
using static System.FormattableString;

namespace Cluster.Buckets.Legacy;

/// <summary>The values that JSON lacks. They are written as Extended JSON. Most are read from plain JSON without a converter.</summary>
internal static class ValueConverters
{
    public static IEnumerable<JsonConverter> ForReading(bool native)
    {
        yield return new ObjectIdConverter();
        yield return new Wrapper<BsonValue>(value => JsonText.OfValue(value, JsonForm.Exact), value => value);
        yield return new Wrapper<Decimal128>(Decimal, value => value switch
        {
            { IsNumeric: true } => value.ToDecimal128(),
            BsonDocument { ElementCount: 0 } => Decimal128.Zero, // all that earlier releases stored
            _ => throw new JsonException(),
        });
        if (!native) yield break;
        yield return new Wrapper<TimeSpan>(span => Invariant($"{span.Ticks}"), value => value switch
        {
            BsonInt32 or BsonInt64 => new TimeSpan(value.ToInt64()),
            BsonString text when TimeSpan.TryParseExact(text.Value, "c", CultureInfo.InvariantCulture, out var span) => span,
            _ => throw new JsonException(),
        });
    }

    /// <summary>In addition to those for reading.</summary>
    public static IEnumerable<JsonConverter> ForWriting(bool native, JsonNumberHandling numbers)
    {
        yield return new Wrapper<DateTime>(time => Date(new DateTimeOffset(InstantOf(time, native), TimeSpan.Zero)));
        yield return new Wrapper<DateTimeOffset>(Date);
        yield return new Wrapper<decimal>(Decimal);
        if (!numbers.HasFlag(JsonNumberHandling.WriteAsString))
        {
            yield return new Wrapper<double>(Double);
            yield return new Wrapper<float>(Double);
        }

        if (!native) yield break;
        yield return new Wrapper<byte[]>(bytes => JsonText.OfValue(bytes, JsonForm.Exact));
        yield return new Wrapper<Guid>(Uuid);
    }

    public static DateTime InstantOf(DateTime time, bool native) =>
        native || time.Kind == DateTimeKind.Local ? BsonUtils.ToUniversalTime(time) : time;

    public static string Uuid(Guid uuid) => $"{{\"$uuid\":\"{uuid}\"}}";

    private static string Date(DateTimeOffset time) => Invariant($"{{\"$date\":{time.ToUnixTimeMilliseconds()}}}");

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
        public override ObjectId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            ObjectId.TryParse(reader.GetString(), out var id) ? id : throw new JsonException();

        public override void Write(Utf8JsonWriter writer, ObjectId value, JsonSerializerOptions options) =>
            writer.WriteRawValue($"{{\"$oid\":\"{value}\"}}");
    }
}
