using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using MongoDB.Bson;
using MongoDB.Bson.IO;

namespace Cluster.Buckets.Bson;

internal enum JsonForm
{
    /// <summary>Relaxed Extended JSON.</summary>
    Relaxed,

    /// <summary>Also wraps a 64-bit integer that would be read back with 32 bits.</summary>
    Exact,

    /// <summary>Ids, dates, decimals and binary data as System.Text.Json expects them, without type wrappers.</summary>
    Plain,
}

/// <summary>Writes BSON bytes as JSON on one line.</summary>
internal static class JsonText
{
    public const int DecimalBias = 6176;

    private static readonly JsonWriterOptions Options = new() { Encoder = new ReadableEncoder() };
    private static readonly JsonWriterSettings Relaxed = new() { OutputMode = JsonOutputMode.RelaxedExtendedJson };

    public static string Of(BsonDocument document, JsonForm form = default) => Of(RawValue.Document(RawBson.Encode(document)), form);

    public static string OfValue(BsonValue value, JsonForm form) => Of(RawBson.IdOf(RawBson.Encode(new(RawBson.IdName, value))), form);

    public static string Of(RawValue value, JsonForm form = default)
    {
        var buffer = new ArrayBufferWriter<byte>();
        Write(buffer, value, form);
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    public static void WriteLines(IBufferWriter<byte> target, List<byte[]> documents, JsonForm form)
    {
        foreach (byte[] document in documents)
        {
            Write(target, RawValue.Document(document), form);
            target.Write("\n"u8);
        }
    }

    /// <param name="extended">Gets the type of each value that JSON has no type for, by the offset of its end.</param>
    public static void Write(IBufferWriter<byte> target, RawValue value, JsonForm form, Dictionary<long, BsonType>? extended = null)
    {
        using var json = new Utf8JsonWriter(target, Options);
        Write(json, value, form, extended);
    }

    private static void Write(Utf8JsonWriter json, RawValue value, JsonForm form, Dictionary<long, BsonType>? extended)
    {
        switch (value.Type)
        {
            case BsonType.Document:
                json.WriteStartObject();
                foreach (var element in value)
                {
                    json.WritePropertyName(element.Name);
                    Write(json, element, form, extended);
                }

                json.WriteEndObject();
                break;
            case BsonType.Array:
                json.WriteStartArray();
                foreach (var element in value) Write(json, element, form, extended);
                json.WriteEndArray();
                break;
            case BsonType.String: json.WriteStringValue(value.Text); break;
            case BsonType.Int32: json.WriteNumberValue(BitConverter.ToInt32(value.Bytes)); break;
            case BsonType.Int64 when form == JsonForm.Exact && BitConverter.ToInt64(value.Bytes) is var small && small == (int)small:
                json.WriteRawValue(FormattableString.Invariant($"{{\"$numberLong\":\"{small}\"}}"));
                break;
            case BsonType.Int64: json.WriteNumberValue(BitConverter.ToInt64(value.Bytes)); break;
            case BsonType.Boolean: json.WriteBooleanValue(value.Bytes[0] != 0); break;
            case BsonType.Null: json.WriteNullValue(); break;
            case BsonType.Double when BitConverter.ToDouble(value.Bytes) is var number && double.IsFinite(number):
                string text = number.ToString(CultureInfo.InvariantCulture);
                json.WriteRawValue(form == JsonForm.Plain || text.AsSpan().ContainsAny('.', 'E') ? text : text + ".0");
                break;
            default:
                bool isPlain = form == JsonForm.Plain;
                if (!isPlain || !TryWritePlain(json, value)) WriteExtended(json, RawBson.Decode(value), isPlain);
                extended?.Add(json.BytesCommitted + json.BytesPending, value.Type);
                break;
        }
    }

    /// <summary>Writes bytes, UUIDs and the decimals that .NET has, and allocates nothing.</summary>
    private static bool TryWritePlain(Utf8JsonWriter json, RawValue value)
    {
        var bytes = value.Bytes;
        switch (value.Type)
        {
            case BsonType.Binary when bytes[sizeof(int)] == (byte)BsonBinarySubType.UuidStandard:
                json.WriteStringValue(new Guid(bytes[(sizeof(int) + 1)..], bigEndian: true));
                return true;
            case BsonType.Binary when bytes[sizeof(int)] == (byte)BsonBinarySubType.Binary:
                json.WriteBase64StringValue(bytes[(sizeof(int) + 1)..]);
                return true;
            case BsonType.Decimal128:
                // From the highest bit: the sign, 14 bits of a biased exponent, and 113 of the coefficient.
                uint top = BitConverter.ToUInt32(bytes[12..]);
                int scale = DecimalBias - (int)((top >> 17) & 0x3FFF);
                bool isNegative = top >> 31 == 1;
                // The BSON library has its own text for a negative zero, and for digits that begin far behind the point.
                if ((top & 0x1FFFF) != 0 || scale is < 0 or > 6 || (isNegative && !bytes[..12].ContainsAnyExcept((byte)0))) return false;
                var words = MemoryMarshal.Cast<byte, int>(bytes);
                json.WriteNumberValue(new decimal(words[0], words[1], words[2], isNegative, (byte)scale));
                return true;
            default:
                return false;
        }
    }

    private static void WriteExtended(Utf8JsonWriter json, BsonValue value, bool plain)
    {
        switch (value)
        {
            case BsonObjectId id: json.WriteRawValue(plain ? $"\"{id}\"" : $"{{\"$oid\":\"{id}\"}}"); break;
            case BsonDateTime { IsValidDateTime: true } time when plain: json.WriteStringValue(time.ToUniversalTime()); break;
            case BsonBinaryData binary when plain: json.WriteBase64StringValue(binary.Bytes); break;
            case BsonDecimal128 { Value: var number } when plain && !Decimal128.IsNaN(number) && !Decimal128.IsInfinity(number):
                json.WriteRawValue(number.ToString());
                break;
            case BsonDouble named when plain: json.WriteStringValue(named.Value.ToString(CultureInfo.InvariantCulture)); break;
            default: JsonElement.Parse(value.ToJson(Relaxed)).WriteTo(json); break;
        }
    }
}
