using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using MongoDB.Bson;
using MongoDB.Bson.IO;

namespace Cluster.Buckets;

/// <summary>Writes BSON bytes as relaxed Extended JSON on one line.</summary>
internal static class JsonText
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly JsonWriterSettings Relaxed = new() { OutputMode = JsonOutputMode.RelaxedExtendedJson };

    public static string Of(BsonDocument document) => Of(RawValue.Document(RawBson.Encode(document)));

    public static string Of(RawValue value)
    {
        var buffer = new ArrayBufferWriter<byte>();
        Write(buffer, value);
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    public static void WriteLines(IBufferWriter<byte> target, List<byte[]> documents)
    {
        foreach (byte[] document in documents)
        {
            Write(target, RawValue.Document(document));
            target.Write("\n"u8);
        }
    }

    /// <param name="plain">Write ids, dates, decimals and binary data as System.Text.Json expects them, without type wrappers.</param>
    public static void Write(IBufferWriter<byte> target, RawValue value, bool plain = false)
    {
        using var json = new Utf8JsonWriter(target, Options);
        Write(json, value, plain);
    }

    private static void Write(Utf8JsonWriter json, RawValue value, bool plain)
    {
        switch (value.Type)
        {
            case BsonType.Document:
                json.WriteStartObject();
                foreach (var element in value)
                {
                    json.WritePropertyName(element.Name);
                    Write(json, element, plain);
                }

                json.WriteEndObject();
                break;
            case BsonType.Array:
                json.WriteStartArray();
                foreach (var element in value) Write(json, element, plain);
                json.WriteEndArray();
                break;
            case BsonType.String: json.WriteStringValue(value.Text); break;
            case BsonType.Int32: json.WriteNumberValue(BitConverter.ToInt32(value.Bytes)); break;
            case BsonType.Int64: json.WriteNumberValue(BitConverter.ToInt64(value.Bytes)); break;
            case BsonType.Boolean: json.WriteBooleanValue(value.Bytes[0] != 0); break;
            case BsonType.Null: json.WriteNullValue(); break;
            case BsonType.Double when BitConverter.ToDouble(value.Bytes) is var number && double.IsFinite(number):
                string text = number.ToString(CultureInfo.InvariantCulture);
                json.WriteRawValue(plain || text.AsSpan().ContainsAny('.', 'E') ? text : text + ".0");
                break;
            default: WriteExtended(json, RawBson.Decode(value), plain); break;
        }
    }

    private static void WriteExtended(Utf8JsonWriter json, BsonValue value, bool plain)
    {
        switch (value)
        {
            case BsonObjectId id: json.WriteRawValue(plain ? $"\"{id}\"" : $"{{\"$oid\":\"{id}\"}}"); break;
            case BsonDateTime { IsValidDateTime: true } time when plain: json.WriteStringValue(time.ToUniversalTime()); break;
            case BsonBinaryData { SubType: BsonBinarySubType.UuidStandard } uuid when plain: json.WriteStringValue(uuid.ToGuid()); break;
            case BsonBinaryData binary when plain: json.WriteBase64StringValue(binary.Bytes); break;
            case BsonDecimal128 { Value: var number } when plain && !Decimal128.IsNaN(number) && !Decimal128.IsInfinity(number):
                json.WriteRawValue(number.ToString());
                break;
            default: JsonElement.Parse(value.ToJson(Relaxed)).WriteTo(json); break;
        }
    }
}
