using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Cluster.Commands.Protocol;
using Cluster.Commands.Requests;

namespace Cluster.Shards.Batches;

/// <summary>
/// The replies of a <see cref="CommandBatch"/>, one for each command, with their bytes in one buffer. Only the batch's holder uses them.
/// </summary>
/// <remarks>
/// A batch with large replies is answered in parts (docs/design/commands.md#large-replies). The deferred commands are always a suffix,
/// because a command that ran after a deferred one would break the order of its connection.
/// </remarks>
internal sealed class BatchReplies(BatchArguments commands)
{
    /// <summary>The integer of a command that a sealed shard has deferred.</summary>
    public const long MovedMark = long.MinValue;

    private ReplyMemory.Account? _account;
    private long _chargedBytes;
    private Reply[] _replies = new Reply[4];

    public PooledBytes Bytes { get; private set; } = new();

    public ref Reply this[int index]
    {
        get
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)commands.Count, nameof(index));
            if (_replies.Length <= index) Array.Resize(ref _replies, Math.Max(commands.Count, 2 * _replies.Length));
            return ref _replies[index];
        }
    }

    /// <summary>Reply bytes that the evaluation has left to a read from disk.</summary>
    public long ColdBytes { get; set; }

    /// <summary>During the evaluation: the size that the replies so far will have.</summary>
    public long ExpectedBytes => Bytes.Length + ColdBytes;

    /// <summary>Bytes of all replies so far.</summary>
    public int Length => Bytes.Length;

    public bool HasDeferred => IsDeferred(Count - 1);

    public bool IsMoved => this[commands.Count - 1] is { Kind: ReplyKind.Deferred, Integer: MovedMark };

    public bool IsAnswered(int index) => this[index].Kind != ReplyKind.None;

    public bool IsDeferred(int index) => this[index].Kind == ReplyKind.Deferred;

    public ReadOnlySpan<byte> BytesOf(int index)
    {
        ref var reply = ref this[index];
        return reply.Kind is ReplyKind.Bulk or ReplyKind.Error or ReplyKind.Array or ReplyKind.Resp
            ? Bytes.Slice(reply.Offset, reply.Length)
            : default;
    }

    /// <summary>The bytes of a bulk, valid until the replies change.</summary>
    public ReadOnlyMemory<byte> BulkMemory(int index) => Bytes.Memory.Slice(this[index].Offset, this[index].Length);

    public void SetOk(int index) => this[index] = new Reply { Kind = ReplyKind.Ok };

    public void SetNil(int index) => this[index] = new Reply { Kind = ReplyKind.Nil };

    public void SetInteger(int index, long value) => this[index] = new Reply { Kind = ReplyKind.Integer, Integer = value };

    /// <summary>A bulk of that length; the caller fills the span before it writes another reply.</summary>
    public Span<byte> SetBulk(int index, int length)
    {
        this[index] = new Reply { Kind = ReplyKind.Bulk, Offset = Bytes.Length, Length = length };
        return Bytes.Reserve(length);
    }

    public void SetBulk(int index, ReadOnlySpan<byte> value) => value.CopyTo(SetBulk(index, value.Length));

    public void SetError(int index, string text) => SetError(index, Encoding.UTF8.GetBytes(text));

    public void SetError(int index, ReadOnlySpan<byte> text)
    {
        this[index] = new Reply { Kind = ReplyKind.Error, Offset = Bytes.Length, Length = text.Length };
        Bytes.Append(text);
    }

    /// <summary>`UNKNOWN outcome unknown, shard=… term=… lsn=…`; a term or LSN of 0 is written as `?`.</summary>
    public void SetUnknown(int index, int shard, long term, long lsn)
    {
        Span<byte> text = stackalloc byte[128];
        var invariant = CultureInfo.InvariantCulture;
        int length;
        if (term > 0 && lsn > 0)
            Utf8.TryWrite(text, invariant, $"UNKNOWN outcome unknown, shard={shard} term={term} lsn={lsn}", out length);
        else if (term > 0) Utf8.TryWrite(text, invariant, $"UNKNOWN outcome unknown, shard={shard} term={term} lsn=?", out length);
        else Utf8.TryWrite(text, invariant, $"UNKNOWN outcome unknown, shard={shard} term=? lsn=?", out length);
        SetError(index, text[..length]);
    }

    /// <summary>The command's integer, or the sum of those in a transaction's reply.</summary>
    public long SumOf(int index)
    {
        if (this[index].Kind != ReplyKind.Array) return this[index].Integer;
        var replies = BytesOf(index);
        long sum = 0;
        for (int i = BinaryPrimitives.ReadInt32LittleEndian(replies) - 1; i >= 0; i--)
        {
            var header = replies.Slice(BatchCodec.RepliesHeadBytes(i), BatchCodec.ReplyHeaderBytes);
            if ((ReplyKind)header[0] == ReplyKind.Integer) sum += BinaryPrimitives.ReadInt64LittleEndian(header[8..]);
        }

        return sum;
    }

    /// <summary>Returns false for a transaction, and for a command without a reply.</summary>
    public bool TryWrite(int index, ref RespOutput output)
    {
        ref var reply = ref this[index];
        switch (reply.Kind)
        {
            case ReplyKind.Ok:
                output.Ok();
                return true;
            case ReplyKind.Nil:
                output.Nil();
                return true;
            case ReplyKind.Integer:
                output.Integer(reply.Integer);
                return true;
            case ReplyKind.Bulk:
                output.Bulk(BytesOf(index));
                return true;
            case ReplyKind.Error:
                output.Error(BytesOf(index));
                return true;
            case ReplyKind.Resp:
                output.Raw(BytesOf(index));
                return true;
            default:
                return false;
        }
    }

    public void CopyReply(int index, CommandBatch from, int fromIndex)
    {
        this[index] = from.Replies[fromIndex] with { Offset = Bytes.Length };
        Bytes.Append(from.ReplyBytes(fromIndex));
    }

    /// <summary>Undoes the last <see cref="SetBulk"/>.</summary>
    public void TakeBackBulk(int index)
    {
        ref var reply = ref this[index];
        Bytes.Truncate(reply.Offset);
        reply = default;
    }

    public void SetNoMemory(int index) => SetError(index, "TRYAGAIN the node has no memory for the reply right now"u8);

    /// <summary>Sets an error that depends on stored data. Like a read, it is released only once that data is confirmed.</summary>
    public void SetDataError(int index, ReadOnlySpan<byte> text)
    {
        SetError(index, text);
        this[index].Integer = 1;
    }

    /// <summary>Whether any reply is an error.</summary>
    public bool HasError()
    {
        foreach (ref readonly var reply in _replies.AsSpan(0, Math.Min(commands.Count, _replies.Length)))
            if (reply.Kind == ReplyKind.Error) return true;
        return false;
    }

    public void SetReply(int index, KeyReply reply)
    {
        if (reply.Kind == KeyReply.Shape.Ok) this[index] = new Reply { Kind = ReplyKind.Ok };
        else if (reply.Kind == KeyReply.Shape.Nil) this[index] = new Reply { Kind = ReplyKind.Nil };
        else if (reply.Kind == KeyReply.Shape.Integer) this[index] = new Reply { Kind = ReplyKind.Integer, Integer = reply.Number };
        else if (reply.Kind == KeyReply.Shape.Bulk) reply.Bytes.CopyTo(SetBulk(index, reply.Bytes.Length));
        else SetDataError(index, reply.Bytes);
    }

    /// <summary>The bytes of a reply that has not left yet.</summary>
    public Span<byte> EditReply(int index) => Bytes.Range(this[index].Offset, this[index].Length);

    /// <summary>The reply of a data command.</summary>
    public void SetResp(int index, ReadOnlySpan<byte> resp, bool hasWritten)
    {
        resp.CopyTo(SetBulk(index, resp.Length));
        ref var reply = ref this[index];
        (reply.Kind, reply.Integer) = (ReplyKind.Resp, hasWritten ? 1 : 0);
    }

    /// <summary>
    /// A reply made of the replies of a transaction's commands; the caller fills the span with what their
    /// <see cref="BatchCodec.WriteReplies"/> gives.
    /// </summary>
    public Span<byte> SetArray(int index, int length)
    {
        var span = SetBulk(index, length);
        this[index].Kind = ReplyKind.Array;
        return span;
    }

    /// <summary>The record of the last command of a run holds the writes of all its commands.</summary>
    public void ShareRecord(int from, int last)
    {
        for (int i = from; i <= last; i++)
        {
            if (commands[i].IsWrite) commands[i].AppendedLsn = commands[last].AppendedLsn;
            if (this[i].Kind == ReplyKind.Resp) this[i].Integer = 1;
        }
    }

    /// <summary>Undoes the newest replies, which began at that length. Deferred commands stay so.</summary>
    public void TakeBackReplies(int from, int end, int replyLength)
    {
        for (int i = from; i < end && this[i].Kind != ReplyKind.Deferred; i++) this[i] = default;
        Bytes.Truncate(replyLength);
    }

    /// <summary>These commands had no effect in this shard and never will.</summary>
    public void MoveFrom(int index)
    {
        for (int i = index; i < commands.Count; i++) this[i] = new Reply { Kind = ReplyKind.Deferred, Integer = MovedMark };
    }

    /// <summary>Moves the expected reply bytes to that account; null ends the charge.</summary>
    public void ChargeTo(ReplyMemory.Account? account)
    {
        _account?.Add(-_chargedBytes);
        _account = account;
        _chargedBytes = ExpectedBytes;
        account?.Add(_chargedBytes);
    }

    /// <summary>Takes the replies of the last commands from a batch of only those. The replies before them are dropped.</summary>
    public void Adopt(BatchReplies rest)
    {
        Clear();
        (Bytes, rest.Bytes) = (rest.Bytes, Bytes);
        for (int i = 0; i < rest.Count; i++) this[Count - rest.Count + i] = rest[i];
    }

    /// <summary>
    /// Moves the replies of that batch to a stand-in with the same commands. Disk readers write into that, so the batch can time out and
    /// be reused while they run. Only unanswered commands have their arguments there.
    /// </summary>
    public static CommandBatch Lend(CommandBatch batch)
    {
        var standIn = CommandBatch.Rent();
        for (int i = 0; i < batch.Count; i++)
        {
            if (batch.Replies.IsAnswered(i)) standIn.Add(batch[i].Kind);
            else standIn.Arguments.AddCopy(batch, i);
        }

        batch.Replies.Swap(standIn.Replies);
        return standIn;
    }

    /// <summary>Ends <see cref="Lend"/> and releases the stand-in.</summary>
    public void Reclaim(CommandBatch standIn)
    {
        Swap(standIn.Replies);
        standIn.Release();
    }

    /// <summary>With a batch of the same commands. No reply is copied.</summary>
    public void Swap(BatchReplies other) =>
        (_replies, other._replies, Bytes, other.Bytes) = (other._replies, _replies, other.Bytes, Bytes);

    public void Clear()
    {
        _replies.AsSpan(0, Math.Min(Count, _replies.Length)).Clear();
        if (_replies.Length > 1024) _replies = new Reply[4];
        Bytes.Reset();
        ColdBytes = 0;
        EndCharge();
    }

    public void EndCharge()
    {
        if (_account is not null) ChargeTo(null);
    }

    private int Count => commands.Count;
}
