using System.Buffers.Binary;
using static Cluster.Commands.Dump.DumpFormatException;

namespace Cluster.Commands.Dump;

/// <summary>
/// Redis's packed sequence of strings and integers: `u32 bytes, u16 elements`, the elements, and an end mark. Each element is followed by
/// its size, for readers that go backwards.
/// </summary>
internal static class Listpack
{
    public const int HeaderBytes = 6;

    // The first byte of an element. Below ShortText it is a number itself.
    public const byte ShortText = 0x80, Int13 = 0xc0, MediumText = 0xe0, LongText = 0xf0, Int16 = 0xf1, Int64 = 0xf4, End = 0xff;

    public static int TrailerBytes(int size) => size <= 127 ? 1 : size < 16_383 ? 2 : size < 2_097_151 ? 3 : size < 268_435_455 ? 4 : 5;
}

/// <summary>Reads a <see cref="Listpack"/> or ziplist. Anything out of bounds throws <see cref="DumpFormatException"/>.</summary>
internal ref struct ListpackReader
{
    private readonly bool _isZiplist;
    private DumpInput _input;

    public ListpackReader(Keyspace? keys, ReadOnlySpan<byte> bytes, bool isZiplist = false)
    {
        _isZiplist = isZiplist;
        int headerBytes = isZiplist ? Ziplist.HeaderBytes : Listpack.HeaderBytes;
        ThrowUnless(bytes.Length > headerBytes && BinaryPrimitives.ReadUInt32LittleEndian(bytes) == bytes.Length);
        ThrowUnless(bytes[^1] == Listpack.End);
        _input = new DumpInput(keys, bytes[headerBytes..^1]);
    }

    public readonly bool IsAtEnd => _input.IsAtEnd;

    /// <summary>The result lies in the listpack, or else in <paramref name="buffer"/>.</summary>
    public ReadOnlySpan<byte> String(ByteBuffer buffer) => Next(out var text) is { } number ? buffer.AssignDigits(number) : text;

    public long Integer() => Next(out _) ?? throw new DumpFormatException();

    /// <summary>Returns null for a string.</summary>
    private long? Next(out ReadOnlySpan<byte> text)
    {
        _input.Keys?.Spend();
        if (_isZiplist) return Ziplist.Next(ref _input, out text);
        int first = _input.Byte();
        ThrowUnless(first <= Listpack.Int64);
        int more = first switch
        {
            < Listpack.Int13 => 0,
            < Listpack.LongText => 1,
            Listpack.LongText => 4,
            Listpack.Int64 => 8,
            _ => 2 + first - Listpack.Int16,
        };
        long value = first switch
        {
            < Listpack.ShortText => first,
            < Listpack.Int13 => first - Listpack.ShortText,
            < Listpack.MediumText => (short)((first << 11) | (_input.Byte() << 3)) >> 3,
            < Listpack.LongText => ((first - Listpack.MediumText) << 8) | _input.Byte(),
            _ => _input.Integer(more),
        };
        bool isText = first is (>= Listpack.ShortText and < Listpack.Int13) or (>= Listpack.MediumText and <= Listpack.LongText);
        text = isText ? _input.Take((ulong)value) : default;
        // At two sizes Redis's trailer begins with a zero byte that Valkey leaves out.
        int size = 1 + more + text.Length, trailerBytes = Listpack.TrailerBytes(size);
        if (_input.Byte() != 0 && size is 16_383 or 2_097_151) trailerBytes--;
        _input.Take((ulong)trailerBytes - 1);
        return isText ? null : value;
    }
}

/// <summary>Builds a <see cref="Listpack"/> in a buffer of its own.</summary>
internal sealed class ListpackWriter(ByteBuffer to)
{
    private int _elements;

    public int Length => to.Length;

    public void Begin()
    {
        to.Clear();
        to.Reserve(Listpack.HeaderBytes);
        _elements = 0;
    }

    public void Integer(long value)
    {
        int start = to.Length;
        int bytes = value is >= 0 and < Listpack.ShortText ? 0 : value == (short)value ? 2 : 8;
        to.Append(bytes == 0 ? (byte)value : bytes == 2 ? Listpack.Int16 : Listpack.Int64);
        to.AppendInteger(value, bytes);
        EndElement(start);
    }

    public void String(ReadOnlySpan<byte> text)
    {
        int start = to.Length;
        to.Append(text.Length < 64 ? (byte)(Listpack.ShortText | text.Length) : Listpack.LongText);
        if (text.Length >= 64) to.AppendInteger(text.Length, sizeof(uint));
        to.Append(text);
        EndElement(start);
    }

    public Span<byte> End()
    {
        to.Append(Listpack.End);
        BinaryPrimitives.WriteInt32LittleEndian(to.Span, to.Length);
        // The highest count means that it is unknown.
        BinaryPrimitives.WriteUInt16LittleEndian(to.Span[sizeof(int)..], (ushort)Math.Min(_elements, ushort.MaxValue));
        return to.Span;
    }

    private void EndElement(int start)
    {
        int size = to.Length - start, bytes = Listpack.TrailerBytes(size);
        for (int i = bytes - 1; i >= 0; i--) to.Append((byte)(((size >> (7 * i)) & 127) | (i == bytes - 1 ? 0 : 128)));
        _elements++;
    }
}
