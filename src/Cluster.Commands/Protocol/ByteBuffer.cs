using System.Buffers;
using Cluster.Platform.Memory;

namespace Cluster.Commands.Protocol;

/// <summary>Growing bytes that can be edited in the middle. It is meant to be reused, so that a command allocates nothing.</summary>
internal class ByteBuffer : IBufferWriter<byte>
{
    /// <summary>An idle buffer keeps at most this much.</summary>
    private const int KeptBytesMax = 16 << 10;

    private byte[] _bytes = [];

    public int Length { get; private set; }

    public int Capacity => _bytes.Length;

    public Span<byte> Span => _bytes.AsSpan(0, Length);

    public Memory<byte> Memory => _bytes.AsMemory(0, Length);

    public void Clear() => Length = 0;

    /// <summary>Clears it and gives up a large array.</summary>
    public void Reset(int keptBytesMax = KeptBytesMax)
    {
        Length = 0;
        if (_bytes.Length > keptBytesMax) _bytes = [];
    }

    public void Truncate(int length) => Length = Math.Min(Length, length);

    /// <summary>Appends bytes for the caller to fill.</summary>
    public Span<byte> Reserve(int count)
    {
        Grow(count);
        Length += count;
        return _bytes.AsSpan(Length - count, count);
    }

    public void Append(scoped ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(bytes.Length));

    public void Append(byte value) => Reserve(1)[0] = value;

    /// <summary>Makes the bytes its whole content, and returns that copy.</summary>
    public Span<byte> Assign(scoped ReadOnlySpan<byte> bytes)
    {
        Length = 0;
        Append(bytes);
        return Span;
    }

    /// <summary>Replaces a range. The new bytes must not lie in this buffer.</summary>
    public void Splice(int offset, int removed, scoped ReadOnlySpan<byte> inserted)
    {
        int tail = Length - offset - removed;
        Grow(inserted.Length - removed);
        if (inserted.Length != removed) _bytes.AsSpan(offset + removed, tail).CopyTo(_bytes.AsSpan(offset + inserted.Length));
        inserted.CopyTo(_bytes.AsSpan(offset));
        Length += inserted.Length - removed;
    }

    public void Advance(int count) => Length += count;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Grow(Math.Max(sizeHint, 1));
        return _bytes.AsMemory(Length);
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Grow(Math.Max(sizeHint, 1));
        return _bytes.AsSpan(Length);
    }

    /// <summary>Called before the buffer grows to hold that many bytes. It may throw.</summary>
    protected virtual void Growing(long bytes)
    {
        if (bytes > 1 << 30) throw new CommandLimitException("ERR the command needs too much memory");
    }

    private void Grow(int count)
    {
        if (_bytes.Length - Length < count) Enlarge(count);
    }

    private void Enlarge(int count)
    {
        long needed = (long)Length + count;
        Growing(needed);
        int capacity = (int)Math.Max(Math.Max(needed, 64), Math.Min(2L * _bytes.Length, 1 << 30));
        if (capacity > KeptBytesMax) MemoryBudget.OfProcess.Expect(capacity);
        byte[] larger = GC.AllocateUninitializedArray<byte>(capacity);
        Span.CopyTo(larger);
        _bytes = larger;
    }
}
