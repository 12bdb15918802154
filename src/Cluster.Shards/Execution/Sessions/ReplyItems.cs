using Cluster.Shards.Batches;
using Cluster.Storage.Sessions;

namespace Cluster.Shards.Execution.Sessions;

/// <summary>
/// The replies to a batch's writes, as stored in its records (docs/formats/record.md). The list may continue in the next record after any
/// item. An OK for the next command takes one byte.
/// </summary>
internal static class ReplyItems
{
    public const byte EndMark = (byte)ItemKind.End;

    private const int SkipInHeadMax = 30;
    private const int HeadBytesMax = 1 + 9;
    private const int IntegerBytesMax = 10;

    /// <summary>No reply: the items of one record lie in <see cref="LongReplies"/>. That record's LSN follows.</summary>
    private const byte Reference = EndMark | (1 << 3);

    private enum ItemKind : byte
    {
        Ok = 0,
        Nil = 1,
        Integer = 2,
        Bulk = 3,
        Error = 4,

        /// <summary>The replies of a transaction's commands, in the wire format of a batch.</summary>
        Array = 5,

        /// <summary>No reply: the named write has no more commands. Readers that do not know it skip it.</summary>
        End = 6,

        /// <summary>The reply of a data command.</summary>
        Resp = 7,
    }

    /// <summary>
    /// Appends a reply. One above <paramref name="bytesMax"/> is shortened, but still exceeds it.
    /// <paramref name="skipped"/> counts the commands since the previous item.
    /// </summary>
    public static void Write(
        PooledBytes to, int skipped, in Reply reply, ReadOnlySpan<byte> bytes, int bytesMax = SessionLimits.ReplyBytesMax)
    {
        var kind = reply.Kind switch
        {
            ReplyKind.Ok => ItemKind.Ok,
            ReplyKind.Nil => ItemKind.Nil,
            ReplyKind.Integer => ItemKind.Integer,
            ReplyKind.Bulk => ItemKind.Bulk,
            ReplyKind.Error => ItemKind.Error,
            ReplyKind.Array => ItemKind.Array,
            ReplyKind.Resp => ItemKind.Resp,
            _ => throw new InvalidOperationException($"a reply of kind {reply.Kind} cannot be kept"),
        };
        Span<byte> head = stackalloc byte[HeadBytesMax + IntegerBytesMax];
        head[0] = (byte)((byte)kind | (Math.Min(skipped, SkipInHeadMax + 1) << 3));
        int length = 1;
        if (skipped > SkipInHeadMax) length += WriteVarint(head[length..], (ulong)skipped);
        if (kind == ItemKind.Integer) length += WriteVarint(head[length..], (ulong)((reply.Integer << 1) ^ (reply.Integer >> 63)));
        bool hasBytes = kind is ItemKind.Bulk or ItemKind.Error or ItemKind.Array or ItemKind.Resp;
        if (hasBytes) length += WriteVarint(head[length..], (ulong)bytes.Length);
        to.Append(head[..length]);
        if (hasBytes) to.Append(bytes[..Math.Min(bytes.Length, bytesMax)]);
    }

    /// <summary>
    /// Ends the replies of a named write. Only a DEL of several keys is continued after its first replies, and those are integers.
    /// So only an integer needs the mark.
    /// </summary>
    public static void WriteEnd(PooledBytes to, in Reply last)
    {
        if (last.Kind == ReplyKind.Integer) to.Append([EndMark]);
    }

    public static void WriteReference(PooledBytes to, Lsn lsn)
    {
        Span<byte> item = stackalloc byte[1 + IntegerBytesMax];
        item[0] = Reference;
        to.Append(item[..(1 + WriteVarint(item[1..], (ulong)lsn.Value))]);
    }

    /// <summary>Takes the first item if it is a reference.</summary>
    public static bool TryTakeReference(ref ReadOnlySpan<byte> items, out Lsn lsn)
    {
        lsn = Lsn.None;
        if (items is not [Reference, .. var rest] || !TryReadVarint(ref rest, out ulong value) || value > long.MaxValue) return false;
        items = rest;
        lsn = new Lsn((long)value);
        return true;
    }

    /// <summary>Whether the items taken through command <paramref name="last"/>, and the rest, can stem from this batch.</summary>
    public static bool Fits(ReadOnlySpan<byte> rest, CommandBatch batch, int last)
    {
        if (last == batch.Count - 1) return rest is [] or [EndMark];
        return rest.IsEmpty && last >= 0 && (batch[last].Kind != CommandKind.Delete || batch.ReplyTo(last).Kind == ReplyKind.Integer);
    }

    /// <summary>
    /// Makes the first item the reply of its command, and advances <paramref name="index"/> to that command. Returns false at the end or if
    /// the item does not fit this batch.
    /// </summary>
    public static bool TryTake(ref ReadOnlySpan<byte> items, CommandBatch batch, ref int index)
    {
        if (items is [] or [EndMark]) return false;
        var kind = (ItemKind)(items[0] & 7);
        ulong skipped = (ulong)items[0] >> 3;
        items = items[1..];
        if (skipped > SkipInHeadMax && !TryReadVarint(ref items, out skipped)) return false;
        long at = index + 1L + (long)Math.Min(skipped, int.MaxValue);
        if (at >= batch.Count) return false;
        index = (int)at;
        // A different command may reuse the stamp. Its owner could not read this reply.
        bool isTransaction = batch[index].Kind == CommandKind.Transaction;
        if (isTransaction ? kind is not (ItemKind.Array or ItemKind.Nil or ItemKind.Error) : kind == ItemKind.Array) return false;
        // A try that takes nothing may still write, as XREADGROUP does for its consumer. Its reply is a WaitReply without a registration.
        bool waits = kind == ItemKind.Bulk && (batch[index].Flags & CommandFlags.Try) != 0;
        if (kind != ItemKind.Error && !waits && (kind == ItemKind.Resp) != (batch[index].Kind == CommandKind.Call)) return false;
        switch (kind)
        {
            case ItemKind.Ok:
                batch.Replies.SetOk(index);
                return true;
            case ItemKind.Nil:
                batch.Replies.SetNil(index);
                return true;
            case ItemKind.Integer when TryReadVarint(ref items, out ulong zigzag):
                batch.Replies.SetInteger(index, (long)(zigzag >> 1) ^ -(long)(zigzag & 1));
                return true;
            case ItemKind.Bulk or ItemKind.Error or ItemKind.Array or ItemKind.Resp
                when TryReadVarint(ref items, out ulong length) && length <= (ulong)items.Length:
                var bytes = items[..(int)length];
                if (kind == ItemKind.Bulk) batch.Replies.SetBulk(index, bytes);
                else if (kind == ItemKind.Error) batch.Replies.SetDataError(index, bytes);
                else if (kind == ItemKind.Resp) batch.Replies.SetResp(index, bytes, hasWritten: true);
                else bytes.CopyTo(batch.Replies.SetArray(index, bytes.Length));
                items = items[(int)length..];
                return true;
            default:
                return false;
        }
    }

    private static int WriteVarint(Span<byte> to, ulong value)
    {
        int length = 0;
        for (; value >= 0x80; value >>= 7) to[length++] = (byte)(value | 0x80);
        to[length++] = (byte)value;
        return length;
    }

    private static bool TryReadVarint(ref ReadOnlySpan<byte> from, out ulong value)
    {
        value = 0;
        for (int i = 0; i < from.Length && i < IntegerBytesMax; i++)
        {
            value |= (ulong)(from[i] & 0x7F) << (7 * i);
            if ((from[i] & 0x80) != 0) continue;
            from = from[(i + 1)..];
            return true;
        }

        return false;
    }
}
