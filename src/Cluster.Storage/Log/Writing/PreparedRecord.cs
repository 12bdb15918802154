using Cluster.Storage.Checksums;

namespace Cluster.Storage.Log;

/// <summary>
/// A leader's record that is larger than what comes at once. It is put together where it will lie in the log's memory, and hashed as it grows, so that appending it moves
/// nothing and takes no longer than appending a small one.
/// Invariant: nothing of it belongs to the log before <see cref="ShardStore.AppendPrepared"/>; given up at any moment it leaves nothing. Owner only.
/// </summary>
public sealed class PreparedRecord : IDisposable
{
    private readonly ulong _digestBefore;
    private NativeBlock? _block;
    private XxHash64.Gathering _hash;

    internal PreparedRecord(int length, ulong digestBefore)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(length, RecordFormat.HeaderBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(length, RecordFormat.RecordBytesMax);
        Length = length;
        _digestBefore = digestBefore;
        _hash = new XxHash64.Gathering(digestBefore);
        _block = NativeBlock.Rent(BatchHeader.Bytes + length);
    }

    /// <summary>Of the whole record.</summary>
    public int Length { get; }

    /// <summary>Bytes that are here, from the first on.</summary>
    public int Filled { get; private set; }

    public ReadOnlySpan<byte> Bytes => Span(0, Filled);

    /// <summary>Where the next bytes belong; <see cref="Advance"/> says how many of them there are now.</summary>
    public Span<byte> Rest => Span(Filled, Length - Filled);

    public void Advance(int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)bytes, (uint)(Length - Filled), nameof(bytes));
        Filled += bytes;
        _hash.Advance(Bytes);
    }

    /// <summary>Gives its memory back, unless the log has it.</summary>
    public void Dispose()
    {
        _block?.Return();
        _block = null;
    }

    /// <summary>The log's digest behind it. If the log has moved since it was begun, all of it is hashed again.</summary>
    internal ulong DigestAfter(ulong before) => before == _digestBefore ? _hash.Compute(Bytes) : XxHash64.Compute(Bytes, before);

    /// <summary>The memory, with room for a batch header in front of the record. It is the taker's now.</summary>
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
