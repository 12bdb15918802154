using System.Numerics;
using System.Runtime.InteropServices;

namespace Cluster.Commands.Bitmaps;

/// <summary>
/// A copy of the bytes of a string that hold a range of its bits. Offsets count from the start of the string, and bit 0 is the highest
/// bit of its first byte. Bits after the end of the string read as 0.
/// </summary>
internal readonly ref struct BitWindow
{
    private readonly Span<byte> _bytes;
    private readonly int _start;

    /// <summary>The room for a field of 64 bits at any offset.</summary>
    public const int FieldBytes = 9;

    /// <param name="room">At least the bytes from the first bit to the last.</param>
    public BitWindow(scoped StoredString text, long first, long last, Span<byte> room)
    {
        _start = (int)(first / 8);
        _bytes = room[..((int)(last / 8) + 1 - _start)];
        text.Read(_start, _bytes);
    }

    /// <summary>The offset of its first byte.</summary>
    public int Start => _start;

    public ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>The bits as an unsigned number, highest first.</summary>
    public ulong Get(long offset, int bits)
    {
        ulong value = 0;
        for (long at = offset; at < offset + bits; at++)
            value = value << 1 | ((_bytes[(int)(at / 8) - _start] & MaskOf(at)) != 0 ? 1UL : 0);
        return value;
    }

    /// <summary>Takes the lowest bits of the value.</summary>
    public void Set(long offset, int bits, ulong value)
    {
        for (long at = offset + bits - 1; at >= offset; at--, value >>= 1)
        {
            ref byte target = ref _bytes[(int)(at / 8) - _start];
            target = (byte)((value & 1) != 0 ? target | MaskOf(at) : target & ~MaskOf(at));
        }
    }

    /// <summary>Gives that value to the bits before the first and after the last one, which must lie in the outer bytes.</summary>
    public void FillOutside(long first, long last, bool bit)
    {
        ulong fill = bit ? ulong.MaxValue : 0;
        Set(first & ~7, (int)(first & 7), fill);
        Set(last + 1, (int)(~last & 7), fill);
    }

    public long CountOnes()
    {
        long count = 0;
        foreach (ulong word in MemoryMarshal.Cast<byte, ulong>(_bytes)) count += BitOperations.PopCount(word);
        foreach (byte rest in _bytes[(_bytes.Length & ~7)..]) count += BitOperations.PopCount(rest);
        return count;
    }

    /// <summary>The offset of the first bit with that value, or -1.</summary>
    public long Find(bool bit)
    {
        byte other = bit ? (byte)0 : byte.MaxValue;
        int index = _bytes.IndexOfAnyExcept(other);
        return index < 0 ? -1 : 8L * (_start + index) + byte.LeadingZeroCount((byte)(_bytes[index] ^ other));
    }

    private static int MaskOf(long offset) => 0x80 >> (int)(offset & 7);
}
