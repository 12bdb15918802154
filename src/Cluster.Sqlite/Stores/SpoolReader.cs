using Cluster.Platform.Checksums;
using Cluster.Storage.Sqlite;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Sqlite.Stores;

/// <summary>Reads a spool's file, and returns no byte before its block has matched the CRC that was taken while it was written.</summary>
internal sealed class SpoolReader(SafeFileHandle file, long length, List<uint> runningCrcs) : Stream
{
    public const int BlockBytes = 64 << 10;

    private readonly byte[] _block = new byte[BlockBytes];
    private long _loaded = -1;

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length => length;

    public override long Position { get; set; }

    public override int Read(Span<byte> buffer)
    {
        if (Position >= length) return 0;
        var (number, offset) = Math.DivRem(Position, BlockBytes);
        var block = _block.AsSpan(0, (int)Math.Min(BlockBytes, length - (number * BlockBytes)));
        if (number != _loaded)
        {
            _loaded = -1;
            if (RandomAccess.Read(file, block, number * BlockBytes) < block.Length || Crc32C.Update(~0u, block) != runningCrcs[(int)number])
                throw new LtxException(LtxProblem.FileChecksum, "a temporary file on the local disk does not read back as it was written");
            _loaded = number;
        }

        int count = Math.Min(buffer.Length, block.Length - (int)offset);
        block.Slice((int)offset, count).CopyTo(buffer);
        Position += count;
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override long Seek(long offset, SeekOrigin origin) =>
        Position = offset + origin switch { SeekOrigin.Begin => 0, SeekOrigin.Current => Position, _ => length };

    public override void Flush()
    {
    }

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}
