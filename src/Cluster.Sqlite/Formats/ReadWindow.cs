using System.Buffers;

namespace Cluster.Sqlite.Formats;

/// <summary>A buffer over a stream whose next bytes can be parsed in place.</summary>
internal sealed class ReadWindow(Stream source, int peekBytesMax) : IDisposable
{
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(Math.Max(peekBytesMax, 64 << 10));
    private int _start;
    private int _end;

    /// <summary>Returns fewer bytes only at the end of the stream. They are valid until the next call.</summary>
    public ReadOnlySpan<byte> Peek(int count)
    {
        if (_end - _start < count)
        {
            _buffer.AsSpan(_start.._end).CopyTo(_buffer);
            (_start, _end) = (0, _end - _start);
            _end += source.ReadAtLeast(_buffer.AsSpan(_end), count - _end, throwOnEndOfStream: false);
        }

        return _buffer.AsSpan(_start, Math.Min(count, _end - _start));
    }

    public void Skip(int count) => _start += count;

    /// <summary>The bytes that were just skipped. They are valid until the next <see cref="Peek"/>.</summary>
    public ReadOnlySpan<byte> Last(int count) => _buffer.AsSpan(_start - count, count);

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
    }
}
