using System.Collections;
using System.Runtime.InteropServices;
using Cluster.Commands.Placement;
using Cluster.Commands.Table;
using Cluster.Server.Redis.Protocol;

namespace Cluster.Node.Import.Source;

/// <summary>
/// Reads the commands of an append-only file or of a replication stream, which have the same form. It takes care of those that change no
/// data, and notes those that a cluster cannot run.
/// </summary>
/// <param name="slots">Those of the master of a Redis Cluster that sends the commands.</param>
internal sealed class CommandReader(ByteSource source, Inventory found, DatabaseMap map, ShardMap shards, BitArray? slots = null)
{
    /// <summary>A batch adds a little to each command.</summary>
    private const int ArgumentsMax = RespLimits.ArgumentsMax - (1 << 16), BytesMax = RespLimits.CommandBytesMax - (20 << 20);

    private readonly ByteBuffer _bytes = new();
    private readonly List<ArgumentRange> _ranges = [];
    private readonly List<int> _keys = [];
    private readonly OptionCheck _options = new();
    private readonly CommandFilter _filter = new(map.Selection);
    private readonly CombinedKeys _combined = new(map, shards);
    private readonly ArgumentList _part = new();
    private Relevance _relevance;

    /// <summary>By the source's numbers.</summary>
    public long Selected { get; set; }

    /// <inheritdoc cref="ImportOptions.LacksJson"/>
    public bool LacksJson { get; init; }

    /// <inheritdoc cref="ImportOptions.Json"/>
    public JsonModule Json { get; init; }

    public bool IsInTransaction { get; private set; }

    /// <summary>Valid until the next command is read.</summary>
    public CommandArguments Arguments =>
        _relevance == Relevance.Part ? _part.Arguments : new(_bytes.Span, CollectionsMarshal.AsSpan(_ranges));

    /// <summary>The arguments that are numbers of databases, from the first to below the end.</summary>
    public static (int First, int End) DatabasesIn(DataCommand command, CommandArguments arguments)
    {
        for (int i = 3; command.Name == "copy" && i + 1 < arguments.Count; i++)
            if (arguments.Is(i, "DB"u8)) return (i + 1, i + 2);
        return command.Name switch { "move" => (2, 3), "swapdb" => (1, 3), _ => default };
    }

    public static long NumberOf(ReadOnlySpan<byte> digits) =>
        StrictInteger.TryParse(digits, out long number) && number >= 0 ? number : throw Malformed();

    /// <summary>Reads one command. Returns null if there is nothing to run for it.</summary>
    public DataCommand? Next()
    {
        _relevance = Relevance.Whole;
        var line = source.Line();
        if (line is [] or [(byte)'#', ..]) return null;
        bool fits = TryReadArguments(SizeIn(line, '*'));
        var arguments = Arguments;
        if (arguments.Count == 0) throw Malformed();
        if (arguments.Is(0, "SELECT"u8) && arguments.Count == 2) Selected = NumberOf(arguments[1]);
        else if (arguments.Is(0, "MULTI"u8) || arguments.Is(0, "EXEC"u8))
        {
            IsInTransaction = arguments.Is(0, "MULTI"u8);
            _combined.Reset();
        }
        else if (!ChangesNoData(arguments) && DataCommands.Find(arguments[0]) is var command && !IsOfMigration(command, arguments))
        {
            _relevance = _filter.Judge(command, arguments, Selected, fits, _part);
            if (_relevance == Relevance.Part) command = DataCommands.Find(Arguments[0]);
            if (_relevance != Relevance.None && TryAdmit(command, Arguments, fits)) return command;
        }

        return null;
    }

    private static DumpFormatException Malformed() => new("a command is malformed");

    private static long SizeIn(ReadOnlySpan<byte> line, char kind) => line.StartsWith((byte)kind) ? NumberOf(line[1..]) : throw Malformed();

    /// <summary>PFCOUNT is sent for the count that it caches.</summary>
    private static bool ChangesNoData(CommandArguments command) => command.Is(0, "PING"u8) || command.Is(0, "REPLCONF"u8)
        || command.Is(0, "PUBLISH"u8) || command.Is(0, "SPUBLISH"u8) || command.Is(0, "PFCOUNT"u8);

    private static bool IsCluster(CommandArguments command, ReadOnlySpan<byte> subcommand) =>
        command.Count > 1 && command.Is(0, "CLUSTER"u8) && command.Is(1, subcommand);

    private bool TryAdmit(DataCommand? command, CommandArguments arguments, bool fits)
    {
        string? cause = _relevance == Relevance.Dependent ? $"the command {arguments.Text(0)} may depend on a key that is not selected"
            : fits ? ObstacleOf(command, arguments) : $"the command {arguments.Text(0)} is too large";
        if (cause is null && found.LeftOut.TryPass(command!, arguments, Selected))
        {
            found.Commands++;
            // The clients of a Redis Cluster keep to one hash slot already.
            if (slots is null) found.Objection ??= _combined.Add(command!, arguments, Selected, IsInTransaction);
            if (found.Modules.Pass(command!, arguments, _keys) is > 0 and var key)
                found.Refuse("only the expiry time, if KEEPTTL has taken one from a module's key", arguments[key]);
            return true;
        }

        cause ??= "its command depends on a value or command that is left out";
        if (!TryLeaveOut(command, arguments, fits))
            throw new ObstacleException($"{cause}. Even --partial cannot go past it, because it may have changed any key");
        found.Refuse(cause, arguments[Math.Min(1, arguments.Count - 1)]);
        return false;
    }

    /// <summary>
    /// A master also sends the keys of a slot that it is receiving, and deletes them if that is cancelled. Only the owner's count.
    /// </summary>
    /// <exception cref="StaleCopyException">Keys have got another owner, whose commands have no order with the first one's.</exception>
    private bool IsOfMigration(DataCommand? command, CommandArguments arguments)
    {
        if (slots is null) return false;
        bool isStep = IsCluster(arguments, "SYNCSLOTS"u8) || IsCluster(arguments, "SETSLOT"u8);
        if (command?.Name == "restore-asking" || (isStep && arguments.Count > 4 && arguments.Is(4, "SUCCESS"u8)))
            throw new StaleCopyException("keys have moved between the source's masters");
        if (arguments.Is(0, "TRIMSLOTS"u8) || IsCluster(arguments, "FLUSHSLOT"u8))
            throw new StaleCopyException("a master has dropped the keys of some hash slots");
        return isStep || (command?.Keys.Find(arguments, _keys) is [var key, ..] && !slots[HashSlot.Of(arguments[key])]);
    }

    /// <summary>Notes the keys that the command would have changed. Returns false if they are unknown.</summary>
    private bool TryLeaveOut(DataCommand? command, CommandArguments arguments, bool fits)
    {
        if (command is null && ModuleKeys.ChangesOnlyThose(arguments))
        {
            if (arguments.Count > 1) found.Modules.Add(arguments[1]);
            return true;
        }

        if (command is null) return IsCluster(arguments, "SYNCSLOTS"u8) || map.Of(Selected) is null;
        if (_relevance == Relevance.Dependent && command.Name is "eval" or "evalsha") return false;
        if (fits ? !command.Accepts(arguments.Count) : !command.Keys.IsSingle || arguments.Count < DatabasesIn(command, arguments).End)
            return false;
        if (command.Name == "swapdb") return map.Of(NumberOf(arguments[1])) is null && map.Of(NumberOf(arguments[2])) is null;
        found.LeftOut.AddChangedBy(command, arguments, Selected, map);
        return true;
    }

    private string? ObstacleOf(DataCommand? command, CommandArguments arguments)
    {
        if (command is null || !command.Accepts(arguments.Count)) return $"the command {arguments.Text(0)} is not supported";
        if (_options.Refuses(command, arguments)) return $"an option of the command {arguments.Text(0)} is not supported";
        if (command.Group == CommandGroup.Json && LacksJson) return ImportOptions.NoJson;
        if (JsonReplay.ObstacleOf(Json, command, arguments) is { } obstacle) return obstacle;
        if (command.Name == "sort" && map.Of(Selected) is { } database && SortOptions.MayCrossShards(arguments, database, shards))
            return $"a pattern of SORT can name keys of several shards, which needs a whole database (--db {Selected}:1)";
        for (var (at, end) = DatabasesIn(command, arguments); at < end; at++)
            if (NumberOf(arguments[at]) is var named && map.Of(named) is null) return map.Homeless(named);
        return command.Keys != KeyPositions.NoKey && map.Of(Selected) is null ? map.Homeless(Selected) : null;
    }

    /// <summary>Returns false if the command is too large. It keeps only its beginning then.</summary>
    private bool TryReadArguments(long count)
    {
        _bytes.Reset(keptBytesMax: 4 << 20);
        _ranges.Clear();
        bool fits = true;
        for (; count > 0; count--)
        {
            long length = SizeIn(source.Line(), '$');
            fits &= length <= Math.Min(RespLimits.BulkBytesMax, BytesMax - _bytes.Length) && _ranges.Count < ArgumentsMax;
            if (fits) _ranges.Add(new ArgumentRange(_bytes.Length, (int)length));
            source.Read(length, fits ? _bytes : null);
            if (!source.Take(2).SequenceEqual("\r\n"u8)) throw Malformed();
        }

        return fits;
    }
}
