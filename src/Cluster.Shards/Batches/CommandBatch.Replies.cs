using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Cluster.Shards.Batches.Forwarding;

namespace Cluster.Actors.Shards;

public sealed partial class CommandBatch
{
    private PooledBytes _replyBytes = new();
    private Reply[] _replies = new Reply[4];

    public ref readonly Reply ReplyTo(int index) => ref ReplyAt(index);

    /// <summary>The text of an error, the bytes of a bulk or of an array's replies.</summary>
    public ReadOnlySpan<byte> ReplyBytes(int index)
    {
        ref var reply = ref ReplyAt(index);
        return reply.Kind is ReplyKind.Bulk or ReplyKind.Error or ReplyKind.Array or ReplyKind.Resp
            ? _replyBytes.Slice(reply.Offset, reply.Length)
            : default;
    }

    /// <summary>Writes the reply of any command but a transaction.</summary>
    public void WriteReply(int index, ref RespOutput output)
    {
        ref var reply = ref ReplyAt(index);
        switch (reply.Kind)
        {
            case ReplyKind.Ok:
                output.Ok();
                break;
            case ReplyKind.Nil:
                output.Nil();
                break;
            case ReplyKind.Integer:
                output.Integer(reply.Integer);
                break;
            case ReplyKind.Bulk:
                output.Bulk(ReplyBytes(index));
                break;
            case ReplyKind.Error:
                output.Error(ReplyBytes(index));
                break;
            case ReplyKind.Resp:
                output.Raw(ReplyBytes(index));
                break;
            default:
                throw new InvalidOperationException($"shard {Shard} completed a batch without answering command {index}");
        }
    }

    internal void CopyReply(int index, CommandBatch from, int fromIndex)
    {
        ReplyAt(index) = from.ReplyAt(fromIndex) with { Offset = _replyBytes.Length };
        _replyBytes.Append(from.ReplyBytes(fromIndex));
    }

    /// <summary>The bytes of a bulk, valid until the replies change.</summary>
    public ReadOnlyMemory<byte> BulkMemory(int index) => _replyBytes.Memory.Slice(ReplyAt(index).Offset, ReplyAt(index).Length);

    /// <summary>Bytes of all replies so far.</summary>
    public int ReplyLength => _replyBytes.Length;

    public bool IsAnswered(int index) => ReplyAt(index).Kind != ReplyKind.None;

    public void SetOk(int index) => ReplyAt(index) = new Reply { Kind = ReplyKind.Ok };

    public void SetNil(int index) => ReplyAt(index) = new Reply { Kind = ReplyKind.Nil };

    public void SetInteger(int index, long value) => ReplyAt(index) = new Reply { Kind = ReplyKind.Integer, Integer = value };

    /// <summary>A bulk of that length; the caller fills the span before it writes another reply.</summary>
    public Span<byte> SetBulk(int index, int length)
    {
        ReplyAt(index) = new Reply { Kind = ReplyKind.Bulk, Offset = _replyBytes.Length, Length = length };
        return _replyBytes.Reserve(length);
    }

    /// <summary>Undoes the last <see cref="SetBulk(int, int)"/>.</summary>
    internal void TakeBackBulk(int index)
    {
        ref var reply = ref ReplyAt(index);
        _replyBytes.Truncate(reply.Offset);
        reply = default;
    }

    public void SetBulk(int index, ReadOnlySpan<byte> value) => value.CopyTo(SetBulk(index, value.Length));

    public void SetError(int index, ReadOnlySpan<byte> text)
    {
        ReplyAt(index) = new Reply { Kind = ReplyKind.Error, Offset = _replyBytes.Length, Length = text.Length };
        _replyBytes.Append(text);
    }

    internal void SetError(int index, string text) => SetError(index, Encoding.UTF8.GetBytes(text));

    internal void SetNoMemory(int index) => SetError(index, "TRYAGAIN the node has no memory for the reply right now"u8);

    /// <summary>Sets an error that depends on stored data. Like a read, it is released only once that data is confirmed.</summary>
    internal void SetDataError(int index, ReadOnlySpan<byte> text)
    {
        SetError(index, text);
        ReplyAt(index).Integer = 1;
    }

    /// <summary>Whether any reply is an error.</summary>
    internal bool HasError()
    {
        foreach (ref readonly var reply in _replies.AsSpan(0, Math.Min(Count, _replies.Length)))
            if (reply.Kind == ReplyKind.Error) return true;
        return false;
    }

    /// <summary>Whether the command has an error that holds regardless of the batch's outcome.</summary>
    public bool IsRefused(int index) => ReplyAt(index) is { Kind: ReplyKind.Error, Integer: 0 };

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

    /// <summary>
    /// Fails every command without a reply. This attempt must not have appended them. Those that an earlier attempt may have appended get
    /// UNKNOWN.
    /// </summary>
    public void RefuseUnanswered(ReadOnlySpan<byte> text)
    {
        RefuseUnanswered(0, text);
    }

    /// <summary>
    /// Like <see cref="RefuseUnanswered(ReadOnlySpan{byte})"/>, from that index. Earlier commands may still be waiting for disk reads.
    /// </summary>
    internal void RefuseUnanswered(int from, ReadOnlySpan<byte> text)
    {
        for (int i = from; i < Count; i++)
        {
            if (IsAnswered(i)) continue;
            if (MayBeAppended && _commands[i].IsWrite) SetUnknown(i, Shard, EarlierTerm, _commands[i].EarlierLsn);
            else SetError(i, text);
        }
    }

    /// <summary>Returns the batch to its owner. The caller must not use it afterwards.</summary>
    public void Complete()
    {
        var owner = Owner ?? throw new InvalidOperationException("a batch without owner cannot complete");
        if (HasStamp) Session?.NoteAnswered(Shard, Stamp.Sequence);
        if (Allowance.IsPresent && !ReadOnly && HasDeferred) Session?.NoteDeferred(Shard, Allowance.Chain);
        // Replies for another node count until the link has sent them.
        if (_account is not null && owner is not ForwardOrigin) ChargeTo(null);
        if (!IsMoved || owner is ForwardOrigin or BlockedCall || !TryReroute()) owner.Completed(this);
    }

    /// <summary>Clears all replies, after they are written or before a new evaluation.</summary>
    public void ClearReplies() => ResetReplies();

    internal ref Reply ReplyAt(int index)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)Count, nameof(index));
        if (_replies.Length <= index) Array.Resize(ref _replies, _commands.Length);
        return ref _replies[index];
    }

    private void ResetReplies()
    {
        _replies.AsSpan(0, Math.Min(Count, _replies.Length)).Clear();
        if (_replies.Length > 1024) _replies = new Reply[4];
        _replyBytes.Reset();
        ColdBytes = 0;
        if (_account is not null) ChargeTo(null);
    }
}
