using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>Maps the application's types to documents through System.Text.Json.</summary>
internal sealed class TypedDocuments(JsonSerializerOptions? options)
{
    /// <summary>A generated _id precedes the type discriminator.</summary>
    private JsonSerializerOptions Reading => field ??= new(options ?? JsonSerializerOptions.Web)
    {
        AllowOutOfOrderMetadataProperties = true, Converters = { new ObjectIdConverter() },
    };

    /// <summary>The application's own converters come first.</summary>
    private JsonSerializerOptions Writing => field ??= new(Reading)
    {
        Converters =
        {
            new Wrapper<DateTime>(time => Date(time.Kind == DateTimeKind.Local ? time : new DateTimeOffset(time, TimeSpan.Zero))),
            new Wrapper<DateTimeOffset>(Date),
            new Wrapper<decimal>(number => FormattableString.Invariant($"{{\"$numberDecimal\":\"{number}\"}}")),
            new Wrapper<BsonValue>(value => JsonText.Of(RawBson.IdOf(RawBson.Encode(new(RawBson.IdName, value))), JsonForm.Exact)),
        },
    };

    public BsonDocument ToDocument<T>(T value)
    {
        ArgumentNullException.ThrowIfNull(value);
        if (value is BsonValue bson) return JsonInput.AsDocument(bson, "a document");
        if (value is string json) return JsonInput.ParseDocument(json);
        if (value is byte[] bytes)
        {
            RawBson.Validate(bytes);
            return RawBson.Decode(bytes);
        }

        var document =
            JsonInput.AsDocument(JsonInput.Parse(JsonSerializer.SerializeToUtf8Bytes(value, Writing), exact: true), "a document");
        if (document.TryGetValue(RawBson.IdName, out var id) && (id.IsBsonNull || id == BsonObjectId.Empty))
            document.Remove(RawBson.IdName);
        return document;
    }

    public byte[] Encode<T>(T value) => value as byte[] ?? RawBson.Encode(ToDocument(value));

    public T Decode<T>(byte[] bson)
    {
        if (typeof(T) == typeof(byte[])) return (T)(object)bson;
        if (typeof(T) == typeof(BsonDocument)) return (T)(object)RawBson.Decode(bson);
        if (typeof(T) == typeof(string)) return (T)(object)JsonText.Of(RawValue.Document(bson));
        var json = new ArrayBufferWriter<byte>(2 * bson.Length + 256);
        JsonText.Write(json, RawValue.Document(bson), JsonForm.Plain);
        return JsonSerializer.Deserialize<T>(json.WrittenSpan, Reading)!;
    }

    private static string Date(DateTimeOffset time) => FormattableString.Invariant($"{{\"$date\":{time.ToUnixTimeMilliseconds()}}}");

    /// <summary>Writes Extended JSON. Reading needs no converter, because it gets plain JSON.</summary>
    private sealed class Wrapper<T>(Func<T, string> toJson) : JsonConverter<T>
    {
        public override bool CanConvert(Type typeToConvert) => typeToConvert.IsAssignableTo(typeof(T));

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException();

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
