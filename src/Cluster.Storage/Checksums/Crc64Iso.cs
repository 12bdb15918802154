using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Cluster.Storage.Checksums;

/// <summary>CRC-64/GO-ISO. Its polynomial, x^64 + x^4 + x^3 + x + 1, has so few terms that shifts are faster than a table.</summary>
internal static class Crc64Iso
{
    /// <summary>Continues <paramref name="crc"/>, which is 0 at the start.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static ulong Append(ulong crc, ReadOnlySpan<byte> bytes)
    {
        crc = ~crc;
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            crc ^= BinaryPrimitives.ReadUInt64LittleEndian(bytes);

            // The four bits that the multiplication shifts out are reduced in the same step.
            crc = Multiply((crc ^ (crc << 63)) ^ ((crc << 61) ^ (crc << 60)));
        }

        foreach (var next in bytes)
            crc = (crc >> 8) ^ Multiply((crc ^ next) << 56);
        return ~crc;
    }

    /// <summary>Multiplies by x^4 + x^3 + x + 1, in reflected bit order.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong Multiply(ulong value) => (value ^ (value >> 1)) ^ ((value >> 3) ^ (value >> 4));
}
