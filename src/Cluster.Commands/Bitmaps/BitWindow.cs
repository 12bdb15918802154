using System.Numerics;
using System.Runtime.InteropServices;

namespace Cluster.Commands;

/// <summary>
/// A copy of the bytes of a string that hold a range of its bits. Offsets count from the start of the string, and bit 0 is the highest
/// bit of its first byte. Bits after the end of the string read as 0.
/// </summary>
internal readonly ref struct BitWindow
{
    private readonly Span<byte> _bytes;
    private readonly int _start;

    /// <param name="keys">The keys.</param>
    /// <param name="key">A string, or a missing key.</param>
    /// <param name="length">The length that the string has or is about to get.</param>
    /// <param name="first">The first bit.</param>
    /// <param name="last">The last bit.</param>
    public BitWindow(Keyspace keys, ReadOnlySpan<byte> key, int length, long first, long last)
    {
        _start = (int)Math.Min(first / 8, length);
        _bytes = keys.RentBuffer().Reserve((int)Math.Min(last / 8 + 1, length) - _start);
        keys.Spend(_bytes.Length / 512);
        int stored = Math.Clamp(keys.Find(key).Length - _start, 0, _bytes.Length);
        if (stored > 0) keys.Staged.ReadRange(key, _start, _bytes[..stored]);
        _bytes[stored..].Clear();
    }

    /// <summary>The bits as an unsigned number, highest first.</summary>
    public ulong Get(long offset, int bits)
    {
        ulong value = 0;
        for (long at = offset; at < offset + bits; at++)
        {
            long index = at / 8 - _start;
            value = value << 1 | (index < _bytes.Length && (_bytes[(int)index] & MaskOf(at)) != 0 ? 1UL : 0);
        }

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

    /// <summary>Writes the string with this window in it. It is padded with zeros to that length, and keeps its expiry.</summary>
    public void Store(Keyspace keys, ReadOnlySpan<byte> key, int length)
    {
        var value = _bytes;
        if (_bytes.Length < length)
        {
            var whole = keys.ReadString(key);
            whole.Reserve(length - whole.Length).Clear();
            value = whole.Span;
            _bytes.CopyTo(value[_start..]);
        }

        keys.SetString(key, value, keys.Find(key).ExpiresAt);
        keys.Notify(KeyEvent.String, "setbit"u8, key);
    }

    private static int MaskOf(long offset) => 0x80 >> (int)(offset & 7);
}
