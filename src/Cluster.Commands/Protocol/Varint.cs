using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace Cluster.Commands.Protocol;

/// <summary>Unsigned numbers in 7 bits per byte, lowest first. Bit 7 is set in all bytes but the last.</summary>
internal static class Varint
{
    public static void AppendVarint(this ByteBuffer to, long value)
    {
        ulong rest = (ulong)value;
        for (; rest >= 0x80; rest >>= 7) to.Append((byte)(rest | 0x80));
        to.Append((byte)rest);
    }

    /// <summary>Appends all the numbers. Sixteen small ones take one step.</summary>
    public static void AppendVarints(this ByteBuffer to, ReadOnlySpan<uint> values)
    {
        var bytes = to.GetSpan(5 * values.Length);
        int at = 0;
        for (; values.Length >= 16; values = values[16..], at += 16)
        {
            var (a, b) = (Vector128.Create(values), Vector128.Create(values[4..]));
            var (c, d) = (Vector128.Create(values[8..]), Vector128.Create(values[12..]));
            if (((a | b | c | d) >>> 7) != Vector128<uint>.Zero) break;
            Vector128.Narrow(Vector128.Narrow(a, b), Vector128.Narrow(c, d)).CopyTo(bytes[at..]);
        }

        foreach (uint value in values)
        {
            uint rest = value;
            for (; rest >= 0x80; rest >>= 7) bytes[at++] = (byte)(rest | 0x80);
            bytes[at++] = (byte)rest;
        }

        to.Advance(at);
    }

    /// <summary>Changes the number at the offset. The later bytes move if its length changes.</summary>
    public static void AddToVarint(this ByteBuffer bytes, int offset, long added)
    {
        ref byte lowest = ref bytes.Span[offset];
        if ((lowest & 0x7f) + added is >= 0 and < 0x80)
        {
            lowest += (byte)added;
            return;
        }

        int end = offset, length = 0;
        ulong rest = (ulong)(Read(bytes.Span, ref end) + added);
        Span<byte> encoded = stackalloc byte[10];
        for (; rest >= 0x80; rest >>= 7) encoded[length++] = (byte)(rest | 0x80);
        encoded[length++] = (byte)rest;
        bytes.Splice(offset, end - offset, encoded[..length]);
    }

    /// <summary>The offset after that many numbers.</summary>
    public static int Skip(ReadOnlySpan<byte> from, int numbers)
    {
        int at = 0;
        for (; numbers > 0 && from.Length >= 16 && at < from.Length; at += 16)
        {
            // The last sixteen bytes may overlap those before them.
            int start = Math.Min(at, from.Length - 16);
            uint ends = (~Vector128.Create(from[start..])).ExtractMostSignificantBits() >> (at - start);
            if (BitOperations.PopCount(ends) < numbers) numbers -= BitOperations.PopCount(ends);
            else if (Bmi2.IsSupported) return at + 1 + BitOperations.TrailingZeroCount(Bmi2.ParallelBitDeposit(1u << (numbers - 1), ends));
            else break;
        }

        for (; numbers > 0; at++) numbers -= 1 - (from[at] >> 7);
        return at;
    }

    /// <summary>Reads numbers of up to 32 bits until the bytes end, and returns how many. Sixteen small ones take one step.</summary>
    public static int ReadAll(ReadOnlySpan<byte> from, Span<uint> to)
    {
        int count = 0;
        for (; from.Length >= 16 && Vector128.Create(from) is var bytes && bytes.ExtractMostSignificantBits() == 0; from = from[16..])
        {
            var (low, high) = Vector128.Widen(bytes);
            Vector128.WidenLower(low).CopyTo(to[count..]);
            Vector128.WidenUpper(low).CopyTo(to[(count + 4)..]);
            Vector128.WidenLower(high).CopyTo(to[(count + 8)..]);
            Vector128.WidenUpper(high).CopyTo(to[(count + 12)..]);
            count += 16;
        }

        for (int at = 0; at < from.Length;) to[count++] = (uint)Read(from, ref at);
        return count;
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
