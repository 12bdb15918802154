using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Threading.Tasks.Sources;
using Cluster.Actors.Dispatch;

namespace Cluster.Node.Hosting;

/// <summary>
/// The input of a <see cref="LoopConnection"/>. A read may return no bytes. Its reader must consume all that it returns.
/// While the reads are short, the loop makes the call of one that has waited.
/// Invariant: while the socket may hold input or its end, the signal is set or an edge is still to come.
/// </summary>
internal sealed class SocketInput(SafeSocketHandle socket, WorkLoop loop) : PipeReader, IValueTaskSource<ReadResult>
{
    private const int BufferBytes = 64 << 10;

    private readonly AsyncSignal _readable = new(loop);
    private byte[]? _buffer;
    private int _length;
    private int _isCanceled;
    private volatile bool _isExceptional;

    private SocketTransfer Transfer => field ??= new SocketTransfer(socket, sends: false, then: _readable);

    public void OnEvent(uint flags)
    {
        if ((flags & Epoll.Exceptional) != 0) _isExceptional = true;
        if ((flags & (Epoll.Readable | Epoll.Exceptional)) != 0) _readable.Set();
    }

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

    ReadResult IValueTaskSource<ReadResult>.GetResult(short token) => Receive();

    ValueTaskSourceStatus IValueTaskSource<ReadResult>.GetStatus(short token) => _readable.GetStatus(token);

    void IValueTaskSource<ReadResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _readable.OnCompleted(continuation, state, token, flags);

    private ReadResult Receive()
    {
        bool isCanceled = Volatile.Read(ref _isCanceled) == 1 && Interlocked.Exchange(ref _isCanceled, 0) == 1;
        int last = Transfer.TakeResult();
        var bytes = last > 0 ? Transfer.Bytes : default;
        // A canceled read returns what had arrived by its cancellation.
        if (last is SocketTransfer.NotMade or SocketTransfer.BytesMax || (isCanceled && last is not (0 or SocketCalls.Failed)))
        {
            bytes.CopyTo(_buffer = ArrayPool<byte>.Shared.Rent(BufferBytes));
            last = SocketCalls.Receive(socket, _buffer.AsSpan(bytes.Length..BufferBytes));
            bytes = _buffer.AsMemory(0, bytes.Length + Math.Max(0, last));
        }

        _length = bytes.Length;
        _readable.Transfer = _length < SocketTransfer.BytesMax ? Transfer : null;
        bool hasEnded = last is 0 or SocketCalls.Failed;
        if (hasEnded || _length == BufferBytes || (last > 0 && _isExceptional)) _readable.Set();
        return new ReadResult(new ReadOnlySequence<byte>(bytes), isCanceled, isCompleted: hasEnded && _length == 0);
    }
}
