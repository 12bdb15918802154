using System.Buffers;

namespace Cluster.Shards.Followers.Snapshots;

/// <summary>A chunk that was read from the source's disk, in a rented buffer.</summary>
internal sealed class RentedChunk(byte[] buffer, int length) : RecordBytes
{
    private byte[]? _buffer = buffer;

    public override int Length => length;

    public override void CopyTo(Span<byte> to) => _buffer.AsSpan(0, length).CopyTo(to);

    public override void Release()
    {
        if (Interlocked.Exchange(ref _buffer, null) is { } rented) ArrayPool<byte>.Shared.Return(rented);
    }
}
