using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Commands.Requests;

namespace Cluster.Actors.Shards;

// The value of a Call, little-endian: `i32 count`, per argument `i32 offset, i32 length`, then the bytes into which the offsets point.
// For the script of a restricted user, its `Permissions.Encoded` follow the last argument.
public sealed partial class CommandBatch
{
    private const int RangeBytes = 8;

    /// <summary>Appends a <see cref="CommandKind.Call"/> of a data command.</summary>
    public int AddCall(
        CommandArguments arguments, bool writes, int protocol, CommandFlags flags = CommandFlags.None, Permissions? caller = null)
    {
        ref var command = ref NewCommand(
            CommandKind.Call, flags | (writes ? CommandFlags.None : CommandFlags.ReadsOnly) | (protocol == 3 ? CommandFlags.Resp3 : 0));
        var header = _arguments.Reserve(sizeof(int) + arguments.Count * RangeBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header, arguments.Count);
        var ranges = MemoryMarshal.Cast<byte, ArgumentRange>(header[sizeof(int)..]);
        for (int i = 0, offset = 0; i < ranges.Length; offset += arguments[i++].Length) ranges[i] = new(offset, arguments[i].Length);
        for (int i = 0; i < arguments.Count; i++) _arguments.Append(arguments[i]);
        if (caller is not null) _arguments.Append(caller.Encoded);
        command.ValueLength = _arguments.Length - command.KeyOffset;
        return Count - 1;
    }

    public CommandArguments CallArguments(int index)
    {
        var ranges = RangesOf(Value(index), out var bytes);
        return new CommandArguments(bytes, ranges);
    }

    internal int AddRequest(in KeyRequest request)
    {
        var (kind, flags) = ((CommandKind)request.Action, (CommandFlags)request.Options);
        int numbers = CommandKinds.FixedBytes(kind, flags) / sizeof(long);
        return numbers == 0 ? Add(kind, request.Key, request.Value, flags) : AddRequest(request, numbers);
    }

    /// <summary>Apart, so that a GET does not pay for the guard of a buffer on the stack.</summary>
    private int AddRequest(in KeyRequest request, int numbers)
    {
        var (kind, flags) = ((CommandKind)request.Action, (CommandFlags)request.Options);
        Span<byte> last = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(last, request.Last);
        return AddWithNumber(kind, request.Key, request.Number, numbers == 2 ? last : request.Value, flags);
    }

    internal KeyRequest RequestAt(int index)
    {
        var (kind, flags) = (_commands[index].Kind, _commands[index].Flags);
        var value = Value(index);
        int fixedBytes = CommandKinds.FixedBytes(kind, flags);
        return new KeyRequest((KeyAction)kind, Key(index), (KeyOptions)flags)
        {
            Number = fixedBytes > 0 ? BinaryPrimitives.ReadInt64LittleEndian(value) : 0,
            Last = fixedBytes > sizeof(long) ? BinaryPrimitives.ReadInt64LittleEndian(value[sizeof(long)..]) : 0,
            Value = value[fixedBytes..],
        };
    }

    internal void SetReply(int index, KeyReply reply)
    {
        if (reply.Kind == KeyReply.Shape.Ok) SetOk(index);
        else if (reply.Kind == KeyReply.Shape.Nil) SetNil(index);
        else if (reply.Kind == KeyReply.Shape.Integer) SetInteger(index, reply.Number);
        else if (reply.Kind == KeyReply.Shape.Bulk) SetBulk(index, reply.Bytes);
        else SetDataError(index, reply.Bytes);
    }

    /// <summary>The encoded permissions of the call's user. Empty if the user may do everything.</summary>
    internal ReadOnlySpan<byte> CallerOf(int index)
    {
        var last = RangesOf(Value(index), out var bytes)[^1];
        return bytes[(last.Start + last.Length)..];
    }

    internal bool IsTry(int index) => _commands[index].Kind == CommandKind.Call && (_commands[index].Flags & CommandFlags.Try) != 0;

    /// <summary>The bytes of a reply that has not left yet.</summary>
    internal Span<byte> EditReply(int index) => MemoryMarshal.AsMemory(BulkMemory(index)).Span;

    /// <summary>The reply of a data command.</summary>
    internal void SetResp(int index, ReadOnlySpan<byte> resp, bool hasWritten)
    {
        SetBulk(index, resp);
        ref var reply = ref ReplyAt(index);
        (reply.Kind, reply.Integer) = (ReplyKind.Resp, hasWritten ? 1 : 0);
    }

    /// <summary>The record of the last command of a run holds the writes of all its commands.</summary>
    internal void ShareRecord(int from, int last)
    {
        for (int i = from; i <= last; i++)
        {
            if (_commands[i].IsWrite) _commands[i].AppendedLsn = _commands[last].AppendedLsn;
            if (ReplyAt(i).Kind == ReplyKind.Resp) ReplyAt(i).Integer = 1;
        }
    }

    /// <summary>Undoes the newest replies, which began at that length. Deferred commands stay so.</summary>
    internal void TakeBackReplies(int from, int end, int replyLength)
    {
        for (int i = from; i < end && !IsDeferred(i); i++) ReplyAt(i) = default;
        _replyBytes.Truncate(replyLength);
    }

    private static ReadOnlySpan<ArgumentRange> RangesOf(ReadOnlySpan<byte> call, out ReadOnlySpan<byte> bytes)
    {
        int count = BinaryPrimitives.ReadInt32LittleEndian(call);
        if (count < 1 || count > (call.Length - sizeof(int)) / RangeBytes) throw new CommandFormatException("a call is truncated");
        bytes = call[(sizeof(int) + count * RangeBytes)..];
        return MemoryMarshal.Cast<byte, ArgumentRange>(call.Slice(sizeof(int), count * RangeBytes));
    }

    private void CheckCall(int index)
    {
        int offset = 0;
        foreach (var range in RangesOf(Value(index), out var bytes))
        {
            if (range.Start != offset || (uint)range.Length > bytes.Length - offset)
                throw new CommandFormatException("an argument lies outside its call");
            offset += range.Length;
        }
    }
}
