namespace Cluster.Feed;

/// <summary>Divides a stream into lines.</summary>
internal sealed class LineReader(Stream stream)
{
    private const int BufferBytes = 128 << 10;

    /// <summary>A node sends a line at least every 5 s.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(30);

    private byte[] _buffer = new byte[BufferBytes];
    private int _start, _searched, _end;

    /// <summary>The next line without its end. It is valid until the next call.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(CancellationToken cancellation)
    {
        int length;
        while ((length = _buffer.AsSpan(_searched.._end).IndexOf((byte)'\n')) < 0) await FillAsync(cancellation).ConfigureAwait(false);
        var line = _buffer.AsMemory(_start..(_searched + length));
        _start = _searched += length + 1;
        return line;
    }

    private async Task FillAsync(CancellationToken cancellation)
    {
        int kept = _end - _start;
        var target = kept == _buffer.Length ? new byte[2 * kept]
            : kept == 0 && _buffer.Length > BufferBytes ? new byte[BufferBytes]
            : _buffer;
        if (_start > 0 || target != _buffer) _buffer.AsSpan(_start.._end).CopyTo(target);
        (_buffer, _start, _searched, _end) = (target, 0, kept, kept);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(SilenceMax);
        _end += await stream.ReadAtLeastAsync(_buffer.AsMemory(_end), minimumBytes: 1, cancellationToken: limit.Token)
            .ConfigureAwait(false);
    }
}
