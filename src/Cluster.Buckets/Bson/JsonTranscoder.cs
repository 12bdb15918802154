using System.Buffers.Binary;
using System.Buffers.Text;
using System.Globalization;
using System.Text.Json;
using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

/// <summary>
/// Turns the lines that <see cref="JsonText"/> has written back into BSON, without a tree in between. It leaves the rare values to
/// <see cref="JsonInput"/>. It serves one thread at a time.
/// </summary>
internal sealed class JsonTranscoder
{
    private byte[] _bson = new byte[512];
    private int _length;

    public byte[] ToBson(ReadOnlySpan<byte> json)
    {
        try
        {
            var reader = new Utf8JsonReader(json, JsonInput.Options);
            _length = 0;
            if (!reader.Read() || WriteValue(ref reader, json) != BsonType.Document || reader.Read())
                throw BucketException.Invalid("invalid JSON: expected exactly one object");
            return _bson[.._length];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException or OverflowException)
        {
            throw BucketException.Invalid($"invalid JSON: {e.Message}");
        }
    }

    private static bool IsAtName(ref Utf8JsonReader reader, ReadOnlySpan<byte> name) =>
        reader.Read() && reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals(name);

    /// <summary>So few digits without an exponent keep their value and their scale in a decimal.</summary>
    private static bool IsShortDecimal(ReadOnlySpan<byte> text, out decimal number) =>
        decimal.TryParse(text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out number)
        && text.Length <= 28;

    private static bool IsAt(ref Utf8JsonReader reader, JsonTokenType token) => reader.Read() && reader.TokenType == token;

    private BsonType WriteValue(ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject:
                var first = reader;
                first.Read();
                bool isWrapper = first.TokenType == JsonTokenType.PropertyName && first.ValueSpan is [(byte)'$' or (byte)'\\', ..]
                    && JsonInput.IsWrapper(first.GetString()!);
                return isWrapper ? TryWriteWrapped(ref reader) ?? WriteParsed(ref reader, json) : WriteContainer(ref reader, json);
            case JsonTokenType.StartArray:
                return WriteContainer(ref reader, json);
            case JsonTokenType.String:
                int start = Reserve(sizeof(int));
                WriteText(ref reader);
                BinaryPrimitives.WriteInt32LittleEndian(_bson.AsSpan(start), _length - start - sizeof(int));
                return BsonType.String;
            case JsonTokenType.Number when reader.TryGetInt32(out int small):
                BinaryPrimitives.WriteInt32LittleEndian(Append(sizeof(int)), small);
                return BsonType.Int32;
            case JsonTokenType.Number when reader.TryGetInt64(out long large):
                BinaryPrimitives.WriteInt64LittleEndian(Append(sizeof(long)), large);
                return BsonType.Int64;
            case JsonTokenType.Number when reader.ValueSpan.ContainsAny(".eE"u8):
                BinaryPrimitives.WriteDoubleLittleEndian(Append(sizeof(double)), reader.GetDouble());
                return BsonType.Double;
            case JsonTokenType.True or JsonTokenType.False:
                Append(1)[0] = reader.GetBoolean() ? (byte)1 : (byte)0;
                return BsonType.Boolean;
            case JsonTokenType.Null:
                return BsonType.Null;
            default:
                return WriteParsed(ref reader, json);
        }
    }

    private BsonType WriteContainer(ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        bool isArray = reader.TokenType == JsonTokenType.StartArray;
        int start = Reserve(sizeof(int));
        Span<byte> digits = stackalloc byte[11];
        for (int position = 0; reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray); position++)
        {
            int typeAt = Reserve(1);
            if (isArray)
            {
                Utf8Formatter.TryFormat(position, digits, out int count);
                digits[count] = 0;
                digits[..(count + 1)].CopyTo(Append(count + 1));
            }
            else
            {
                WriteText(ref reader);
                reader.Read();
            }

            var type = WriteValue(ref reader, json);
            _bson[typeAt] = (byte)type;
        }

        Append(1)[0] = 0;
        BinaryPrimitives.WriteInt32LittleEndian(_bson.AsSpan(start), _length - start);
        return isArray ? BsonType.Array : BsonType.Document;
    }

    /// <summary>With a zero at its end.</summary>
    private void WriteText(ref Utf8JsonReader reader)
    {
        var target = Append(reader.ValueSpan.Length + 1);
        int length = reader.CopyString(target);
        target[length] = 0;
        _length -= reader.ValueSpan.Length - length;
    }

    /// <summary>For the wrappers of the common members. Null, with the reader unmoved, for any other.</summary>
    private BsonType? TryWriteWrapped(ref Utf8JsonReader reader)
    {
        var own = reader;
        own.Read();
        var name = own;
        own.Read();
        bool isText = own.TokenType == JsonTokenType.String;
        int start = _length;
        BsonType? type = null;
        if (isText && name.ValueTextEquals("$numberLong"u8) && long.TryParse(own.ValueSpan, CultureInfo.InvariantCulture, out long whole))
        {
            BinaryPrimitives.WriteInt64LittleEndian(Append(sizeof(long)), whole);
            type = BsonType.Int64;
        }
        else if (isText && name.ValueTextEquals("$numberDecimal"u8) && IsShortDecimal(own.ValueSpan, out decimal digits))
        {
            var number = new Decimal128(digits);
            BinaryPrimitives.WriteUInt64LittleEndian(Append(sizeof(ulong)), number.GetIEEELowBits());
            BinaryPrimitives.WriteUInt64LittleEndian(Append(sizeof(ulong)), number.GetIEEEHighBits());
            type = BsonType.Decimal128;
        }
        else if (isText && name.ValueTextEquals("$oid"u8) && ObjectId.TryParse(own.GetString(), out var id))
        {
            int at = Reserve(12);
            id.ToByteArray(_bson, at);
            type = BsonType.ObjectId;
        }
        else if (own.TokenType == JsonTokenType.StartObject && name.ValueTextEquals("$binary"u8) && TryWriteBinary(ref own))
        {
            type = BsonType.Binary;
        }

        if (type is not null && IsAt(ref own, JsonTokenType.EndObject))
        {
            reader = own;
            return type;
        }

        _length = start;
        return null;
    }

    /// <summary>For plain bytes and UUIDs.</summary>
    private bool TryWriteBinary(ref Utf8JsonReader reader)
    {
        if (!IsAtName(ref reader, "base64"u8) || !IsAt(ref reader, JsonTokenType.String)) return false;
        byte[] bytes = reader.GetBytesFromBase64();
        if (!IsAtName(ref reader, "subType"u8) || !IsAt(ref reader, JsonTokenType.String)) return false;
        bool isUuid = reader.ValueTextEquals("04"u8) && bytes.Length == 16;
        if (!isUuid && !reader.ValueTextEquals("00"u8)) return false;
        BinaryPrimitives.WriteInt32LittleEndian(Append(sizeof(int)), bytes.Length);
        Append(1)[0] = (byte)(isUuid ? BsonBinarySubType.UuidStandard : BsonBinarySubType.Binary);
        bytes.CopyTo(Append(bytes.Length));
        return IsAt(ref reader, JsonTokenType.EndObject);
    }

    private BsonType WriteParsed(ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        int start = (int)reader.TokenStartIndex;
        reader.Skip();
        var parsed = JsonInput.Parse(json[start..(int)reader.BytesConsumed].ToArray());
        var value = RawBson.IdOf(RawBson.Encode(new(RawBson.IdName, parsed)));
        value.Bytes.CopyTo(Append(value.Bytes.Length));
        return value.Type;
    }

    private Span<byte> Append(int count)
    {
        int start = Reserve(count);
        return _bson.AsSpan(start, count);
    }

    /// <summary>Returns the offset of the new bytes.</summary>
    private int Reserve(int count)
    {
        if (_length + count > _bson.Length) Array.Resize(ref _bson, Math.Max(2 * _bson.Length, _length + count));
        _length += count;
        return _length - count;
    }
}
