using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Peers;

/// <summary>The bytes of a <see cref="ForwardRequest"/>. Its kind of item says which fields it has (docs/formats/peer-frame.md).</summary>
internal static class ForwardRequestItems
{
    public static int BytesOf(ForwardRequest request) =>
        request.Batch.Codec.CommandsBytes - (request.WithoutArguments ? request.Batch.ArgumentBytes : 0);

    public static void WriteFields(ForwardRequest request, WireWriter to)
    {
        to.I64(request.Stream);
        to.I64(request.Number);
        to.I64(request.Lane == 0 ? request.Term : ~request.Term);
        if (request.Lane != 0) to.I32(request.Lane);
        if (request.Endorsement != 0) to.I64(request.Endorsement);
        if (request.Place is { } place) to.U8(place.Bits);
    }

    public static PeerItemKind KindOf(ForwardRequest request) =>
        request.Endorsement != 0 ? PeerItemKind.EndorsedRead
        : request.Place is not null ? request.WithoutArguments ? PeerItemKind.PlacedWriteWithoutArguments : PeerItemKind.PlacedWrite
        : request.WithoutArguments ? PeerItemKind.ForwardRequestWithoutArguments
        : PeerItemKind.ForwardRequest;

    public static void Write(ForwardRequest request, WireWriter to)
    {
        WriteFields(request, to);
        int bytes = BytesOf(request);
        if (request.WithoutArguments) request.Batch.Codec.WriteCommandsHead(to.GetSpan(bytes)[..bytes]);
        else request.Batch.Codec.WriteCommands(to.GetSpan(bytes)[..bytes]);
        to.Advance(bytes);
    }

    public static ForwardRequest Read(ref WireReader from, PeerItemKind kind)
    {
        long stream = from.I64();
        long number = from.I64();
        long term = from.I64();
        int lane = term < 0 ? from.I32() : 0;
        if (term < 0) term = ~term;
        long endorsement = kind == PeerItemKind.EndorsedRead ? from.I64() : 0;
        bool isPlaced = kind is PeerItemKind.PlacedWrite or PeerItemKind.PlacedWriteWithoutArguments;
        PipelinePlace? place = isPlaced ? PipelinePlace.FromBits(from.U8()) : null;
        bool withoutArguments = kind is PeerItemKind.ForwardRequestWithoutArguments or PeerItemKind.PlacedWriteWithoutArguments;
        var batch = CommandBatch.Rent();
        try
        {
            if (withoutArguments) batch.Codec.TakeHead(from.Raw(from.Remaining).Span);
            else batch.Codec.TakeCommands(from.Raw(from.Remaining));
            return new ForwardRequest(stream, number, term, batch, withoutArguments)
            {
                Endorsement = endorsement, Lane = lane, Place = place,
            };
        }
        catch (CommandFormatException damaged)
        {
            batch.Release();
            throw new WireFormatException(damaged.Message);
        }
    }
}
