using System.Buffers;
using System.IO.Pipelines;
using System.Threading.Tasks.Sources;
using Cluster.Actors.Remoting;
using Cluster.Shards.Threads;

namespace Cluster.Server.Hosting.Network.Loops;

/// <summary>
/// The input of a client without TLS. A read may return no bytes. Its reader must consume all that it returns.
/// Unlike the framework's reader over a stream, it waits without a state machine, and a canceled read returns what has arrived.
/// </summary>
internal sealed class SocketInput(LoopStream socket) : PipeReader, IValueTaskSource<ReadResult>
{
    public const int BufferBytes = 64 << 10;

    private readonly AsyncSignal _readable = socket.Readable;
    private byte[]? _buffer;
    private int _length;
    private int _isCanceled;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (cancellationToken.CanBeCanceled) throw new NotSupportedException("use CancelPendingRead");
        return _readable.TryBeginWait(out short token) ? new ValueTask<ReadResult>(this, token) : new ValueTask<ReadResult>(Receive());
    }

    public override bool TryRead(out ReadResult result) => throw new NotSupportedException("use ReadAsync");

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (_length > 0 && consumed.GetInteger() != _length)
            throw new InvalidOperationException("the reader must consume all that it has read");
        if (_buffer is not null) ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = null;
    }

    public override void CancelPendingRead()
    {
        Volatile.Write(ref _isCanceled, 1);
        _readable.Set();
    }

    /// <summary>The connection closes the socket.</summary>
    public override void Complete(Exception? exception = null)
    {
    }

    ReadResult IValueTaskSource<ReadResult>.GetResult(short token)
    {
        _readable.GetResult(token);
        return Receive();
    }

    ValueTaskSourceStatus IValueTaskSource<ReadResult>.GetStatus(short token) => _readable.GetStatus(token);

    void IValueTaskSource<ReadResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _readable.OnCompleted(continuation, state, token, flags);

    private ReadResult Receive()
    {
        bool isCanceled = Volatile.Read(ref _isCanceled) == 1 && Interlocked.Exchange(ref _isCanceled, 0) == 1;
        _buffer = ArrayPool<byte>.Shared.Rent(BufferBytes);
        bool hasEnded;
        try
        {
            hasEnded = socket.TryReceive(_buffer.AsSpan(0, BufferBytes), out _length) && _length == 0;
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            (hasEnded, _length) = (true, 0);
        }

        return new ReadResult(new ReadOnlySequence<byte>(_buffer, 0, _length), isCanceled, hasEnded);
    }
}
