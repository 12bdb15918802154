using System.Runtime.InteropServices;
using Cluster.Node.Resp;

namespace Cluster.Node.CommandLine.Move;

/// <summary>
/// Reads the commands of an append-only file or of a replication stream, which have the same form. It takes care of those that change no
/// data, and notes those that a cluster cannot run.
/// </summary>
internal sealed class CommandReader(ByteSource source, Inventory found, DatabaseMap map, ShardMap shards)
{
    /// <summary>A batch adds a little to each command.</summary>
    private const int ArgumentsMax = RespLimits.ArgumentsMax - (1 << 16), BytesMax = RespLimits.CommandBytesMax - (20 << 20);

    private readonly ByteBuffer _bytes = new();
    private readonly List<ArgumentRange> _ranges = [];
    private readonly OptionCheck _options = new();

    /// <summary>By the source's numbers.</summary>
    public long Selected { get; set; }

    public bool IsInTransaction { get; private set; }

    /// <summary>Valid until the next command is read.</summary>
    public CommandArguments Arguments => new(_bytes.Span, CollectionsMarshal.AsSpan(_ranges));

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
        var line = source.Line();
        if (line is [] or [(byte)'#', ..]) return null;
        bool fits = TryReadArguments(SizeIn(line, '*'));
        var arguments = Arguments;
        if (arguments.Count == 0) throw Malformed();
        if (arguments.Is(0, "SELECT"u8) && arguments.Count == 2) Selected = NumberOf(arguments[1]);
        else if (arguments.Is(0, "MULTI"u8) || arguments.Is(0, "EXEC"u8)) IsInTransaction = arguments.Is(0, "MULTI"u8);
        else if (!ChangesNoData(arguments))
        {
            var command = DataCommands.Find(arguments[0]);
            if ((fits ? ObstacleOf(command, arguments) : $"the command {arguments.Text(0)} is too large") is not { } cause)
            {
                found.Commands++;
                return command;
            }

            found.Refuse(cause, arguments[Math.Min(1, arguments.Count - 1)]);
        }

        return null;
    }

    private static DumpFormatException Malformed() => new("a command is malformed");

    private static long SizeIn(ReadOnlySpan<byte> line, char kind) => line.StartsWith((byte)kind) ? NumberOf(line[1..]) : throw Malformed();

    /// <summary>PFCOUNT is sent for the count that it caches.</summary>
    private static bool ChangesNoData(CommandArguments command) => command.Is(0, "PING"u8) || command.Is(0, "REPLCONF"u8)
        || command.Is(0, "PUBLISH"u8) || command.Is(0, "SPUBLISH"u8) || command.Is(0, "PFCOUNT"u8);

    private string? ObstacleOf(DataCommand? command, CommandArguments arguments)
    {
        if (command is null || !command.Accepts(arguments.Count)) return $"the command {arguments.Text(0)} is not supported";
        if (_options.Refuses(command, arguments)) return $"an option of the command {arguments.Text(0)} is not supported";
        if (command.Name == "sort" && map.Of(Selected) is { } database && SortOptions.MayCrossShards(arguments, database, shards))
            return $"a pattern of SORT can name keys of several shards, which needs a whole database (--db {Selected}:1)";
        for (var (at, end) = DatabasesIn(command, arguments); at < end; at++)
            if (NumberOf(arguments[at]) is var named && map.Of(named) is null) return DatabaseMap.Homeless(named);
        return command.Keys != KeyPositions.NoKey && map.Of(Selected) is null ? DatabaseMap.Homeless(Selected) : null;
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
