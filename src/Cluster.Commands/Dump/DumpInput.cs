using static Cluster.Commands.DumpFormatException;

namespace Cluster.Commands;

/// <summary>Reads the lengths and strings of a payload. Anything out of bounds throws <see cref="DumpFormatException"/>.</summary>
internal ref struct DumpInput(Keyspace keys, ReadOnlySpan<byte> bytes)
{
    /// <summary>Compression and shared field names can make a value far larger than its payload. No record holds more than this.</summary>
    private const long ExpandedBytesMax = 192 << 20;

    private ReadOnlySpan<byte> _rest = bytes;
    private long _expanded;

    public readonly Keyspace Keys => keys;

    public readonly bool IsAtEnd => _rest.IsEmpty;

    public ReadOnlySpan<byte> Take(ulong count)
    {
        ThrowUnless(count <= (ulong)_rest.Length);
        var taken = _rest[..(int)count];
        _rest = _rest[(int)count..];
        return taken;
    }

    public byte Byte() => Take(1)[0];

    /// <summary>Signed and little-endian.</summary>
    public long Integer(int length) => DumpFormat.IntegerOf(Take((ulong)length));

    public ulong Length() => LengthAfter(Byte());

    /// <summary>The result lies in the payload, or else in <paramref name="buffer"/>.</summary>
    public ReadOnlySpan<byte> String(ByteBuffer buffer)
    {
        keys.Spend();
        byte first = Byte();
        if (first is >= DumpFormat.Int8 and <= DumpFormat.Int32) return buffer.AssignDigits(Integer(1 << (first - DumpFormat.Int8)));
        if (first != DumpFormat.Compressed) return Take(LengthAfter(first));
        ulong stored = Length(), length = Length();
        var compressed = Take(stored);
        ThrowUnless(length <= stored * Lzf.RatioMax);
        Expand((long)length);
        buffer.Clear();
        ThrowUnless(Lzf.TryDecompress(compressed, buffer.Reserve((int)length)));
        return buffer.Span;
    }

    /// <summary>Counts bytes that are about to be produced without being in the payload.</summary>
    public void Expand(long count)
    {
        if ((_expanded += count) > ExpandedBytesMax) throw new CommandLimitException("ERR the payload holds too large a value");
        keys.Spend(count / 64);
    }

    private ulong LengthAfter(byte first)
    {
        if (first < DumpFormat.Length14) return first;
        if (first < DumpFormat.Length32) return (ulong)(((first - DumpFormat.Length14) << 8) | Byte());
        ThrowUnless(first <= DumpFormat.Length64);
        ulong length = 0;
        foreach (byte next in Take(first == DumpFormat.Length32 ? 4u : 8u)) length = (length << 8) | next;
        return length;
    }
}
