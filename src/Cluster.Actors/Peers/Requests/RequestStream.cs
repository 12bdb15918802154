using System.Threading.Channels;

namespace Cluster.Actors.Peers.Requests;

/// <summary>
/// The bytes of one request to another node and of its reply, inside their link. It takes one reader and one writer at a time.
/// Invariants:
///   I1 the reader gets a prefix of what was written: nothing is sent twice, and a gap ends the stream;
///   I2 a writer is at most <see cref="WindowBytes"/> ahead of its reader;
///   I3 no piece precedes the opening one. The peer would answer it with a close, which could arrive after the request has begun.
/// A broken stream ends like a closed one, so its content must show where it is complete.
/// </summary>
internal sealed class RequestStream : Stream
{
    internal const int WindowBytes = 256 << 10;

    private readonly Lock _gate = new();
    private readonly Channel<ReadOnlyMemory<byte>> _incoming = Channel.CreateUnbounded<ReadOnlyMemory<byte>>();
    private readonly CancellationTokenSource _ended = new();
    private readonly PeerRequests _peer;
    private readonly long _id;
    private TaskCompletionSource _news = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ReadOnlyMemory<byte> _unread;
    private long _sent, _consumedByPeer, _received, _consumed, _reported;
    private bool _hasOpened;

    internal RequestStream(PeerRequests peer, long id) => (_peer, _id, Answered) = (peer, id, _news.Task);

    public CancellationToken Ended => _ended.Token;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Completes with the peer's first piece, or with the end.</summary>
    internal Task Answered { get; }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (_unread.IsEmpty && !_incoming.Reader.TryRead(out _unread))
            if (!await _incoming.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false)) return 0;
        int count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        lock (_gate)
            if ((_consumed += count) - _reported >= WindowBytes / 4) Send(PieceKind.Data);
        return count;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!buffer.IsEmpty)
        {
            var room = Task.CompletedTask;
            lock (_gate)
            {
                if (_ended.IsCancellationRequested) throw new IOException("the other node has ended the request, or the link has broken");
                int count = (int)Math.Min(Math.Min(buffer.Length, StreamPiece.BytesMax), _consumedByPeer + WindowBytes - _sent); // I2
                if (count == 0) room = _news.Task;
                else Send(PieceKind.Data, buffer[..count].ToArray());
                buffer = buffer[count..];
            }

            await room.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override void Flush()
    {
        // Each write goes to the link at once.
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    internal void Send(PieceKind kind, ReadOnlyMemory<byte> bytes = default)
    {
        lock (_gate)
        {
            _hasOpened |= kind == PieceKind.Open || _id < 0;
            if (!_hasOpened || _ended.IsCancellationRequested) return; // I3
            _peer.Send(new StreamPiece(kind, _id, _sent, _reported = _consumed) { Bytes = bytes });
            _sent += bytes.Length;
        }
    }

    internal void Receive(StreamPiece piece)
    {
        lock (_gate)
        {
            if (piece.Kind != PieceKind.Data || piece.Offset != _received || (_received += piece.Bytes.Length) > _consumed + WindowBytes)
            {
                Dispose(); // I1
                return;
            }

            if (!piece.Bytes.IsEmpty) _incoming.Writer.TryWrite(piece.Bytes);
            _consumedByPeer = Math.Clamp(piece.Consumed, _consumedByPeer, _sent);
            Interlocked.Exchange(ref _news, new(TaskCreationOptions.RunContinuationsAsynchronously)).TrySetResult();
        }
    }

    protected override void Dispose(bool disposing)
    {
        lock (_gate)
        {
            Send(PieceKind.Close);
            _ = _ended.CancelAsync(); // Its callbacks must not run on the link's thread.
            _incoming.Writer.TryComplete();
            _news.TrySetResult();
        }

        _peer.Forget(_id);
        base.Dispose(disposing);
    }
}
