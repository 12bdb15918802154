using System.Threading.Channels;
using Cluster.Actors.Peers.Requests;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Tests.Peers.Requests;

/// <summary>Carries encoded pieces between two ends, in order. It can lose one, after which both ends have a heartbeat.</summary>
internal sealed class PieceWire : IDisposable
{
    private readonly Channel<(PeerRequests To, StreamPiece Piece)> _pieces = Channel.CreateUnbounded<(PeerRequests, StreamPiece)>();
    private readonly List<PeerRequests> _ends;

    public PieceWire(PeerRequests a, PeerRequests b, int lose = -1)
    {
        _ends = [a, b];
        a.Reached(piece => _pieces.Writer.TryWrite((b, piece)));
        b.Reached(piece => _pieces.Writer.TryWrite((a, piece)));
        _ = CarryAsync(lose);
    }

    public void Dispose()
    {
        _ends.ForEach(end => end.Lost());
        _pieces.Writer.Complete();
    }

    private async Task CarryAsync(int lose)
    {
        await foreach (var (to, piece) in _pieces.Reader.ReadAllAsync())
        {
            using var bytes = new WireWriter();
            piece.Write(bytes);
            if (lose-- == 0) _ends.ForEach(end => end.Tick());
            else to.Receive(StreamPiece.Read(bytes.ToArray()));
        }
    }
}
