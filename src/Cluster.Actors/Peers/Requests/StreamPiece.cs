using Cluster.Replication;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Peers.Requests;

/// <summary>On the wire: append only.</summary>
internal enum PieceKind : byte
{
    Open = 1,
    Data = 2,
    Close = 3,
}

/// <summary>A part of a <see cref="RequestStream"/> (docs/formats/peer-frame.md).</summary>
/// <param name="Id">Positive from the node that has opened the stream, negated from the other.</param>
/// <param name="Offset">The bytes that the sender has sent before.</param>
/// <param name="Consumed">The bytes that the sender's reader has taken.</param>
internal sealed record StreamPiece(PieceKind Kind, long Id, long Offset = 0, long Consumed = 0) : IShardMessage
{
    /// <summary>Small enough that no link sends it in parts, which later pieces could overtake.</summary>
    public const int BytesMax = 7 << 10;

    private const int UrgentRequestBytes = 512;
    private const int UrgentReplyBytes = 16 << 10;

    public ReadOnlyMemory<byte> Bytes { get; init; }

    /// <summary>The status of a node must come over a full link too. Only the start of a stream overtakes, which keeps its order.</summary>
    public bool IsUrgent => Offset + Bytes.Length <= (Id > 0 ? UrgentRequestBytes : UrgentReplyBytes);

    /// <summary>Copies the bytes, so that a slow reader does not hold the whole frame.</summary>
    public static StreamPiece Read(ReadOnlyMemory<byte> body)
    {
        var from = new WireReader(body);
        return new StreamPiece((PieceKind)from.U8(), from.I64(), from.I64(), from.I64()) { Bytes = from.Raw(from.Remaining).ToArray() };
    }

    public PeerItemKind Write(WireWriter to)
    {
        to.U8((byte)Kind);
        to.I64(Id);
        to.I64(Offset);
        to.I64(Consumed);
        to.Raw(Bytes.Span);
        return PeerItemKind.StreamPiece;
    }
}
