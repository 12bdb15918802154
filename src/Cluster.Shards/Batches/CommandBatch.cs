using System.Collections.Concurrent;
using Cluster.Shards.Host.Status;

namespace Cluster.Actors.Shards;

/// <summary>
/// One shard's commands from one socket read, and their replies. Pooled and mutable. It moves from the connection to the shard and back,
/// and only its current holder accesses it.
/// Invariants:
/// B1 It is filled before submission. The arguments never change afterwards, so a peer link may read them concurrently.
/// B2 <see cref="IBatchOwner.Completed"/> is called exactly once per submission.
/// B3 It returns to the pool when every holder has released it: the owner, and any peer link that has yet to encode it.
/// </summary>
public sealed partial class CommandBatch
{
    private const int PooledMax = 1024;
    private const int RecentMax = 64;

    private static readonly ConcurrentQueue<CommandBatch> Pool = [];
    private static int s_pooled;

    /// <summary>The batches that this thread has released last. They are still in the processor's cache.</summary>
    [ThreadStatic]
    private static Stack<CommandBatch>? t_recent;

    private readonly PooledBytes _arguments = new();
    private Command[] _commands = new Command[4];
    private int _holders;
    private bool _hasDatabases;

    private CommandBatch()
    {
    }

    /// <summary>The number of commands.</summary>
    public int Count { get; private set; }

    /// <summary>The database of the commands and watches that are added from now on.</summary>
    public int Database { get; set; }

    /// <summary>Bytes of all arguments.</summary>
    public int ArgumentBytes => _arguments.Length;

    /// <summary>All arguments, back to back. Valid while the batch is held.</summary>
    internal ReadOnlyMemory<byte> Arguments => _arguments.Memory;

    /// <summary>
    /// The nodes that received the arguments ahead. Each may be sent the batch without them once. Null if they were not sent ahead.
    /// </summary>
    internal List<Guid>? ArgumentsAt { get; set; }

    /// <summary>The length of the arguments that were sent separately and are not attached yet, or 0.</summary>
    internal int MissingArguments { get; private set; }

    /// <summary>Answer from the committed state of the replica on this node (the connection is in READONLY mode).</summary>
    public bool ReadOnly { get; set; }

    /// <summary>Its reads are no uses of their keys. Only from feature level 7 on.</summary>
    internal bool NoTouch { get; set; }

    /// <summary>
    /// For a READONLY batch: the maximum replica lag, or 0 for no limit. It is not forwarded, because the leader serves forwarded reads.
    /// </summary>
    public long MaxStalenessMicros { get; set; }

    /// <summary>The commit policy. The default value means the evaluating node's setting.</summary>
    public WritePolicy Policy { get; set; }

    public IBatchOwner? Owner { get; set; }

    /// <summary>Set if its only command may wait. Its connection must have no other batch at that shard.</summary>
    public BlockedCall? Blocked { get; set; }

    /// <summary>The owner's own bookkeeping; shards never look at it.</summary>
    public long OwnerTag { get; set; }

    /// <summary>At least one command may change the shard.</summary>
    public bool HasWrite { get; private set; }

    /// <summary>The batch holds one command that the replica handles itself, not a key command.</summary>
    public bool IsAdministrative => Count == 1 && _commands[0].Kind >= CommandKind.Transfer;

    /// <summary>The shard it was submitted to. Set by <see cref="ShardQueue.Submit"/>.</summary>
    public int Shard { get; internal set; }

    /// <summary>The shard's bookkeeping while it holds the batch.</summary>
    internal BatchProgress Progress;

    /// <summary>Null unless it is sampled. Set before submission (B1).</summary>
    internal WriteTrace? Trace { get; set; }

    /// <summary>Set before submission (B1).</summary>
    internal ClientLabel Client { get; set; }

    public ref readonly Command this[int index] => ref CommandAt(index);

    public static CommandBatch Rent()
    {
        if (t_recent is not { } recent || !recent.TryPop(out var batch))
        {
            if (Pool.TryDequeue(out batch)) Interlocked.Decrement(ref s_pooled);
            else batch = new CommandBatch();
        }

        batch._holders = 1;
        return batch;
    }

    /// <summary>Adds a holder, which must call <see cref="Release"/>.</summary>
    public void Retain()
    {
        if (Interlocked.Increment(ref _holders) <= 1) throw new InvalidOperationException("a batch was retained after its last release");
    }

    public void Release()
    {
        int left = Interlocked.Decrement(ref _holders);
        if (left < 0) throw new InvalidOperationException("a batch was released more often than it was held");
        if (left > 0) return;
        Reset();
        var recent = t_recent ??= new Stack<CommandBatch>();
        if (recent.Count < RecentMax) recent.Push(this);
        else if (Interlocked.Increment(ref s_pooled) <= PooledMax) Pool.Enqueue(this);
        else Interlocked.Decrement(ref s_pooled);
    }

    /// <summary>Appends a command; returns its index, which is also the index of its reply.</summary>
    public int Add(
        CommandKind kind, ReadOnlySpan<byte> key = default, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None)
    {
        ref var command = ref NewCommand(kind, flags);
        command.KeyLength = key.Length;
        command.ValueLength = value.Length;
        _arguments.Append(key);
        _arguments.Append(value);
        return Count - 1;
    }

    internal void AddCopy(CommandBatch from, int index)
    {
        Database = from[index].Database;
        Add(from[index].Kind, from.Key(index), from.Value(index), from[index].Flags);
    }

    /// <summary>Appends a command whose value begins with a number.</summary>
    public int AddWithNumber(
        CommandKind kind, ReadOnlySpan<byte> key, long number, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None)
    {
        ref var command = ref NewCommand(kind, flags);
        command.KeyLength = key.Length;
        command.ValueLength = sizeof(long) + value.Length;
        _arguments.Append(key);
        System.Buffers.Binary.BinaryPrimitives.WriteInt64LittleEndian(_arguments.Reserve(sizeof(long)), number);
        _arguments.Append(value);
        return Count - 1;
    }

    /// <summary>Appends a scan of about <paramref name="count"/> keys. An empty pattern matches all.</summary>
    public int AddScan(ScanCursor from, int count, ReadOnlySpan<byte> pattern, KeyType? type = null)
    {
        ref var command = ref NewCommand(CommandKind.Scan, (CommandFlags)(1 + (int?)type ?? 0));
        command.ValueLength = ScanReader.ArgumentBytes + pattern.Length;
        var arguments = _arguments.Reserve(ScanReader.ArgumentBytes);
        System.Buffers.Binary.BinaryPrimitives.WriteUInt32LittleEndian(arguments, from.Position);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32LittleEndian(arguments[4..], from.Epoch);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32LittleEndian(arguments[8..], count);
        _arguments.Append(pattern);
        return Count - 1;
    }

    /// <summary>Begins a <see cref="CommandKind.SetMany"/>; <see cref="AddPair"/> appends to it until the next command begins.</summary>
    public int AddSetMany()
    {
        NewCommand(CommandKind.SetMany, CommandFlags.None);
        return Count - 1;
    }

    public void AddPair(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        ref var command = ref _commands[Count - 1];
        if (command.Kind != CommandKind.SetMany) throw new InvalidOperationException("pairs belong to a SetMany");
        var header = _arguments.Reserve(PairReader.HeaderBytes);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32LittleEndian(header, key.Length);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32LittleEndian(header[4..], value.Length);
        _arguments.Append(key);
        _arguments.Append(value);
        command.ValueLength += PairReader.HeaderBytes + key.Length + value.Length;
    }

    public ReadOnlySpan<byte> Key(int index)
    {
        ref var command = ref CommandAt(index);
        return _arguments.Slice(command.KeyOffset, command.KeyLength);
    }

    public ReadOnlySpan<byte> Value(int index)
    {
        ref var command = ref CommandAt(index);
        return _arguments.Slice(command.ValueOffset, command.ValueLength);
    }

    public PairReader Pairs(int index) => new(Value(index));

    internal ref Command CommandAt(int index)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)index, (uint)Count, nameof(index));
        return ref _commands[index];
    }

    private ref Command NewCommand(CommandKind kind, CommandFlags flags)
    {
        if (Count == _commands.Length) Array.Resize(ref _commands, _commands.Length * 2);
        ref var command = ref _commands[Count++];
        command = new Command { Kind = kind, Flags = flags, Database = (byte)Database, KeyOffset = _arguments.Length };
        _hasDatabases |= Database != 0;
        HasWrite |= command.IsWrite;
        return ref command;
    }

    private void Reset()
    {
        _arguments.Reset();
        ResetReplies();
        (Count, Database, _hasDatabases) = (0, 0, false);
        ReadOnly = NoTouch = false;
        MaxStalenessMicros = 0;
        HasWrite = false;
        Policy = default;
        Allowance = default;
        Owner = null;
        Router = null;
        Blocked = null;
        OwnerTag = 0;
        Shard = 0;
        Progress = default;
        Trace = null;
        Client = default;
        ArgumentsAt = null;
        MissingArguments = 0;
        ResetSession();
        if (_commands.Length > 1024) _commands = new Command[4];
    }
}
