using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using Cluster.Platform.Checksums;
using MongoDB.Bson;
using MongoDB.Bson.IO;
using MongoDB.Bson.Serialization;
using MongoDB.Bson.Serialization.Serializers;

namespace Cluster.Buckets.Bson;

/// <summary>Converts and validates BSON bytes. Whatever passes <see cref="Validate"/> can be decoded.</summary>
internal static class RawBson
{
    public const string IdName = "_id";
    public const int SizeMax = 16 << 20;
    public const int DepthMax = 64;

    private const int FieldsWithoutSet = 64;

    public static byte[] Encode(BsonDocument document)
    {
        ArgumentNullException.ThrowIfNull(document);
        try
        {
            return document.ToBson(BsonDocumentSerializer.Instance);
        }
        catch (Exception e) when (e is BsonException or ArgumentException or FormatException)
        {
            throw BucketException.Invalid($"the document cannot be written as BSON: {e.Message}");
        }
    }

    public static BsonDocument Decode(byte[] bson) => DecodeFields(RawValue.Document(bson));

    public static BsonValue Decode(RawValue value) => value.Type switch
    {
        BsonType.Int32 => BitConverter.ToInt32(value.Bytes),
        BsonType.ObjectId => new ObjectId(value.Bytes.ToArray()),
        BsonType.String => Encoding.UTF8.GetString(value.Text),
        BsonType.Int64 => BitConverter.ToInt64(value.Bytes),
        BsonType.Double => new BsonDouble(BitConverter.ToDouble(value.Bytes)), // The implicit conversion would lose the sign of -0.
        BsonType.Decimal128 => Decimal128.FromIEEEBits(BitConverter.ToUInt64(value.Bytes[8..]), BitConverter.ToUInt64(value.Bytes)),
        BsonType.Boolean => value.Bytes[0] != 0,
        BsonType.Null => BsonNull.Value,
        BsonType.Document => DecodeFields(value),
        BsonType.Array => DecodeElements(value),
        _ => DecodeByLibrary(value),
    };

    public static RawValue IdOf(ReadOnlySpan<byte> bson) => RawValue.Document(bson).Field("_id"u8);

    public static byte[] OnlyId(RawValue id) => WithId([5, 0, 0, 0, 0], id);

    public static byte[] WithId(ReadOnlySpan<byte> bson, RawValue id)
    {
        byte[] result = [0, 0, 0, 0, (byte)id.Type, .. "_id\0"u8, .. id.Bytes, .. bson[sizeof(int)..]];
        BinaryPrimitives.WriteInt32LittleEndian(result, result.Length);
        return result;
    }

    public static void CheckSize(long bytes)
    {
        if (bytes > SizeMax) throw BucketException.Invalid($"the document has {bytes} bytes; the limit is 16 MiB");
    }

    public static void CheckDepth(int depth)
    {
        if (depth > DepthMax) throw BucketException.Invalid($"more than {DepthMax} levels of nesting");
    }

    public static void Validate(ReadOnlySpan<byte> bson)
    {
        CheckSize(bson.Length);
        if (bson.Length < 5 || BinaryPrimitives.ReadInt32LittleEndian(bson) != bson.Length) throw RawValue.Malformed();
        ValidateContainer(RawValue.Document(bson), 1);
    }

    private static BsonValue DecodeByLibrary(RawValue value)
    {
        using var reader = new BsonBinaryReader(new ByteBufferStream(new ByteArrayBuffer(OnlyId(value), isReadOnly: true)));
        return BsonDocumentSerializer.Instance.Deserialize(BsonDeserializationContext.CreateRoot(reader))[0];
    }

    private static BsonDocument DecodeFields(RawValue document)
    {
        var fields = new BsonDocument();
        foreach (var field in document) fields.Add(Encoding.UTF8.GetString(field.Name), Decode(field));
        return fields;
    }

    private static BsonArray DecodeElements(RawValue array)
    {
        var elements = new BsonArray();
        foreach (var element in array) elements.Add(Decode(element));
        return elements;
    }

    private static void ValidateContainer(RawValue container, int depth)
    {
        CheckDepth(depth);
        if (container.Bytes[^1] != 0) throw RawValue.Malformed();
        Span<uint> hashes = stackalloc uint[FieldsWithoutSet];
        int count = 0;
        bool mayRepeat = false;
        foreach (var element in container)
        {
            if (!Utf8.IsValid(element.Name) || !IsValidScalar(element)) throw RawValue.Malformed();
            if (element.IsContainer) ValidateContainer(element, depth + 1);
            if (container.Type == BsonType.Array || mayRepeat) continue;
            uint hash = Crc32C.Compute(element.Name);
            mayRepeat = count == hashes.Length || hashes[..count].Contains(hash);
            if (!mayRepeat) hashes[count++] = hash;
        }

        if (!mayRepeat) return;
        var names = new HashSet<string>();
        foreach (var element in container)
        {
            string name = Encoding.UTF8.GetString(element.Name);
            if (!names.Add(name)) throw BucketException.Invalid($"the field {name} occurs twice");
        }
    }

    private static bool IsValidScalar(RawValue value) => value.Type switch
    {
        BsonType.String or BsonType.JavaScript => value.Bytes[^1] == 0 && Utf8.IsValid(value.Text),
        BsonType.Boolean => value.Bytes[0] <= 1,
        BsonType.RegularExpression => Utf8.IsValid(value.Bytes),
        BsonType.Binary => value.Bytes[sizeof(int)] switch
        {
            2 => BinaryPrimitives.TryReadInt32LittleEndian(value.Bytes[5..], out int inner) && inner == value.Bytes.Length - 9,
            3 or 4 => value.Bytes.Length == 5 + 16, // UUID
            _ => true,
        },
        _ => true,
    };
}
