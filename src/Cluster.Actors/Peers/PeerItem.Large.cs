using Cluster.Replication;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Wire;
using Cluster.Storage.Records;

namespace Cluster.Actors.Peers;

// Items that exceed a frame, and items that refer to data sent ahead.
internal static partial class PeerItem
{
    /// <summary>
    /// The first half of <see cref="Write(IShardMessage, WireWriter)"/>: writes the fields before a batch's arguments or replies, and
    /// returns the length of the rest (<see cref="CopyTail"/>). Other messages have no tail.
    /// </summary>
    public static PeerItemKind WriteHead(IShardMessage message, WireWriter to, out int tail)
    {
        switch (message)
        {
            case ForwardRequest { WithoutArguments: false } request:
                ForwardRequestItems.WriteFields(request, to);
                tail = request.Batch.ArgumentBytes;
                int commands = request.Batch.Codec.CommandsBytes - tail;
                request.Batch.Codec.WriteCommandsHead(to.GetSpan(commands)[..commands]);
                to.Advance(commands);
                return ForwardRequestItems.KindOf(request);
            case ForwardReply { Batch: { } batch } reply:
                WriteFields(reply, to);
                int replies = BatchCodec.RepliesHeadBytes(batch.Count);
                tail = batch.Codec.RepliesBytes - replies;
                batch.Codec.WriteRepliesHead(to.GetSpan(replies)[..replies]);
                to.Advance(replies);
                return PeerItemKind.ForwardReply;
            case ArgumentsAhead { Batch: { } large } ahead:
                Write(ahead.Stamp, to);
                tail = large.ArgumentBytes;
                return PeerItemKind.ArgumentsAhead;
            default:
                tail = 0;
                return Write(message, to);
        }
    }

    public static void CopyTail(IShardMessage message, int offset, Span<byte> to)
    {
        switch (message)
        {
            case ForwardRequest request:
                request.Batch.Codec.CopyArguments(offset, to);
                break;
            case ForwardReply reply:
                reply.Batch!.Codec.CopyReplyBytes(offset, to);
                break;
            case ArgumentsAhead ahead:
                ahead.Batch!.Codec.CopyArguments(offset, to);
                ahead.NoteSent(offset + to.Length);
                break;
        }
    }

    private static int BytesOf(RecordBytes? bytes) => bytes is RecordByReference reference ? reference.Head.Length : bytes?.Length ?? 0;

    private static void Write(RecordByReference record, WireWriter to)
    {
        to.Bytes(record.Head.Span);
        Write(record.Stamp, to);
        to.I32(record.Offset);
        to.I32(record.ValueLength);
    }

    private static RecordByReference ReadReference(ReadOnlyMemory<byte> head, ref WireReader from)
    {
        var stamp = ReadStamp(ref from);
        int offset = from.I32();
        int length = from.I32();
        if (head.Length < RecordFormat.HeaderBytes || offset < 0 || length <= 0 || (long)head.Length + length > RecordFormat.RecordBytesMax)
            throw new WireFormatException(
                $"invalid record reference: a head of {head.Length} bytes and {length} bytes sent ahead at offset {offset}");
        return new RecordByReference(head, stamp, offset, length);
    }

    private static void Write(SessionStamp stamp, WireWriter to)
    {
        to.Guid(stamp.Id);
        to.I64(stamp.Sequence);
    }

    private static SessionStamp ReadStamp(ref WireReader from) => new(from.Guid(), from.I64());
}
