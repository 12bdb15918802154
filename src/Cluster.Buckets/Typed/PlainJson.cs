using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>A document as the serializer reads it, without type wrappers. A converter can ask for the stored value at its token.</summary>
internal sealed class PlainJson(byte[] bson, ArrayBufferWriter<byte> json)
{
    private const int SpareBytesMax = 64 << 10;

    [ThreadStatic]
    private static PlainJson? t_current;

    /// <summary>The buffer of this thread's last load, unless a load is using it.</summary>
    [ThreadStatic]
    private static ArrayBufferWriter<byte>? t_spare;

    private readonly ArrayBufferWriter<byte> _json = json;
    private readonly Dictionary<long, BsonType> _extended = [];
    private Dictionary<long, BsonValue>? _byOffset;

    public static object? Read(byte[] bson, JsonTypeInfo contract)
    {
        var outer = t_current;
        var json = t_spare ?? new(2 * bson.Length + 256);
        t_spare = null;
        t_current = new PlainJson(bson, json);
        try
        {
            JsonText.Write(json, RawValue.Document(bson), JsonForm.Plain, t_current._extended);
            return JsonSerializer.Deserialize(json.WrittenSpan, contract);
        }
        finally
        {
            t_current = outer;
            json.ResetWrittenCount();
            if (json.Capacity <= SpareBytesMax) t_spare = json;
        }
    }

    public static BsonValue ReadStored(ref Utf8JsonReader reader)
    {
        // By address, because the reader that a nested call of the serializer makes counts from its own start.
        if (t_current is not { } current || !current._json.WrittenSpan.Overlaps(reader.ValueSpan, out int offset))
            return JsonInput.Parse(JsonMarshal.GetRawUtf8Value(JsonElement.ParseValue(ref reader)).ToArray(), exact: true);
        var value = current.At(reader.TokenType == JsonTokenType.String ? offset - 1 : offset);
        reader.Skip();
        return value;
    }

    /// <summary>Whether the value that the reader is at may have types that its JSON does not show.</summary>
    public static bool MayHideTypes(ref Utf8JsonReader reader) => t_current is { } current && reader.TokenType switch
    {
        JsonTokenType.Null or JsonTokenType.True or JsonTokenType.False => false,
        JsonTokenType.String when current._extended.Count == 0 => false,
        _ => current._json.WrittenSpan.Overlaps(reader.ValueSpan),
    };

    /// <summary>Fails if the reader is at a string that stands for a stored value of another type.</summary>
    public static void Expect(BsonType type, ref Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.String || t_current is not { } current) return;
        if (!current._json.WrittenSpan.Overlaps(reader.ValueSpan, out int offset)) return;
        var stored = current._extended.GetValueOrDefault(offset + reader.ValueSpan.Length + 1, BsonType.String);
        if (stored != type) throw new JsonException($"the value is stored as {stored}, where no filter for {type} would find it");
    }

    private BsonValue At(int offset)
    {
        if (_byOffset is null)
        {
            _byOffset = [];
            var reader = new Utf8JsonReader(_json.WrittenSpan, new JsonReaderOptions { MaxDepth = 2 * RawBson.DepthMax });
            Locate(ref reader, RawBson.Decode(bson));
        }

        return _byOffset.GetValueOrDefault(offset) ?? throw new JsonException();
    }

    private void Locate(ref Utf8JsonReader reader, BsonValue value)
    {
        do reader.Read();
        while (reader.TokenType is JsonTokenType.PropertyName or JsonTokenType.EndObject or JsonTokenType.EndArray);
        _byOffset![reader.TokenStartIndex] = value;
        if (((value as BsonDocument)?.Values ?? (value as BsonArray)?.Values) is not { } parts) reader.Skip();
        else foreach (var part in parts) Locate(ref reader, part);
    }
}
