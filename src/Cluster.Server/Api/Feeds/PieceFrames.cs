using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using Cluster.Shards.Slots.Changes;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Feeds;

/// <summary>The pieces of a feed on a link: a header with the stage, length, LSN, term and lag, and then the items.</summary>
internal static class PieceFrames
{
    private const string MediaType = "application/x-cluster-pieces";

    private const int HeaderBytes = 1 + sizeof(int) + 3 * sizeof(long);

    // In the place of a stage. The frame then holds a message.
    private const byte Transient = 0xFD, Gap = 0xFE, OtherHistory = 0xFF;

    public static async Task WriteAsync(HttpContext context, IAsyncEnumerable<FeedPiece> pieces)
    {
        var (to, aborted) = (context.Response.Body, context.RequestAborted);
        context.Response.ContentType = MediaType;
        await to.FlushAsync(aborted).ConfigureAwait(false);
        try
        {
            await foreach (var piece in pieces.ConfigureAwait(false)) await WriteAsync(to, piece, aborted).ConfigureAwait(false);
        }
        catch (ChangeFeedException e)
        {
            var kind = (FeedStage)(e.Code switch
            {
                FeedFailure.Unavailable => Transient,
                FeedFailure.OtherHistory => OtherHistory,
                _ => Gap,
            });
            await WriteAsync(to, new FeedPiece(new(kind), Encoding.UTF8.GetBytes(e.Message)), aborted).ConfigureAwait(false);
        }
    }

    /// <summary>Ends only with an exception.</summary>
    public static async IAsyncEnumerable<FeedPiece> ReadAsync(
        HttpResponseMessage reply, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var from = await reply.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        byte[] header = new byte[HeaderBytes];
        while (true)
        {
            await from.ReadExactlyAsync(header, cancellation).ConfigureAwait(false);
            byte[] items = new byte[BinaryPrimitives.ReadInt32LittleEndian(header.AsSpan(1))];
            await from.ReadExactlyAsync(items, cancellation).ConfigureAwait(false);
            if (header[0] >= Transient)
            {
                string message = Encoding.UTF8.GetString(items);
                throw header[0] switch
                {
                    Transient => new ChangeFeedException(message, FeedFailure.Unavailable),
                    OtherHistory => new ChangeFeedException(message, FeedFailure.OtherHistory),
                    // This frame also carries a slot's refusal, which begins with its code.
                    _ => ChangeFeedException.Of(message, otherwise: FeedFailure.Gap),
                };
            }

            yield return new FeedPiece(new((FeedStage)header[0], NumberAt(5), NumberAt(13)), items, NumberAt(21));
        }

        long NumberAt(int offset) => BinaryPrimitives.ReadInt64LittleEndian(header.AsSpan(offset));
    }

    private static async Task WriteAsync(Stream to, FeedPiece piece, CancellationToken cancellation)
    {
        byte[] header = new byte[HeaderBytes];
        header[0] = (byte)piece.Position.Stage;
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(1), piece.Items.Length);
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(5), piece.Position.Lsn);
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(13), piece.Position.Term);
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(21), piece.Behind);
        await to.WriteAsync(header, cancellation).ConfigureAwait(false);
        await to.WriteAsync(piece.Items, cancellation).ConfigureAwait(false);
    }
}
