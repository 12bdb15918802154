using Cluster.Platform.Checksums;
using Cluster.Storage.Log.Buffers;
using Cluster.Storage.Store;

namespace Cluster.Storage.Log.Writing;

/// <summary>
/// A large record that arrives from the leader in chunks. It is assembled in its final memory and hashed incrementally, so appending it
/// copies nothing and is as fast as appending a small record. It is not part of the log until <see cref="ShardStore.AppendPrepared"/> and
/// can be discarded at any time before. Owner only.
/// </summary>
internal sealed class PreparedRecord : IDisposable
{
    private readonly ulong _digestBefore;
    private NativeBlock? _block;
    private XxHash64.Incremental _hash;

    internal PreparedRecord(int length, ulong digestBefore)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(length, RecordFormat.HeaderBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, RecordFormat.RecordBytesMax);
        Length = length;
        _digestBefore = digestBefore;
        _hash = new XxHash64.Incremental(digestBefore);
        _block = NativeBlock.Rent(BatchHeader.Bytes + length);
    }

    /// <summary>The length of the whole record.</summary>
    public int Length { get; }

    /// <summary>The number of bytes received so far.</summary>
    public int Filled { get; private set; }

    public ReadOnlySpan<byte> Bytes => Span(0, Filled);

    /// <summary>The unfilled part. Call <see cref="Advance"/> after writing to it.</summary>
    public Span<byte> Rest => Span(Filled, Length - Filled);

    public void Advance(int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)bytes, (uint)(Length - Filled), nameof(bytes));
        Filled += bytes;
        _hash.Advance(Bytes);
    }

    /// <summary>Frees the memory, unless the log has taken it.</summary>
    public void Dispose()
    {
        _block?.Return();
        _block = null;
    }

    /// <summary>The log's digest after this record. Rehashes the record if the log has changed since it was prepared.</summary>
    internal ulong DigestAfter(ulong before) => before == _digestBefore ? _hash.Compute(Bytes) : XxHash64.Compute(Bytes, before);

    /// <summary>Transfers the memory to the caller. It has room for a batch header before the record.</summary>
    internal NativeBlock Take()
    {
        var block = _block!;
        _block = null;
        return block;
    }

    private unsafe Span<byte> Span(int offset, int length)
    {
        ObjectDisposedException.ThrowIf(_block is null, this);
        return new Span<byte>(_block.Address + BatchHeader.Bytes + offset, length);
    }
}
