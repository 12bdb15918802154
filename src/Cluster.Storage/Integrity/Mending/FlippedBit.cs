using System.Buffers.Binary;
using System.Numerics;
using Cluster.Platform.Checksums;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>
/// A CRC names the place of a single flipped bit. Larger damage to n bits looks like one with a chance of n in 2^31, so a block that is
/// longer than a header needs a second proof.
/// </summary>
internal static class FlippedBit
{
    private const uint Polynomial = 0x82F63B78;

    /// <summary>For a magic number, a CRC-32C of the rest, and the rest. Returns whether the checksum holds afterwards.</summary>
    public static bool TryCorrect(Span<byte> block, uint magic)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(block, magic);
        var difference = BinaryPrimitives.ReadUInt32LittleEndian(block[4..]) ^ Crc32C.Compute(block[8..]);
        if (BitOperations.PopCount(difference) <= 1)
        {
            ChecksummedBlock.Seal(block, magic);
            return true;
        }

        var effect = Polynomial;
        for (var bit = (8L * block.Length) - 1; bit >= 64; bit--, effect = (effect >> 1) ^ ((effect & 1) * Polynomial))
        {
            if (effect != difference)
                continue;
            block[(int)(bit / 8)] ^= (byte)(1 << (int)(bit % 8));
            return true;
        }

        return false;
    }

    /// <summary>For the batch at the start of the span. The bit may be one of its length.</summary>
    public static bool TryCorrectBatch(Span<byte> bytes, out BatchHeader header)
    {
        header = default;
        if (bytes.Length < BatchHeader.Bytes)
            return false;
        var stored = BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]);
        if (stored >= BatchHeader.Bytes && stored <= bytes.Length && TryCorrect(bytes[..stored], BatchHeader.Magic))
            return BatchHeader.TryRead(bytes, out header) && header.Length == stored;
        for (var bit = 0; bit < 32; bit++)
        {
            BinaryPrimitives.WriteInt32LittleEndian(bytes[8..], stored ^ (1 << bit));
            if (BatchHeader.TryRead(bytes, out header) && header.Length <= bytes.Length
                && BatchHeader.HasValidChecksum(bytes[..header.Length]))
                return true;
        }

        BinaryPrimitives.WriteInt32LittleEndian(bytes[8..], stored);
        return false;
    }
}
