using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Threading.Tasks.Sources;
using Cluster.Actors.Dispatch;
using Cluster.Node.Resp;

namespace Cluster.Node.Hosting;

/// <summary>
/// The output of a <see cref="LoopConnection"/>. A flush sends on the caller's thread, and ends when the kernel has all bytes.
/// One that has to wait for the client goes on in the thread pool.
/// </summary>
internal sealed class SocketOutput(SafeSocketHandle socket, WorkLoop loop)
    : PipeWriter, IBatchedOutput, IValueTaskSource, IThreadPoolWorkItem
{
    private const int SmallestBytes = 4096;

    private readonly AsyncSignal _writable = new();
    private ManualResetValueTaskSourceCore<bool> _batched;
    private byte[] _buffer = [];
    private int _sent;
    private int _written;
    private int _isCanceled;
    private bool _isBroken;

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => _written - _sent;

    private SocketTransfer Transfer => field ??= new SocketTransfer(socket, sends: true, then: this);

    public void OnEvent(uint flags)
    {
        if ((flags & (Epoll.Writable | Epoll.Exceptional)) != 0) _writable.Set();
    }

    public override Memory<byte> GetMemory(int sizeHint = 0) => WithRoomFor(sizeHint).AsMemory(_written);

    public override Span<byte> GetSpan(int sizeHint = 0) => WithRoomFor(sizeHint).AsSpan(_written);

    public override void Advance(int bytes) => _written += bytes;

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (cancellationToken.CanBeCanceled) throw new NotSupportedException("use CancelPendingFlush");
        return TrySend() ? new ValueTask<FlushResult>(new FlushResult(isCanceled: false, _isBroken)) : SendLaterAsync();
    }

    public bool TrySendInBatch(out ValueTask sent)
    {
        sent = default;
        if (_isBroken || UnflushedBytes is 0 or > SocketTransfer.BytesMax || WorkLoop.Current != loop || !loop.HasOtherWork) return false;
        Transfer.Assign(_buffer.AsSpan(_sent.._written));
        Release();
        _batched.Reset();
        sent = new ValueTask(this, _batched.Version);
        loop.Post(Transfer);
        return true;
    }

    public override void CancelPendingFlush()
    {
        Volatile.Write(ref _isCanceled, 1);
        _writable.Set();
    }

    /// <summary>Sends as much of the rest as the kernel takes at once.</summary>
    public override void Complete(Exception? exception = null)
    {
        if (!TrySend()) Release();
    }

    /// <summary>After a failure the bytes are unflushed too, so that their flush reports it.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        int sent = Transfer.TakeResult();
        _isBroken = sent == SocketCalls.Failed;
        if (sent < Transfer.Bytes.Length) this.Write(Transfer.Bytes.Span[Math.Max(0, sent)..]);
        _batched.SetResult(true);
    }

    void IValueTaskSource.GetResult(short token) => _batched.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _batched.GetStatus(token);

    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _batched.OnCompleted(continuation, state, token, flags);

    private async ValueTask<FlushResult> SendLaterAsync()
    {
        do
        {
            if (Interlocked.Exchange(ref _isCanceled, 0) == 1) return new FlushResult(isCanceled: true, isCompleted: false);
            await _writable.WaitAsync().ConfigureAwait(false);
        }
        while (!TrySend());

        return new FlushResult(isCanceled: false, _isBroken);
    }

    /// <summary>Returns false if the socket's buffer is full. Bytes for a client that has gone are dropped.</summary>
    private bool TrySend()
    {
        while (_sent < _written && !_isBroken)
        {
            int sent = SocketCalls.Send(socket, _buffer.AsSpan(_sent, _written - _sent));
            if (sent == SocketCalls.WouldBlock) return false;
            if (sent == SocketCalls.Failed) _isBroken = true;
            else _sent += sent;
        }

        Release();
        return true;
    }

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
        (_buffer, _sent, _written) = ([], 0, 0);
    }
}
