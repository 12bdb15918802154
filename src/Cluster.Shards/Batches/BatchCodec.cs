using System.Buffers;
using System.Buffers.Binary;
using Cluster.Commands.Keys;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Batches;

/// <summary>
/// The wire format of a batch, little-endian.
/// Commands: u8 flags, u8 policy, u16 policy count, i32 count, then per command `u8 kind, u8 flags, u16 allowance, i32 key length, i32
/// value length`, then all arguments (key, value, key, …).
/// Flag bits: 0 read only, 1 a stamp follows the count, 2 an earlier attempt may have appended it, 3 the client named the write,
/// 4 each command's lengths are followed by `u8 database`, 6 its reads touch no key.
/// Only the first command has the <see cref="ReplyAllowance"/>; the others have 0. A node that predates it defers nothing.
/// Before the commands come the context of a trace with flag bit 7, then a <see cref="ClientLabel"/> with bit 5.
/// Replies: i32 count, then per reply `u8 kind, u8 0, u16 0, i32 length, i64 integer`, then the reply bytes in order.
/// </summary>
internal readonly struct BatchCodec(CommandBatch batch)
{
    private const int CommandsHeaderBytes = 8;
    private const int DatabaseOffset = 12;
    private const byte ReadOnlyFlag = 1;
    private const byte StampFlag = 2;
    private const byte MayBeAppendedFlag = 4;
    private const byte ExplicitFlag = 8;
    private const byte DatabasesFlag = 16;
    private const byte ClientFlag = 32;
    private const byte NoTouchFlag = 64;
    private const byte TraceFlag = 128;
    private const int RepliesHeaderBytes = 4;
    public const int ReplyHeaderBytes = 16;

    /// <summary>16 session id, i64 sequence.</summary>
    private const int StampBytes = 24;

    private BatchArguments Arguments => batch.Arguments;

    public int CommandsBytes =>
        CommandsHeaderBytes + TraceBytes + batch.Client.Bytes + (batch.Stamp.IsPresent ? StampBytes : 0) + batch.Count * CommandBytes
            + Arguments.Bytes.Length;

    public int RepliesBytes
    {
        get
        {
            int bytes = RepliesHeaderBytes + batch.Count * ReplyHeaderBytes;
            for (int i = 0; i < batch.Count; i++) bytes += batch.ReplyBytes(i).Length;
            return bytes;
        }
    }

    private int TraceBytes => batch.Trace is { Travels: true } ? WriteTrace.ContextBytes : 0;

    private int CommandBytes => DatabaseOffset + (Arguments.HasDatabases ? 1 : 0);

    public static int RepliesHeadBytes(int count) => RepliesHeaderBytes + count * ReplyHeaderBytes;

    /// <summary>Writes exactly <see cref="CommandsBytes"/>. Safe while the batch is at a shard, because its arguments are fixed.</summary>
    public void WriteCommands(Span<byte> to)
    {
        WriteCommandsHead(to);
        Arguments.Bytes.Written.CopyTo(to[(CommandsBytes - Arguments.Bytes.Length)..]);
    }

    /// <summary>Copies a range of the bytes that <see cref="WriteCommands"/> writes after the head.</summary>
    public void CopyArguments(int offset, Span<byte> to) => Arguments.Bytes.Slice(offset, to.Length).CopyTo(to);

    /// <summary>What <see cref="WriteCommands"/> writes before the arguments.</summary>
    public void WriteCommandsHead(Span<byte> to)
    {
        to[..CommandsHeaderBytes].Clear();
        to[0] = (byte)((batch.ReadOnly ? ReadOnlyFlag : 0) | (batch.Stamp.IsPresent ? StampFlag : 0)
            | (batch.Attempt.MayBeAppended ? MayBeAppendedFlag : 0) | (batch.Attempt.IsExplicit ? ExplicitFlag : 0)
            | (Arguments.HasDatabases ? DatabasesFlag : 0) | (batch.NoTouch ? NoTouchFlag : 0));
        to[1] = (byte)batch.Policy.Kind;
        BinaryPrimitives.WriteUInt16LittleEndian(to[2..], (ushort)batch.Policy.Count);
        BinaryPrimitives.WriteInt32LittleEndian(to[4..], batch.Count);
        if (TraceBytes > 0) to[0] |= TraceFlag;
        if (batch.Client.Bytes > 0) to[0] |= ClientFlag;
        to = to[CommandsHeaderBytes..];
        if (batch.Stamp.IsPresent)
        {
            batch.Stamp.Id.TryWriteBytes(to, bigEndian: true, out _);
            BinaryPrimitives.WriteInt64LittleEndian(to[16..], batch.Stamp.Sequence);
            to = to[StampBytes..];
        }

        if (TraceBytes > 0) batch.Trace!.WriteContext(to);
        if (batch.Client.Bytes > 0) batch.Client.Write(to[TraceBytes..]);
        to = to[(TraceBytes + batch.Client.Bytes)..];
        for (int i = 0; i < batch.Count; i++)
        {
            ref var command = ref Arguments[i];
            to[..CommandBytes].Clear();
            to[0] = (byte)command.Kind;
            to[1] = (byte)command.Flags;
            if (i == 0) BinaryPrimitives.WriteUInt16LittleEndian(to[2..], batch.Allowance.Bits);
            BinaryPrimitives.WriteInt32LittleEndian(to[4..], command.KeyLength);
            BinaryPrimitives.WriteInt32LittleEndian(to[8..], command.ValueLength);
            if (Arguments.HasDatabases) to[DatabaseOffset] = command.Database;
            to = to[CommandBytes..];
        }
    }

    /// <summary>
    /// Fills an empty batch with what <see cref="WriteCommands"/> wrote. Throws <see cref="CommandFormatException"/>; release the batch
    /// then.
    /// </summary>
    public void ReadCommands(ReadOnlySpan<byte> from)
    {
        int arguments = ReadHead(from);
        Arguments.Bytes.Append(from[^arguments..]);
        Arguments.CheckValues();
    }

    /// <summary>Like <see cref="ReadCommands"/>, but takes ownership of the bytes, so large arguments are not copied.</summary>
    public void TakeCommands(ReadOnlyMemory<byte> from)
    {
        int arguments = ReadHead(from.Span);
        Arguments.Bytes.AppendOrTake(from[^arguments..]);
        Arguments.CheckValues();
    }

    /// <summary>
    /// Reads a batch whose arguments were sent ahead. <see cref="BatchArguments.MissingBytes"/> is set until <see cref="TakeArguments"/>.
    /// </summary>
    public void TakeHead(ReadOnlySpan<byte> from)
    {
        Arguments.MissingBytes = ReadHead(from, isWhole: false);
        if (!batch.Stamp.IsPresent || Arguments.MissingBytes == 0)
            throw new CommandFormatException("a batch whose arguments were sent ahead needs a stamp and an argument length");
    }

    /// <summary>Takes ownership of the arguments. Throws <see cref="CommandFormatException"/> if their length is wrong.</summary>
    public void TakeArguments(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Length != Arguments.MissingBytes)
            throw new CommandFormatException($"{bytes.Length} bytes of arguments went ahead of a batch that has {Arguments.MissingBytes}");
        Arguments.Bytes.AppendOrTake(bytes);
        Arguments.MissingBytes = 0;
        Arguments.CheckValues();
    }

    /// <summary>Writes exactly <see cref="RepliesBytes"/>.</summary>
    public void WriteReplies(Span<byte> to)
    {
        WriteRepliesHead(to);
        to = to[RepliesHeadBytes(batch.Count)..];
        for (int i = 0; i < batch.Count; i++)
        {
            var text = batch.ReplyBytes(i);
            text.CopyTo(to);
            to = to[text.Length..];
        }
    }

    /// <summary>Copies a range of the bytes that <see cref="WriteReplies"/> writes after the head.</summary>
    public void CopyReplyBytes(int offset, Span<byte> to)
    {
        for (int i = 0; to.Length > 0; i++)
        {
            var text = batch.ReplyBytes(i);
            if (offset >= text.Length)
            {
                offset -= text.Length;
                continue;
            }

            int length = Math.Min(to.Length, text.Length - offset);
            text.Slice(offset, length).CopyTo(to);
            to = to[length..];
            offset = 0;
        }
    }

    /// <summary>What <see cref="WriteReplies"/> writes before the replies' bytes.</summary>
    public void WriteRepliesHead(Span<byte> to)
    {
        BinaryPrimitives.WriteInt32LittleEndian(to, batch.Count);
        to = to[RepliesHeaderBytes..];
        for (int i = 0; i < batch.Count; i++)
        {
            var text = batch.ReplyBytes(i);
            to[..ReplyHeaderBytes].Clear();
            to[0] = (byte)batch.Replies[i].Kind;
            BinaryPrimitives.WriteInt32LittleEndian(to[4..], text.Length);
            BinaryPrimitives.WriteInt64LittleEndian(to[8..], batch.Replies[i].Integer);
            to = to[ReplyHeaderBytes..];
        }
    }

    /// <summary>
    /// Takes the replies of the same batch from another node. Throws <see cref="CommandFormatException"/> and leaves no reply then.
    /// </summary>
    public void ReadReplies(ReadOnlySpan<byte> from)
    {
        int bytes = ReadReplyHeads(from);
        batch.Replies.Bytes.Append(from[^bytes..]);
    }

    /// <summary>Like <see cref="ReadReplies"/>, but takes ownership of the bytes, so large replies are not copied.</summary>
    public void TakeReplies(ReadOnlyMemory<byte> from)
    {
        int bytes = ReadReplyHeads(from.Span);
        batch.Replies.Bytes.AppendOrTake(from[^bytes..]);
    }

    /// <summary>Returns the length of the arguments, which follow the head if <paramref name="isWhole"/> is set.</summary>
    private int ReadHead(ReadOnlySpan<byte> from, bool isWhole = true)
    {
        if (from.Length < CommandsHeaderBytes) throw new CommandFormatException("a batch is shorter than its header");
        Arguments.HasDatabases = (from[0] & DatabasesFlag) != 0;
        batch.NoTouch = (from[0] & NoTouchFlag) != 0;
        int flags = from[0] & ~DatabasesFlag & ~NoTouchFlag;
        batch.ReadOnly = (flags & ReadOnlyFlag) != 0;
        batch.Policy = new WritePolicy((CommitPolicy)from[1], BinaryPrimitives.ReadUInt16LittleEndian(from[2..]));
        if (!batch.Policy.IsValid) throw new CommandFormatException($"a batch has the unknown policy {from[1]} {batch.Policy.Count}");
        int count = BinaryPrimitives.ReadInt32LittleEndian(from[4..]);
        from = from[CommandsHeaderBytes..];
        if ((flags & StampFlag) != 0) ReadStamp(ref from);
        if ((flags & TraceFlag) != 0) ReadTrace(ref from);
        if ((flags & ClientFlag) != 0) batch.Client = ClientLabel.Read(ref from);
        flags &= ~(TraceFlag | ClientFlag);
        batch.Attempt.MayBeAppended = (flags & MayBeAppendedFlag) != 0;
        batch.Attempt.IsExplicit = (flags & ExplicitFlag) != 0;
        if (flags > 15 || (!batch.Stamp.IsPresent && flags > ReadOnlyFlag))
            throw new CommandFormatException($"a batch has unknown flags {flags}");
        if (count < 0 || (long)count * CommandBytes > from.Length)
            throw new CommandFormatException($"a batch of {count} commands does not fit into {from.Length} bytes");
        var arguments = from[(count * CommandBytes)..];
        if (count > 0) batch.Allowance = new ReplyAllowance(BinaryPrimitives.ReadUInt16LittleEndian(from[2..]));
        long offset = 0;
        for (int i = 0; i < count; i++)
        {
            var kind = (CommandKind)from[0];
            int key = BinaryPrimitives.ReadInt32LittleEndian(from[4..]);
            int value = BinaryPrimitives.ReadInt32LittleEndian(from[8..]);
            if (!CommandKinds.IsKnown(kind)) throw new CommandFormatException($"unknown command kind {(byte)kind}");
            if (key < 0 || value < 0 || offset + key + value > (isWhole ? arguments.Length : int.MaxValue))
                throw new CommandFormatException("a command's arguments are longer than the batch");
            if (value < CommandKinds.FixedBytes(kind, (CommandFlags)from[1]))
                throw new CommandFormatException($"a command of kind {(byte)kind} lacks its arguments");
            batch.Database = Arguments.HasDatabases ? from[DatabaseOffset] : 0;
            if (batch.Database >= Databases.CountMax) throw new CommandFormatException($"a command names the database {batch.Database}");
            ref var command = ref Arguments.NewCommand(kind, (CommandFlags)from[1]);
            command.KeyOffset = (int)offset;
            command.KeyLength = key;
            command.ValueLength = value;
            offset += key + value;
            from = from[CommandBytes..];
        }
        if (arguments.Length != (isWhole ? offset : 0)) throw new CommandFormatException("a batch has bytes after its last argument");
        return (int)offset;
    }

    private void ReadTrace(ref ReadOnlySpan<byte> from)
    {
        if (from.Length < WriteTrace.ContextBytes) throw new CommandFormatException("a batch is shorter than its trace context");
        batch.Trace = WriteTrace.Continue(from);
        from = from[WriteTrace.ContextBytes..];
    }

    private void ReadStamp(ref ReadOnlySpan<byte> from)
    {
        if (from.Length < StampBytes) throw new CommandFormatException("a batch is shorter than its stamp");
        batch.Stamp = new SessionStamp(new Guid(from[..16], bigEndian: true), BinaryPrimitives.ReadInt64LittleEndian(from[16..]));
        if (!batch.Stamp.IsPresent || batch.Stamp.Sequence <= 0) throw new CommandFormatException($"a batch has the stamp {batch.Stamp}");
        from = from[StampBytes..];
    }

    /// <summary>Returns the length of the reply bytes after the headers.</summary>
    private int ReadReplyHeads(ReadOnlySpan<byte> from)
    {
        if (from.Length < RepliesHeaderBytes) throw new CommandFormatException("replies are shorter than their header");
        int count = BinaryPrimitives.ReadInt32LittleEndian(from);
        from = from[RepliesHeaderBytes..];
        if (count != batch.Count || (long)count * ReplyHeaderBytes > from.Length)
            throw new CommandFormatException($"{count} replies came for {batch.Count} commands");
        var bytes = from[(count * ReplyHeaderBytes)..];
        long total = 0;
        for (int i = 0; i < count; i++)
        {
            var header = from.Slice(i * ReplyHeaderBytes, ReplyHeaderBytes);
            int length = BinaryPrimitives.ReadInt32LittleEndian(header[4..]);
            total += length;
            var kind = (ReplyKind)header[0];
            bool isKnown = kind is > ReplyKind.None and <= ReplyKind.Resp && (kind != ReplyKind.Deferred || batch.Allowance.IsPresent
                || batch.IsCombined || BinaryPrimitives.ReadInt64LittleEndian(header[8..]) == BatchReplies.MovedMark);
            if (!isKnown || length < 0 || total > bytes.Length)
                throw new CommandFormatException("a reply does not have the documented shape");
        }
        if (total != bytes.Length) throw new CommandFormatException("replies have bytes after the last one");
        batch.Replies.Clear();
        int offset = 0;
        for (int i = 0; i < count; i++)
        {
            var header = from.Slice(i * ReplyHeaderBytes, ReplyHeaderBytes);
            int length = BinaryPrimitives.ReadInt32LittleEndian(header[4..]);
            batch.Replies[i] = new Reply
            {
                Kind = (ReplyKind)header[0],
                Offset = offset,
                Length = length,
                Integer = BinaryPrimitives.ReadInt64LittleEndian(header[8..])
            };
            offset += length;
        }
        return offset;
    }
}
