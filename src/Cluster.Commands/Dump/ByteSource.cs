using ClusterConnections;

namespace Cluster.Commands.Dump;

/// <summary>
/// Reads a file or connection through a buffer of a fixed size, and counts its bytes. It blocks. A span is valid until the next call.
/// Reading past the end throws <see cref="EndOfStreamException"/>.
/// </summary>
internal sealed class ByteSource(Stream stream)
{
    public const int BufferBytes = 64 << 10;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private int _at, _end;
    private long _dropped;
    private Task<int>? _reading;
    private RespReplyReader? _replies;

    /// <summary>While a checksum is computed: how much of the buffer it includes.</summary>
    private int? _summed;

    private ulong _checksum;

    public long Offset => _dropped + _at;

    /// <summary>Up to that many bytes, which stay unread. They are fewer only at the end.</summary>
    public ReadOnlySpan<byte> Peek(int count)
    {
        while (_end - _at < count)
            if (!TryFill()) return _buffer.AsSpan(_at.._end);
        return _buffer.AsSpan(_at, count);
    }

    /// <param name="count">At most <see cref="BufferBytes"/>.</param>
    public ReadOnlySpan<byte> Take(int count)
    {
        if (_end - _at < count && Peek(count).Length < count) throw Ended();
        _at += count;
        return _buffer.AsSpan(_at - count, count);
    }

    /// <summary>Appends that many bytes, or skips them if there is no buffer.</summary>
    public void Read(long count, ByteBuffer? to)
    {
        if (count > BufferBytes) to?.GetSpan((int)count);
        while (count > 0)
        {
            var part = Take((int)Math.Clamp(_end - _at, 1, count));
            to?.Append(part);
            count -= part.Length;
        }
    }

    /// <summary>Without its line end. A line is cut at <see cref="BufferBytes"/>.</summary>
    public ReadOnlySpan<byte> Line()
    {
        int end;
        while ((end = _buffer.AsSpan(_at.._end).IndexOf((byte)'\n')) < 0)
        {
            if (_end - _at == BufferBytes) return Take(BufferBytes);
            if (!TryFill()) throw Ended();
        }

        return Take(end + 1)[..end].TrimEnd((byte)'\r');
    }

    /// <exception cref="IOException">The input is not a reply in RESP2.</exception>
    public RespReply Reply()
    {
        for (_replies ??= new RespReplyReader(); ;)
        {
            if (_at == _end && !TryFill()) throw Ended();
            ReadOnlySpan<byte> unread = _buffer.AsSpan(_at.._end);
            var reply = _replies.Take(ref unread);
            _at = _end - unread.Length;
            if (reply is not null) return reply;
        }
    }

    /// <summary>Whether a byte, or the end, arrives within that time.</summary>
    public bool Arrives(int millis)
    {
        if (_at < _end) return true;
        if (_reading is null) DropRead();
        _reading ??= stream.ReadAsync(_buffer).AsTask();
        return Task.WaitAny([_reading], millis) == 0;
    }

    public void BeginChecksum() => (_summed, _checksum) = (_at, 0);

    public ulong EndChecksum()
    {
        DropRead();
        _summed = null;
        return _checksum;
    }

    private EndOfStreamException Ended()
    {
        _at = _end;
        return new EndOfStreamException(stream.CanSeek ? "the file ends too early" : "the other side has closed the connection");
    }

    private void DropRead()
    {
        if (_summed is { } from) (_checksum, _summed) = (Crc64.Append(_checksum, _buffer.AsSpan(from.._at)), 0);
        _buffer.AsSpan(_at.._end).CopyTo(_buffer);
        (_dropped, _at, _end) = (_dropped + _at, 0, _end - _at);
    }

    private bool TryFill()
    {
        DropRead();
        int count = _reading?.GetAwaiter().GetResult() ?? stream.Read(_buffer.AsSpan(_end));
        (_reading, _end) = (null, _end + count);
        return count > 0;
    }
}
