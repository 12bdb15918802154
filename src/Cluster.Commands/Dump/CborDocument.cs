using System.Globalization;
using Cluster.Commands.Json;
using static Cluster.Commands.Dump.DumpFormatException;

namespace Cluster.Commands.Dump;

/// <summary>Spells CBOR (RFC 8949) of definite lengths as JSON, with the typed arrays of RFC 8746.</summary>
internal ref struct CborDocument
{
    private const int Unsigned = 0, Negative = 1, Bytes = 2, Text = 3, Items = 4, Pairs = 5, Tagged = 6;
    private const int False = 20, True = 21, Null = 22, OneByte = 24, EightBytes = 27;

    /// <summary>The bits of a typed array's tag: floats, signed, little-endian, and two for the width.</summary>
    private const ulong FirstArrayTag = 64, LastArrayTag = 86, FloatBit = 16, SignedBit = 8, LittleEndianBit = 4;

    /// <summary>Little-endian floats of 16 bits that are the upper half of a single.</summary>
    private const ulong BrainFloatTag = 0x10000;

    private readonly ByteBuffer _to;
    private DumpInput _input;

    private CborDocument(DumpInput input, ByteBuffer to)
    {
        _input = input;
        _to = to;
    }

    /// <summary>Replaces the buffer's content. Returns false if it has no form in JSON, or is past a limit.</summary>
    public static bool TryToJson(Keyspace? keys, ReadOnlySpan<byte> cbor, ByteBuffer to)
    {
        to.Clear();
        var document = new CborDocument(new DumpInput(keys, cbor), to);
        try
        {
            return document.TryAppend(depth: 0) && document._input.IsAtEnd;
        }
        catch (DumpFormatException)
        {
            return false;
        }
    }

    private static ulong NumberOf(ReadOnlySpan<byte> bytes, bool isLittleEndian)
    {
        ulong number = 0;
        for (int i = 0; i < bytes.Length; i++) number = (number << 8) | bytes[isLittleEndian ? bytes.Length - 1 - i : i];
        return number;
    }

    private static double FloatOf(ulong bits, int bytes) => bytes switch
    {
        2 => (double)BitConverter.UInt16BitsToHalf((ushort)bits),
        4 => BitConverter.UInt32BitsToSingle((uint)bits),
        _ => BitConverter.UInt64BitsToDouble(bits),
    };

    private ulong Head(out int major, out int small)
    {
        _input.Keys?.Spend();
        (major, small) = Math.DivRem((int)_input.Byte(), 32);
        ThrowUnless(small <= EightBytes);
        return small < OneByte ? (ulong)small : NumberOf(_input.Take(1UL << (small - OneByte)), isLittleEndian: false);
    }

    private bool TryAppend(int depth)
    {
        if (depth > JsonParser.DepthMax || _to.Length > JsonParser.BytesMax) return false;
        ulong argument = Head(out int major, out int small);
        switch (major)
        {
            case Unsigned or Negative:
                JsonNumber.Of(major == Unsigned ? (Int128)argument : -1 - (Int128)argument).AppendTo(_to);
                return true;
            case Text:
                _to.Append((byte)'"');
                _to.AppendEscaped(_input.Take(argument));
                _to.Append((byte)'"');
                return true;
            case Items or Pairs:
                return TryAppendChildren(argument, major == Pairs, depth);
            case Tagged:
                return TryAppendTypedArray(argument);
        }

        ThrowUnless(major != Bytes && small is False or True or Null or > OneByte);
        if (small > OneByte) AppendFloat(FloatOf(argument, 1 << (small - OneByte)));
        else _to.Append(small == Null ? "null"u8 : small == True ? "true"u8 : "false"u8);
        return true;
    }

    private bool TryAppendChildren(ulong count, bool hasNames, int depth)
    {
        _to.Append((byte)(hasNames ? '{' : '['));
        for (ulong i = 0; i < count; i++)
        {
            if (i > 0) _to.Append((byte)',');
            if (hasNames && !TryAppend(depth + 1)) return false;
            if (hasNames) _to.Append((byte)':');
            if (!TryAppend(depth + 1)) return false;
        }

        _to.Append((byte)(hasNames ? '}' : ']'));
        return true;
    }

    private bool TryAppendTypedArray(ulong tag)
    {
        bool isBrain = tag == BrainFloatTag, isFloat = isBrain || (tag & FloatBit) != 0;
        int width = (isFloat ? 2 : 1) << (int)(tag & 3), unused = 64 - 8 * width;
        var bytes = _input.Take(Head(out int major, out _));
        ThrowUnless((isBrain || tag is >= FirstArrayTag and <= LastArrayTag) && major == Bytes && unused >= 0 && bytes.Length % width == 0);
        _to.Append((byte)'[');
        for (int at = 0; at < bytes.Length && _to.Length <= JsonParser.BytesMax; at += width)
        {
            _input.Keys?.Spend(2);
            if (at > 0) _to.Append((byte)',');
            ulong bits = NumberOf(bytes.Slice(at, width), isBrain || (tag & LittleEndianBit) != 0);
            if (isFloat) AppendFloat(isBrain ? Shortest(bits << 16, 4) : Shortest(bits, width));
            else JsonNumber.Of((tag & SignedBit) != 0 ? (Int128)((long)(bits << unused) >> unused) : (Int128)bits).AppendTo(_to);
        }

        _to.Append((byte)']');
        return _to.Length <= JsonParser.BytesMax;

        // The single that was stored for 0.1 is 0.1 again, and not 0.10000000149011612.
        static double Shortest(ulong bits, int width) => width switch
        {
            2 => double.Parse(((Half)FloatOf(bits, 2)).ToString(CultureInfo.InvariantCulture), CultureInfo.InvariantCulture),
            4 => double.Parse(((float)FloatOf(bits, 4)).ToString(CultureInfo.InvariantCulture), CultureInfo.InvariantCulture),
            _ => FloatOf(bits, 8),
        };
    }

    private readonly void AppendFloat(double number)
    {
        ThrowUnless(double.IsFinite(number));
        JsonNumber.Of(number).AppendTo(_to);
    }
}
