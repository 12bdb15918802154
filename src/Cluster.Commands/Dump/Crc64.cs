using System.Buffers.Binary;

namespace Cluster.Commands.Dump;

/// <summary>CRC-64/REDIS, eight bytes at a time.</summary>
internal static class Crc64
{
    private const ulong ReflectedPolynomial = 0x95ac_9329_ac4b_c9b5;

    /// <summary>Row n holds the remainder of a byte that n zero bytes follow.</summary>
    private static readonly ulong[] Table = BuildTable();

    public static ulong Append(ulong crc, ReadOnlySpan<byte> bytes)
    {
        ulong[] table = Table;
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            ulong x = crc ^ BinaryPrimitives.ReadUInt64LittleEndian(bytes);
            crc = table[0x700 + (byte)x] ^ table[0x600 + (byte)(x >> 8)] ^ (table[0x500 + (byte)(x >> 16)] ^ table[0x400 + (byte)(x >> 24)])
                ^ (table[0x300 + (byte)(x >> 32)] ^ table[0x200 + (byte)(x >> 40)] ^ (table[0x100 + (byte)(x >> 48)] ^ table[x >> 56]));
        }

        foreach (byte next in bytes) crc = table[(byte)crc ^ next] ^ (crc >> 8);
        return crc;
    }

    private static ulong[] BuildTable()
    {
        var table = new ulong[8 * 256];
        for (int i = 0; i < table.Length; i++)
        {
            table[i] = i < 256 ? (ulong)i : table[i - 256];
            for (int bit = 0; bit < 8; bit++) table[i] = (table[i] >> 1) ^ ((table[i] & 1) * ReflectedPolynomial);
        }

        return table;
    }
}
