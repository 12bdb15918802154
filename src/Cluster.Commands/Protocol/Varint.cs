using System.Runtime.CompilerServices;

namespace Cluster.Commands;

/// <summary>Unsigned numbers in 7 bits per byte, lowest first. Bit 7 is set in all bytes but the last.</summary>
public static class Varint
{
    public static void AppendVarint(this ByteBuffer to, long value)
    {
        ulong rest = (ulong)value;
        for (; rest >= 0x80; rest >>= 7) to.Append((byte)(rest | 0x80));
        to.Append((byte)rest);
    }

    /// <summary>Reads the number at the offset and moves past it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static long Read(ReadOnlySpan<byte> from, ref int offset)
    {
        long value = from[offset++];
        if (value < 0x80) return value;
        value &= 0x7f;
        for (int shift = 7; ; shift += 7)
        {
            long next = from[offset++];
            value |= (next & 0x7f) << shift;
            if (next < 0x80) return value;
        }
    }
}
