using System.Collections.Concurrent;

namespace Cluster.Actors.Peers.Requests;

/// <summary>
/// The open <see cref="RequestStream"/>s to and from one node. Thread-safe.
/// Invariant: no stream waits for ever for a piece that the link has lost. Each sends its position at every heartbeat, and the other side
/// closes it if that shows a gap or a stream which it does not have.
/// </summary>
/// <param name="accept">Takes over a stream that the peer has opened, or returns false. It must not block.</param>
internal sealed class PeerRequests(Func<RequestStream, bool> accept)
{
    private const int StreamsMax = 1024;

    private readonly ConcurrentDictionary<long, RequestStream> _streams = new();
    private volatile Action<StreamPiece>? _send;

    /// <summary>Returns once the peer has accepted the stream. After a failure here, it has certainly got no request.</summary>
    public async Task<RequestStream> OpenAsync(CancellationToken cancellation)
    {
        long id = Random.Shared.NextInt64(1, long.MaxValue);
        var stream = _streams[id] = new RequestStream(this, id);
        try
        {
            if (_send is null) throw new IOException("there is no link with that node");
            stream.Send(PieceKind.Open);
            await stream.Answered.WaitAsync(cancellation).ConfigureAwait(false);
            return stream.Ended.IsCancellationRequested ? throw new IOException("that node takes no request now") : stream;
        }
        catch
        {
            stream.Dispose();
            throw;
        }
    }

    internal void Reached(Action<StreamPiece> send) => _send = send;

    internal void Lost()
    {
        _send = null;
        foreach (var stream in _streams.Values) stream.Dispose();
    }

    internal void Tick()
    {
        if (_streams.IsEmpty) return;
        foreach (var (_, stream) in _streams) stream.Send(PieceKind.Data);
    }

    internal void Receive(StreamPiece piece)
    {
        long id = -piece.Id;
        if (_streams.TryGetValue(id, out var stream))
        {
            stream.Receive(piece);
        }
        else if (piece.Kind == PieceKind.Open && _streams.Count < StreamsMax)
        {
            stream = _streams[id] = new RequestStream(this, id);
            if (accept(stream)) stream.Send(PieceKind.Data);
            else stream.Dispose();
        }
        else if (piece.Kind != PieceKind.Close)
        {
            // The end of a closed stream's reply may still be queued. This offset is not urgent, so it stays behind that.
            Send(new StreamPiece(PieceKind.Close, id, Offset: long.MaxValue));
        }
    }

    internal void Send(StreamPiece piece) => _send?.Invoke(piece);

    internal void Forget(long id) => _streams.TryRemove(id, out _);
}
