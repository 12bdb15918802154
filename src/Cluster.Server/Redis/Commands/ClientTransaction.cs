using System.Buffers;
using Cluster.Commands.Protocol;
using Cluster.Platform.Memory;
using Cluster.Server.Redis.Protocol;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Commands;

/// <summary>A watched key. The connection's writer sets the token from the WATCH reply. The reader accepts no command until then.</summary>
internal sealed class WatchedKey(int database, byte[] key)
{
    public int Database => database;

    public byte[] Key => key;

    public WatchToken Token { get; set; } = WatchToken.Unknown;
}

/// <summary>A connection's queued commands and watched keys. Except for the tokens, only the connection's reader accesses it.</summary>
internal sealed class ClientTransaction
{
    /// <summary>Bytes of the commands between MULTI and EXEC, with the watched keys. EXEC copies them twice more.</summary>
    public static long BytesMax => Math.Min(RespLimits.CommandBytesMax, MemoryBudget.OfProcess.Plan.CommandBytesMax / 2);

    private const string TooLarge = "ERR the transaction is too large: it has at most ";

    private const int CommandsMax = 64 * 1024;
    private const int WatchesMax = 1024;

    /// <summary>The total over all queued commands. Even an empty argument costs memory at EXEC.</summary>
    private const int ArgumentsMax = RespLimits.ArgumentsMax;

    private const int KeptEntriesMax = 1024;
    private const int RangeBytes = 8;
    private const int QueuedBytes = 32;

    private readonly List<Queued> _commands = [];
    private readonly List<ArgumentRange> _ranges = [];
    private ArrayBufferWriter<byte> _bytes = new(256);
    private long _watchedBytes;

    private readonly record struct Queued(CommandSpec Spec, int Database, int Bytes, int Length, int Ranges, int Arguments);

    /// <summary>After MULTI: commands are queued.</summary>
    public bool IsOpen { get; set; }

    /// <summary>The database after the queued commands.</summary>
    public int Database { get; set; }

    /// <summary>A command could not be queued, so EXEC will abort.</summary>
    public bool IsBroken { get; set; }

    /// <summary>For redirects: the shard of the first key after MULTI.</summary>
    public int? FirstShard { get; set; }

    /// <summary>The index of the last queued command that reads or writes, or 0.</summary>
    public int LastOnKeys { get; private set; }

    public List<WatchedKey> Watches { get; } = [];

    public int Count => _commands.Count;

    /// <summary>A WATCH was refused before it reached a shard. The next EXEC must not run unguarded, so it answers nil.</summary>
    public bool HasFailedWatch { get; set; }

    public long HeldBytes => _watchedBytes + _bytes.Capacity + _ranges.Capacity * RangeBytes + _commands.Capacity * QueuedBytes;

    /// <summary>The error for more than <see cref="BytesMax"/>.</summary>
    public static string TooManyBytes =>
        $"{TooLarge}{BytesMax >> 20} MiB{(BytesMax < RespLimits.CommandBytesMax ? " with this node's memory (cluster.memory-limit)" : "")}";

    /// <summary>Null if it may watch those keys too.</summary>
    public string? RefusalOfWatch(CommandArguments watch) =>
        Watches.Count + watch.Count - 1 > WatchesMax ? $"ERR too many watched keys: a connection watches at most {WatchesMax}"
        : _watchedBytes + BytesOf(watch) > BytesMax ? TooManyBytes
        : null;

    public void Watch(WatchedKey watched)
    {
        Watches.Add(watched);
        _watchedBytes += watched.Key.Length;
    }

    public void Unwatch()
    {
        Watches.Clear();
        _watchedBytes = 0;
        HasFailedWatch = false;
    }

    /// <summary>Returns the error if the transaction would become too large, or null.</summary>
    /// <param name="databases">How many there are.</param>
    public string? Queue(CommandSpec spec, CommandArguments arguments, int databases)
    {
        int length = BytesOf(arguments);
        if (_commands.Count >= CommandsMax) return $"{TooLarge}{CommandsMax} commands";
        if (_ranges.Count + arguments.Count > ArgumentsMax) return $"{TooLarge}{ArgumentsMax} arguments";
        if (_watchedBytes + _bytes.WrittenCount + length > BytesMax) return TooManyBytes;
        if (ConnectionCommands.DatabaseOf(arguments) is { } selected && selected < databases) Database = (int)selected;
        if (spec.NeedsDatabase) LastOnKeys = _commands.Count;
        _commands.Add(new Queued(spec, Database, _bytes.WrittenCount, length, _ranges.Count, arguments.Count));
        int offset = 0;
        for (int i = 0; i < arguments.Count; i++)
        {
            _ranges.Add(new ArgumentRange(offset, arguments[i].Length));
            _bytes.Write(arguments[i]);
            offset += arguments[i].Length;
        }

        return null;
    }

    public int DatabaseOf(int index) => _commands[index].Database;

    public CommandSpec SpecOf(int index) => _commands[index].Spec;

    public CommandArguments ArgumentsOf(int index)
    {
        var command = _commands[index];
        var ranges = System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_ranges);
        return new CommandArguments(
            _bytes.WrittenSpan.Slice(command.Bytes, command.Length), ranges.Slice(command.Ranges, command.Arguments));
    }

    /// <summary>As after EXEC or DISCARD: nothing is queued or watched.</summary>
    public void Reset()
    {
        IsOpen = IsBroken = false;
        FirstShard = null;
        LastOnKeys = 0;
        _commands.Clear();
        _ranges.Clear();
        if (_ranges.Capacity > KeptEntriesMax) _ranges.Capacity = _commands.Capacity = 0;
        Unwatch();
        if (_bytes.Capacity > 16 * 1024) _bytes = new ArrayBufferWriter<byte>(256);
        else _bytes.ResetWrittenCount();
    }

    private static int BytesOf(CommandArguments arguments)
    {
        int length = 0;
        for (int i = 0; i < arguments.Count; i++) length += arguments[i].Length;
        return length;
    }
}
