using System.Buffers;
using Cluster.Platform.Memory;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Batches;

/// <summary>A growing byte buffer in pooled arrays. One owner at a time.</summary>
internal sealed class PooledBytes : IBufferWriter<byte>
{
    /// <summary>An idle buffer keeps at most this much, so that one huge value does not stay in memory forever.</summary>
    private const int KeepBytesMax = 16 * 1024;

    /// <summary>Room after a large value, so that a few errors after it do not double the buffer.</summary>
    private const int SlackBytes = 32 * 1024;

    private byte[] _bytes = [];
    private int _start;

    public int Length { get; private set; }

    public ReadOnlySpan<byte> Written => _bytes.AsSpan(_start, Length);

    public ReadOnlyMemory<byte> Memory => _bytes.AsMemory(_start, Length);

    public ReadOnlySpan<byte> Slice(int offset, int length) => Written.Slice(offset, length);

    /// <summary>A written range, to be changed in place.</summary>
    public Span<byte> Range(int offset, int length) => _bytes.AsSpan(_start, Length).Slice(offset, length);

    /// <summary>Appends room for <paramref name="count"/> bytes; the caller fills it before anything else is appended.</summary>
    public Span<byte> Reserve(int count)
    {
        Grow(count);
        var span = _bytes.AsSpan(_start + Length, count);
        Length += count;
        return span;
    }

    public void Append(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(bytes.Length));

    /// <summary>Like <see cref="Append"/>, but an empty buffer takes over an exclusively owned array instead of copying it.</summary>
    public void AppendOrTake(ReadOnlyMemory<byte> bytes)
    {
        if (Length > 0 || !LargeArrays.AreAlone(bytes, out var segment))
        {
            Append(bytes.Span);
            return;
        }

        GiveBack();
        _bytes = segment.Array!;
        _start = segment.Offset;
        Length = bytes.Length;
    }

    public void Truncate(int length) => Length = Math.Min(Length, length);

    public void Reset(int keepBytesMax = KeepBytesMax)
    {
        Length = 0;
        if (_bytes.Length > keepBytesMax) GiveBack();
    }

    private void GiveBack()
    {
        if (_bytes.Length > 0) LargeArrays.Return(_bytes);
        _bytes = [];
        _start = 0;
    }

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, _bytes.Length - _start - Length);
        Length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Grow(Math.Max(sizeHint, 1));
        return _bytes.AsMemory(_start + Length);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    private void Grow(int count)
    {
        if (_bytes.Length - _start - Length >= count) return;
        long needed = (long)Length + count + (count >= LargeArrays.BytesMin ? SlackBytes : 0);
        int wanted = (int)Math.Min(Array.MaxLength, Math.Max(needed, _bytes.Length * 2L));
        if (wanted - Length < count) throw new CommandFormatException("a batch is larger than 2 GiB");
        var larger = LargeArrays.Rent(Math.Max(wanted, 256));
        Written.CopyTo(larger);
        GiveBack();
        _bytes = larger;
    }
}
