using Cluster.Storage.Sessions;

namespace Cluster.Actors.Shards;

/// <summary>
/// The replies to a batch's writes, as stored in its records (docs/formats/record.md). The list may continue in the next record after any
/// item. An OK for the next command takes one byte.
/// </summary>
internal static class ReplyItems
{
    private const int SkipInHeadMax = 30;
    private const int HeadBytesMax = 1 + 9;
    private const int IntegerBytesMax = 10;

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
    }

    /// <summary>
    /// Appends a reply. One that is too long to keep is shortened, but still exceeds the limit. <paramref name="skipped"/> counts the
    /// commands since the previous item.
    /// </summary>
    public static void Write(PooledBytes to, int skipped, in Reply reply, ReadOnlySpan<byte> bytes)
    {
        var kind = reply.Kind switch
        {
            ReplyKind.Ok => ItemKind.Ok,
            ReplyKind.Nil => ItemKind.Nil,
            ReplyKind.Integer => ItemKind.Integer,
            ReplyKind.Bulk => ItemKind.Bulk,
            ReplyKind.Error => ItemKind.Error,
            ReplyKind.Array => ItemKind.Array,
            _ => throw new InvalidOperationException($"a reply of kind {reply.Kind} cannot be kept"),
        };
        Span<byte> head = stackalloc byte[HeadBytesMax + IntegerBytesMax];
        head[0] = (byte)((byte)kind | (Math.Min(skipped, SkipInHeadMax + 1) << 3));
        int length = 1;
        if (skipped > SkipInHeadMax) length += WriteVarint(head[length..], (ulong)skipped);
        if (kind == ItemKind.Integer) length += WriteVarint(head[length..], (ulong)((reply.Integer << 1) ^ (reply.Integer >> 63)));
        bool hasBytes = kind is ItemKind.Bulk or ItemKind.Error or ItemKind.Array;
        if (hasBytes) length += WriteVarint(head[length..], (ulong)bytes.Length);
        to.Append(head[..length]);
        if (hasBytes) to.Append(bytes[..Math.Min(bytes.Length, SessionLimits.ReplyBytesMax)]);
    }

    /// <summary>
    /// Ends the replies of a named write. Only a DEL of several keys is continued after its first replies, and those are integers.
    /// So only an integer needs the mark.
    /// </summary>
    public static void WriteEnd(PooledBytes to, in Reply last)
    {
        if (last.Kind == ReplyKind.Integer) to.Append([(byte)ItemKind.End]);
    }

    /// <summary>Whether the items taken through command <paramref name="last"/>, and the rest, can stem from this batch.</summary>
    public static bool Fits(ReadOnlySpan<byte> rest, CommandBatch batch, int last)
    {
        if (last == batch.Count - 1) return rest is [] or [(byte)ItemKind.End];
        return rest.IsEmpty && last >= 0 && (batch[last].Kind != CommandKind.Delete || batch.ReplyTo(last).Kind == ReplyKind.Integer);
    }

    /// <summary>
    /// Makes the first item the reply of its command, and advances <paramref name="index"/> to that command. Returns false at the end or if
    /// the item does not fit this batch.
    /// </summary>
    public static bool TryTake(ref ReadOnlySpan<byte> items, CommandBatch batch, ref int index)
    {
        if (items is [] or [(byte)ItemKind.End]) return false;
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
        switch (kind)
        {
            case ItemKind.Ok:
                batch.SetOk(index);
                return true;
            case ItemKind.Nil:
                batch.SetNil(index);
                return true;
            case ItemKind.Integer when TryReadVarint(ref items, out ulong zigzag):
                batch.SetInteger(index, (long)(zigzag >> 1) ^ -(long)(zigzag & 1));
                return true;
            case ItemKind.Bulk or ItemKind.Error or ItemKind.Array
                when TryReadVarint(ref items, out ulong length) && length <= (ulong)items.Length:
                var bytes = items[..(int)length];
                if (kind == ItemKind.Bulk) batch.SetBulk(index, bytes);
                else if (kind == ItemKind.Error) batch.SetDataError(index, bytes);
                else bytes.CopyTo(batch.SetArray(index, bytes.Length));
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
