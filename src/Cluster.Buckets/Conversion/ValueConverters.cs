using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Conversion;

/// <summary>Loads the values that plain JSON does not show, in each form that a mapping has stored.</summary>
internal static class ValueConverters
{
    /// <summary>Completes the options. The application's own converters come first.</summary>
    public static JsonSerializerOptions AddTo(JsonSerializerOptions options)
    {
        options.Converters.Add(new Loader<ObjectId>(value => value switch
        {
            BsonObjectId id => id.Value,
            BsonString text when ObjectId.TryParse(text.Value, out var id) => id,
            _ => throw new JsonException(),
        }));
        options.Converters.Add(new Loader<BsonValue>(value => value));
        options.Converters.Add(new Loader<Decimal128>(value => value switch
        {
            { IsNumeric: true } => value.ToDecimal128(),
            BsonDocument { ElementCount: 0 } => Decimal128.Zero, // all that earlier releases stored
            _ => throw new JsonException(),
        }));
        options.Converters.Add(new Loader<TimeSpan>(value => value switch
        {
            BsonInt32 or BsonInt64 => new TimeSpan(value.ToInt64()),
            BsonString text when TimeSpan.TryParseExact(text.Value, "c", CultureInfo.InvariantCulture, out var span) => span,
            _ => throw new JsonException(),
        }));
        options.MakeReadOnly();
        return options;
    }

    private sealed class Loader<T>(Func<BsonValue, T> fromStored) : JsonConverter<T>
    {
        public override bool CanConvert(Type typeToConvert) => typeToConvert == typeof(T) || typeToConvert.IsSubclassOf(typeof(T));

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            fromStored(PlainJson.ReadStored(ref reader));

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            throw new NotSupportedException("These options only load.");
    }
}
