using System.Buffers.Binary;
using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

/// <summary>A BSON value in place. Enumerating a document or an array yields its elements.</summary>
internal readonly ref struct RawValue(BsonType type, ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> name = default)
{
    public BsonType Type { get; } = type;

    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    public ReadOnlySpan<byte> Name { get; } = name;

    public bool Exists => Type != BsonType.EndOfDocument;

    public bool IsContainer => Type is BsonType.Document or BsonType.Array;

    /// <summary>The UTF-8 bytes of a string.</summary>
    public ReadOnlySpan<byte> Text => Bytes[sizeof(int)..^1];

    public static RawValue Document(ReadOnlySpan<byte> bson) => new(BsonType.Document, bson);

    public static BucketException Malformed() => BucketException.Invalid("the document is not valid BSON");

    public RawValue Field(scoped ReadOnlySpan<byte> name)
    {
        foreach (var element in this)
            if (element.Name.SequenceEqual(name)) return element;
        return default;
    }

    public Enumerator GetEnumerator() => new(Bytes[sizeof(int)..^1]);

    public ref struct Enumerator(ReadOnlySpan<byte> elements)
    {
        private ReadOnlySpan<byte> _rest = elements;

        public RawValue Current { get; private set; }

        public bool MoveNext()
        {
            if (_rest.IsEmpty) return false;
            var type = (BsonType)_rest[0];
            int start = EndOfText(_rest, 1);
            var value = _rest[start..];
            long size = SizeOf(type, value);
            if (size > value.Length) throw Malformed();
            Current = new RawValue(type, value[..(int)size], _rest[1..(start - 1)]);
            _rest = value[(int)size..];
            return true;
        }

        private static long SizeOf(BsonType type, ReadOnlySpan<byte> value) => type switch
        {
            BsonType.String or BsonType.JavaScript => Length(value, 1) + sizeof(int),
            BsonType.Int32 => 4,
            BsonType.Double or BsonType.Int64 or BsonType.DateTime or BsonType.Timestamp => 8,
            BsonType.ObjectId => 12,
            BsonType.Decimal128 => 16,
            BsonType.Document or BsonType.Array => Length(value, 5),
            BsonType.Binary => Length(value, 0) + sizeof(int) + 1,
            BsonType.Boolean => 1,
            BsonType.Null or BsonType.MinKey or BsonType.MaxKey => 0,
            BsonType.RegularExpression => EndOfText(value, EndOfText(value, 0)),
            _ => throw BucketException.Invalid($"the BSON type {type} is deprecated or unknown"),
        };

        private static long Length(ReadOnlySpan<byte> value, int least) =>
            BinaryPrimitives.TryReadInt32LittleEndian(value, out int length) && length >= least ? length : throw Malformed();

        private static int EndOfText(ReadOnlySpan<byte> bytes, int start) =>
            bytes[start..].IndexOf((byte)0) is >= 0 and var length ? start + length + 1 : throw Malformed();
    }
}
