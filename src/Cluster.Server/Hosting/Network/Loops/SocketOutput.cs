using System.Buffers;
using System.IO.Pipelines;

namespace Cluster.Server.Hosting.Network.Loops;

/// <summary>
/// The output of a <see cref="LoopConnection"/>. A flush sends on the caller's thread, and ends when the kernel has all bytes. Unlike the
/// framework's writer over a stream, it sends them in one call. A flush that fails or is canceled ends the output.
/// </summary>
internal sealed class SocketOutput(Stream stream) : PipeWriter
{
    private const int SmallestBytes = 4096;

    private readonly CancellationTokenSource _canceled = new();
    private byte[] _buffer = [];
    private int _written;
    private bool _hasEnded;

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => _written;

    public override Memory<byte> GetMemory(int sizeHint = 0) => WithRoomFor(sizeHint).AsMemory(_written);

    public override Span<byte> GetSpan(int sizeHint = 0) => WithRoomFor(sizeHint).AsSpan(_written);

    public override void Advance(int bytes) => _written += bytes;

    public override async ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (cancellationToken.CanBeCanceled) throw new NotSupportedException("use CancelPendingFlush");
        try
        {
            if (_written > 0 && !_hasEnded) await stream.WriteAsync(_buffer.AsMemory(0, _written), _canceled.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException or OperationCanceledException)
        {
            _hasEnded = true;
        }

        Release();
        return new FlushResult(_canceled.IsCancellationRequested, _hasEnded);
    }

    public override void CancelPendingFlush() => _canceled.Cancel();

    /// <summary>Drops what was not flushed.</summary>
    public override void Complete(Exception? exception = null) => Release();

    private byte[] WithRoomFor(int sizeHint)
    {
        int needed = checked(_written + Math.Max(1, sizeHint));
        if (needed <= _buffer.Length) return _buffer;
        byte[] larger = ArrayPool<byte>.Shared.Rent(Math.Max(needed, SmallestBytes));
        _buffer.AsSpan(0, _written).CopyTo(larger);
        if (_buffer.Length > 0) ArrayPool<byte>.Shared.Return(_buffer);
        return _buffer = larger;
    }

    private void Release()
    {
        if (_buffer.Length > 0) ArrayPool<byte>.Shared.Return(_buffer);
        (_buffer, _written) = ([], 0);
    }
}
