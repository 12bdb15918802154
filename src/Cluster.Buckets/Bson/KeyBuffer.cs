using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text;
using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

/// <summary>
/// Encodes values as keys (docs/formats/bucket.md). Filters, sorts and indexes all compare these bytes, so they agree.
/// No key is a prefix of another. Keys can therefore be concatenated, and inverting a key reverses its order.
/// </summary>
internal sealed class KeyBuffer
{
    public const byte NullRank = 0x14;
    public const byte NumberRank = 0x20, StringRank = 0x30, DocumentRank = 0x40, ArrayRank = 0x50, BinaryRank = 0x60, ObjectIdRank = 0x70;
    public const byte BooleanRank = 0x80, DateRank = 0x90, TimestampRank = 0xA0, PatternRank = 0xB0, CodeRank = 0xC0;
    public const int TerminatorSize = 2;

    /// <summary>A decimal of so few digits is the shortest text of its nearest double.</summary>
    private const int DoubleDigits = 15;

    [ThreadStatic]
    private static KeyBuffer? t_shared;

    private byte[] _bytes = new byte[256];
    private int _length;
    private KeyVersion _version;

    public static ReadOnlySpan<byte> Null => [NullRank];

    private Span<byte> Written => _bytes.AsSpan(0, _length);

    /// <summary>Valid until the thread encodes the next key.</summary>
    public static Span<byte> Encode(RawValue value, KeyVersion version = KeyVersion.Second)
    {
        var buffer = Start(version);
        buffer.Append(value);
        return buffer.Written;
    }

    public static byte[] Encode(BsonValue value) => Encode(value, KeyVersion.Second);

    public static byte[] Encode(BsonValue value, KeyVersion version)
    {
        var buffer = Start(version);
        if (value.IsInt32 || value.IsInt64) buffer.AppendInteger(value.ToInt64());
        else if (value.IsString) buffer.AppendText(StringRank, Encoding.UTF8.GetBytes(value.AsString));
        else buffer.Append(RawBson.IdOf(RawBson.Encode(new BsonDocument(RawBson.IdName, value))));
        return buffer.Written.ToArray();
    }

    public static byte[] Copy(ReadOnlySpan<byte> key, bool invert)
    {
        byte[] copy = key.ToArray();
        for (int i = 0; invert && i < copy.Length; i++) copy[i] ^= 0xFF;
        return copy;
    }

    /// <summary>How many bytes of a key with this rank are the same in both versions; null if all are.</summary>
    public static int? SharedLength(byte rank) => rank switch
    {
        NumberRank => 1 + sizeof(double),
        DocumentRank or ArrayRank => 1,
        _ => null,
    };

    private static KeyBuffer Start(KeyVersion version)
    {
        var buffer = t_shared is { _bytes.Length: <= 1 << 16 } small ? small : t_shared = new KeyBuffer();
        (buffer._length, buffer._version) = (0, version);
        return buffer;
    }

    private void Append(RawValue value)
    {
        var bytes = value.Bytes;
        switch (value.Type)
        {
            case BsonType.MinKey: Add(0x10); break;
            case BsonType.Null: Add(NullRank); break;
            case BsonType.Int32: AppendInteger(BitConverter.ToInt32(bytes)); break;
            case BsonType.Int64: AppendInteger(BitConverter.ToInt64(bytes)); break;
            case BsonType.Double: AppendNumber(BitConverter.ToDouble(bytes), 0); break;
            case BsonType.Decimal128: AppendDecimal(bytes); break;
            case BsonType.String: AppendText(StringRank, value.Text); break;
            case BsonType.Document or BsonType.Array: AppendContainer(value); break;
            case BsonType.Binary: AppendText(BinaryRank, bytes[sizeof(int)..]); break;
            case BsonType.ObjectId: Add(ObjectIdRank); Add(bytes); break;
            case BsonType.Boolean: Add(BooleanRank, bytes[0]); break;
            case BsonType.DateTime: AppendWord(DateRank, BitConverter.ToInt64(bytes) ^ long.MinValue); break;
            case BsonType.Timestamp: AppendWord(TimestampRank, BitConverter.ToInt64(bytes)); break;
            case BsonType.RegularExpression: AppendText(PatternRank, bytes); break;
            case BsonType.JavaScript: AppendText(CodeRank, value.Text); break;
            case BsonType.MaxKey: Add(0xE0); break;
            default: throw RawValue.Malformed();
        }
    }

    private void AppendContainer(RawValue container)
    {
        Add(container.Type == BsonType.Array ? ArrayRank : DocumentRank);
        foreach (var element in container)
        {
            if (container.Type == BsonType.Document) AppendText(StringRank, element.Name);
            Append(element);
        }

        Add(0);
    }

    private void AppendDecimal(ReadOnlySpan<byte> bytes)
    {
        string text = Decimal128.FromIEEEBits(BitConverter.ToUInt64(bytes[8..]), BitConverter.ToUInt64(bytes)).ToString();
        double nearest = double.Parse(text, CultureInfo.InvariantCulture);
        if (_version == KeyVersion.First) AppendRounded(text, nearest);
        else if (text.Length <= DoubleDigits && !text.Contains('E')) AppendNumber(nearest, 0);
        else AppendExact(ExactNumber.Parse(text), nearest);
    }

    /// <summary>An even remainder is twice a whole difference from the double. An odd one lies between, and the digits follow.</summary>
    private void AppendExact(ExactNumber number, double nearest)
    {
        int remainder = -Math.Sign(nearest);
        if (double.IsFinite(nearest))
        {
            var (whole, left) = number.Add(ExactNumber.Of(nearest), -1).InUnitsOf(0);
            remainder = (int)BigInteger.Clamp(2 * whole + left.Sign, -short.MaxValue, short.MaxValue);
        }

        AppendNumber(nearest, remainder);
        if (int.IsEvenInteger(remainder)) return;
        int exponent = number.Exponent + number.Digits - ExactNumber.DecimalDigits;
        BinaryPrimitives.WriteUInt16BigEndian(Extend(2), (ushort)(number.Coefficient.Sign * exponent + 0x8000));
        BinaryPrimitives.WriteInt128BigEndian(Extend(16), (Int128)number.InUnitsOf(exponent).Whole);
    }

    private void AppendRounded(string text, double nearest)
    {
        bool isInteger = Int128.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var integer);
        var remainder = isInteger ? integer - (Int128)nearest : 0;
        short clamped = short.CreateSaturating(remainder);
        AppendNumber(nearest, clamped);
        if (clamped is short.MinValue or short.MaxValue) BinaryPrimitives.WriteInt128BigEndian(Extend(16), remainder);
    }

    /// <summary>The remainder distinguishes integers that round to the same double.</summary>
    private void AppendInteger(long value) =>
        AppendNumber(value, value == (int)value ? 0 : (int)(value - (Int128)(double)value) * (_version == KeyVersion.First ? 1 : 2));

    private void AppendNumber(double value, int remainder)
    {
        long bits = value == 0 ? 0 : BitConverter.DoubleToInt64Bits(value);
        AppendWord(NumberRank, double.IsNaN(value) ? 0 : bits < 0 ? ~bits : bits ^ long.MinValue);
        BinaryPrimitives.WriteUInt16BigEndian(Extend(2), (ushort)(remainder + 0x8000));
    }

    private void AppendWord(byte rank, long word)
    {
        Add(rank);
        BinaryPrimitives.WriteInt64BigEndian(Extend(sizeof(long)), word);
    }

    private void AppendText(byte rank, ReadOnlySpan<byte> text)
    {
        Add(rank);
        for (int zero; (zero = text.IndexOf((byte)0)) >= 0; text = text[(zero + 1)..])
        {
            Add(text[..zero]);
            Add(0, 0xFF);
        }

        Add(text);
        Add(0, 1);
    }

    private void Add(params ReadOnlySpan<byte> bytes) => bytes.CopyTo(Extend(bytes.Length));

    private Span<byte> Extend(int count)
    {
        if ((_length += count) > _bytes.Length) Array.Resize(ref _bytes, 2 * _length);
        return _bytes.AsSpan(_length - count, count);
    }
}
