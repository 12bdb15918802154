using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Commands.Access;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Commands.Requests;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Batches;

/// <summary>
/// The commands of a <see cref="CommandBatch"/>, with their keys and values back to back in one buffer. They never change once the batch is
/// submitted, so a link may encode them while a shard evaluates them.
/// </summary>
/// <remarks>
/// The value of a Call, little-endian: `i32 count`, per argument `i32 offset, i32 length`, then the bytes into which the offsets point.
/// For the script of a restricted user, its `Permissions.Encoded` follow. <see cref="TransactionReader"/> has the bytes of a transaction.
/// </remarks>
internal sealed class BatchArguments
{
    private const int RangeBytes = 8;

    private Command[] _commands = new Command[4];

    public PooledBytes Bytes { get; } = new();

    public int Count { get; private set; }

    /// <summary>The database of the commands and watches that are added from now on.</summary>
    public int Database { get; set; }

    /// <summary>Only then does the encoding name databases, so that nodes which know none can read all other batches.</summary>
    public bool HasDatabases { get; set; }

    public bool HasWrite { get; private set; }

    public bool HasRead { get; private set; }

    public bool HasReadBeforeWrite { get; private set; }

    public ref Command this[int index]
    {
        get
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)Count, nameof(index));
            return ref _commands[index];
        }
    }

    /// <summary>
    /// The nodes that received the arguments ahead. Each may be sent the batch without them once. Null if they were not sent ahead.
    /// </summary>
    public List<Guid>? AheadAt { get; set; }

    /// <summary>The length of the arguments that were sent separately and are not attached yet, or 0.</summary>
    public int MissingBytes { get; set; }

    public int Add(
        CommandKind kind, ReadOnlySpan<byte> key = default, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None)
    {
        ref var command = ref NewCommand(kind, flags);
        command.KeyLength = key.Length;
        command.ValueLength = value.Length;
        Bytes.Append(key);
        Bytes.Append(value);
        return Count - 1;
    }

    /// <summary>Appends a command whose value begins with a number.</summary>
    public int AddWithNumber(
        CommandKind kind, ReadOnlySpan<byte> key, long number, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None)
    {
        ref var command = ref NewCommand(kind, flags);
        command.KeyLength = key.Length;
        command.ValueLength = sizeof(long) + value.Length;
        Bytes.Append(key);
        BinaryPrimitives.WriteInt64LittleEndian(Bytes.Reserve(sizeof(long)), number);
        Bytes.Append(value);
        return Count - 1;
    }

    /// <summary>Appends a scan of about <paramref name="count"/> keys. An empty pattern matches all.</summary>
    public int AddScan(ScanCursor from, int count, ReadOnlySpan<byte> pattern, KeyType? type = null)
    {
        ref var command = ref NewCommand(CommandKind.Scan, (CommandFlags)(1 + (int?)type ?? 0));
        command.ValueLength = ScanCursor.ArgumentBytes + pattern.Length;
        var arguments = Bytes.Reserve(ScanCursor.ArgumentBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(arguments, from.Position);
        BinaryPrimitives.WriteInt32LittleEndian(arguments[4..], from.Epoch);
        BinaryPrimitives.WriteInt32LittleEndian(arguments[8..], count);
        Bytes.Append(pattern);
        return Count - 1;
    }

    /// <summary>Begins a <see cref="CommandKind.SetMany"/>; <see cref="AddPair"/> appends to it until the next command begins.</summary>
    public int AddSetMany() => Add(CommandKind.SetMany);

    public void AddPair(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        ref var command = ref _commands[Count - 1];
        if (command.Kind != CommandKind.SetMany) throw new InvalidOperationException("pairs belong to a SetMany");
        var header = Bytes.Reserve(PairReader.HeaderBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header, key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(header[4..], value.Length);
        Bytes.Append(key);
        Bytes.Append(value);
        command.ValueLength += PairReader.HeaderBytes + key.Length + value.Length;
    }

    /// <summary>Appends a <see cref="CommandKind.Call"/> of a data command.</summary>
    public int AddCall(
        CommandArguments arguments, bool writes, int protocol, CommandFlags flags = CommandFlags.None, Permissions? caller = null)
    {
        ref var command = ref NewCommand(
            CommandKind.Call, flags | (writes ? CommandFlags.None : CommandFlags.ReadsOnly) | (protocol == 3 ? CommandFlags.Resp3 : 0));
        var header = Bytes.Reserve(sizeof(int) + arguments.Count * RangeBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header, arguments.Count);
        var ranges = MemoryMarshal.Cast<byte, ArgumentRange>(header[sizeof(int)..]);
        for (int i = 0, offset = 0; i < ranges.Length; offset += arguments[i++].Length) ranges[i] = new(offset, arguments[i].Length);
        for (int i = 0; i < arguments.Count; i++) Bytes.Append(arguments[i]);
        if (caller is not null) Bytes.Append(caller.Encoded);
        command.ValueLength = Bytes.Length - command.KeyOffset;
        return Count - 1;
    }

    /// <summary>
    /// Begins a <see cref="CommandKind.Transaction"/>. Then follow that many <see cref="AddWatch"/> and one <see cref="EndTransaction"/>,
    /// before the next command begins.
    /// </summary>
    public int BeginTransaction(int watches, bool writes)
    {
        ref var command = ref NewCommand(CommandKind.Transaction, writes ? CommandFlags.None : CommandFlags.ReadsOnly);
        command.ValueLength = TransactionReader.HeaderBytes;
        BinaryPrimitives.WriteInt32LittleEndian(Bytes.Reserve(TransactionReader.HeaderBytes), watches);
        return Count - 1;
    }

    public void AddWatch(ReadOnlySpan<byte> key, WatchToken token)
    {
        if (Database != 0) BinaryPrimitives.WriteInt32LittleEndian(Bytes.Reserve(sizeof(int)), -Database);
        var header = Bytes.Reserve(TransactionReader.WatchBytes);
        BinaryPrimitives.WriteInt32LittleEndian(header, key.Length);
        token.Write(header[4..]);
        Bytes.Append(key);
        _commands[Count - 1].ValueLength = Bytes.Length - _commands[Count - 1].KeyOffset;
    }

    /// <param name="commands">The transaction's commands, or null. The caller keeps ownership.</param>
    public void EndTransaction(CommandBatch? commands)
    {
        var none = commands is null ? CommandBatch.Rent() : null;
        var nested = commands ?? none!;
        int length = nested.Codec.CommandsBytes;
        nested.Codec.WriteCommands(Bytes.Reserve(length));
        _commands[Count - 1].ValueLength += length;
        none?.Release();
    }

    public ReadOnlySpan<byte> Key(int index)
    {
        ref var command = ref this[index];
        return Bytes.Slice(command.KeyOffset, command.KeyLength);
    }

    public ReadOnlySpan<byte> Value(int index)
    {
        ref var command = ref this[index];
        return Bytes.Slice(command.ValueOffset, command.ValueLength);
    }

    public PairReader Pairs(int index) => new(Value(index));

    public CommandArguments CallArguments(int index)
    {
        var ranges = RangesOf(Value(index), out var bytes);
        return new CommandArguments(bytes, ranges);
    }

    /// <summary>The command's key, or the first argument of a call that has one.</summary>
    public ReadOnlySpan<byte> FirstName(int index) => this[index].Kind == CommandKind.Call ? CallArguments(index)[1] : Key(index);

    public void AddCopy(CommandBatch from, int index)
    {
        Database = from[index].Database;
        Add(from[index].Kind, from.Key(index), from.Value(index), from[index].Flags);
    }

    public int AddRequest(in KeyRequest request)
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

    public KeyRequest RequestAt(int index)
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

    /// <summary>The encoded permissions of the call's user. Empty if the user may do everything.</summary>
    public ReadOnlySpan<byte> CallerOf(int index)
    {
        var last = RangesOf(Value(index), out var bytes)[^1];
        return bytes[(last.Start + last.Length)..];
    }

    public bool IsTry(int index) => _commands[index].Kind == CommandKind.Call && (_commands[index].Flags & CommandFlags.Try) != 0;

    /// <summary>Fills an empty batch with the commands of a transaction. Throws <see cref="CommandFormatException"/>.</summary>
    public void ReadTransaction(int index, CommandBatch commands)
    {
        var reader = new TransactionReader(Value(index));
        while (reader.NextWatch())
        {
        }

        commands.Codec.ReadCommands(reader.Commands);
        if (commands.Stamp.IsPresent) throw new CommandFormatException("the commands of a transaction have a stamp of their own");
    }

    /// <summary>For commands from another node. Evaluation trusts their shape, so it is checked once, here.</summary>
    public void CheckValues()
    {
        for (int i = 0; i < Count; i++)
        {
            if (_commands[i].Kind == CommandKind.Call) CheckCall(i);
            if ((IsTry(i) || _commands[i].Kind == CommandKind.CountReplicas) && (Count > 1 || _commands[i].KeyLength != TryHeader.Bytes))
                throw new CommandFormatException("a try lacks its header, or is not alone in its batch");
            if (_commands[i].Kind != CommandKind.SetMany) continue;
            for (var pairs = new PairReader(Value(i)); pairs.Next();)
            {
            }
        }
    }

    public void Reset()
    {
        Bytes.Reset();
        (Count, Database, HasDatabases, HasWrite, AheadAt, MissingBytes) = (0, 0, false, false, null, 0);
        HasRead = HasReadBeforeWrite = false;
        if (_commands.Length > 1024) _commands = new Command[4];
    }

    public ref Command NewCommand(CommandKind kind, CommandFlags flags)
    {
        if (Count == _commands.Length) Array.Resize(ref _commands, _commands.Length * 2);
        ref var command = ref _commands[Count++];
        command = new Command { Kind = kind, Flags = flags, Database = (byte)Database, KeyOffset = Bytes.Length };
        HasDatabases |= Database != 0;
        bool isWrite = command.IsWrite;
        HasWrite |= isWrite;
        HasReadBeforeWrite |= isWrite && HasRead;
        HasRead |= !isWrite;
        return ref command;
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
