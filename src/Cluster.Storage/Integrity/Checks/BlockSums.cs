using System.Numerics;
using System.Runtime.InteropServices;
using Cluster.Platform.Checksums;

namespace Cluster.Storage.Integrity.Checks;

/// <summary>
/// A CRC-32C for each small block of an extent, so that a point read verifies little more than it returns. They are made from verified
/// bytes. One thread appends; any thread compares.
/// </summary>
internal sealed class BlockSums
{
    public const int BlockBytesMax = 4096;
    private const int BlockBytesMin = 256;

    private readonly int _shift;
    private readonly uint[] _sums;

    /// <summary>The length, and the running checksum of the incomplete last block. One word, so that a reader gets a pair.</summary>
    private long _end = uint.MaxValue;

    /// <param name="operationBytes">The mean size of what is read. A block is at most half of that, which bounds the surplus.</param>
    /// <param name="bytesMax">How much may be appended.</param>
    public BlockSums(int operationBytes, int bytesMax)
    {
        _shift = BitOperations.Log2((uint)Math.Clamp(operationBytes / 2, BlockBytesMin, BlockBytesMax));
        _sums = new uint[bytesMax >> _shift];
    }

    public int BlockBytes => 1 << _shift;

    public static BlockSums Read(BinaryReader from, int length)
    {
        var sums = new BlockSums(2 * from.ReadInt32(), length) { _end = ((long)length << 32) | from.ReadUInt32() };
        from.ReadExactly(MemoryMarshal.AsBytes(sums._sums.AsSpan()));
        return sums;
    }

    /// <summary>Once everything has been appended.</summary>
    public void Write(BinaryWriter to)
    {
        to.Write(BlockBytes);
        to.Write((uint)_end);
        to.Write(MemoryMarshal.AsBytes(_sums.AsSpan()));
    }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        var (length, running) = ((int)(_end >> 32), (uint)_end);
        while (!bytes.IsEmpty)
        {
            var count = Math.Min(bytes.Length, BlockBytes - (length & (BlockBytes - 1)));
            running = Crc32C.Update(running, bytes[..count]);
            bytes = bytes[count..];
            length += count;
            if ((length & (BlockBytes - 1)) == 0)
                (_sums[(length >> _shift) - 1], running) = (running, ~0u);
        }

        Volatile.Write(ref _end, ((long)length << 32) | running);
    }

    /// <summary>The whole blocks around a range. They end before the range does if it has no checksums.</summary>
    public Blocks Around(int at, int length)
    {
        var end = Volatile.Read(ref _end);
        return new Blocks(at & -BlockBytes, Math.Min((int)(end >> 32), (at + length + BlockBytes - 1) & -BlockBytes), (uint)end);
    }

    public bool Match(in Blocks blocks, ReadOnlySpan<byte> bytes)
    {
        for (var block = blocks.From >> _shift; bytes.Length >= BlockBytes; bytes = bytes[BlockBytes..])
        {
            if (_sums[block++] != Crc32C.Update(~0u, bytes[..BlockBytes]))
                return false;
        }

        return bytes.IsEmpty || Crc32C.Update(~0u, bytes) == blocks.LastSum;
    }

    public readonly record struct Blocks(int From, int To, uint LastSum);
}
