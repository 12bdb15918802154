using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace Cluster.Platform.Checksums;

/// <summary>CRC-64/GO-ISO. Its polynomial, x^64 + x^4 + x^3 + x + 1, has so few terms that shifts are faster than a table.</summary>
internal static class Crc64Iso
{
    private const int FoldBytes = 32;

    /// <summary>Continues <paramref name="crc"/>, which is 0 at the start.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static ulong Append(ulong crc, ReadOnlySpan<byte> bytes)
    {
        crc = ~crc;
        if (Pclmulqdq.IsSupported && bytes.Length >= 2 * FoldBytes)
        {
            var folded = bytes.Length / FoldBytes * FoldBytes;
            crc = Fold(crc, MemoryMarshal.Cast<byte, Vector128<ulong>>(bytes[..folded]));
            bytes = bytes[folded..];
        }

        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
            crc = Shift(crc ^ BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        foreach (var next in bytes)
            crc = (crc >> 8) ^ Multiply((crc ^ next) << 56);
        return ~crc;
    }

    /// <summary>Moves two blocks at a time 256 bits ahead by carry-less multiplication, and adds the blocks that are there.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static ulong Fold(ulong crc, ReadOnlySpan<Vector128<ulong>> blocks)
    {
        // In reflected order 1 stands for x^63, and a product gains a factor of x. So the factors are x^319 and x^255.
        var power255 = Shift(Shift(Shift(1)));
        var factors = Vector128.Create(Shift(power255), power255);
        var (first, second) = (blocks[0] ^ Vector128.CreateScalar(crc), blocks[1]);
        for (var i = 2; i < blocks.Length; i += 2)
        {
            first = Pclmulqdq.CarrylessMultiply(first, factors, 0) ^ Pclmulqdq.CarrylessMultiply(first, factors, 0x11) ^ blocks[i];
            second = Pclmulqdq.CarrylessMultiply(second, factors, 0) ^ Pclmulqdq.CarrylessMultiply(second, factors, 0x11) ^ blocks[i + 1];
        }

        return Shift(Shift(Shift(Shift(first[0]) ^ first[1]) ^ second[0]) ^ second[1]);
    }

    /// <summary>Multiplies by x^64. The four bits that the multiplication shifts out are reduced in the same step.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Shift(ulong value) => Multiply((value ^ (value << 63)) ^ ((value << 61) ^ (value << 60)));

    /// <summary>Multiplies by x^4 + x^3 + x + 1, in reflected bit order.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Multiply(ulong value) => (value ^ (value >> 1)) ^ ((value >> 3) ^ (value >> 4));
}
