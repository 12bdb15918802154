using System.Buffers.Text;
using System.Text;

namespace Cluster.Commands.Keys;

/// <summary>The arguments of SCAN.</summary>
/// <param name="PatternAt">The index of the pattern; 0 if there is none.</param>
/// <param name="IsUnknownType">TYPE names a type that no key can have.</param>
internal readonly record struct KeyScan(ulong Cursor, int Count, int PatternAt, KeyType? Type, bool IsUnknownType)
{
    public const ulong CursorMax = (1UL << 53) - 1;

    /// <summary>The hash slot that CLUSTERSCAN is limited to.</summary>
    public int? Slot { get; init; }

    public static ReadOnlySpan<byte> InvalidCursor => "ERR invalid cursor"u8;

    /// <summary>Returns the error, or nothing.</summary>
    public static ReadOnlySpan<byte> Parse(CommandArguments arguments, out KeyScan scan)
    {
        bool isNumber = Utf8Parser.TryParse(arguments[1], out ulong cursor, out int used) && used == arguments[1].Length;
        scan = new KeyScan(cursor, Count: 10, PatternAt: 0, Type: null, IsUnknownType: false);
        if (!isNumber || cursor > CursorMax) return InvalidCursor;
        for (int i = 2; i < arguments.Count; i += 2)
        {
            if (i + 1 == arguments.Count) return "ERR syntax error"u8;
            if (arguments.Is(i, "MATCH"u8)) scan = scan with { PatternAt = i + 1 };
            else if (arguments.Is(i, "TYPE"u8)) scan = scan.WithType(arguments[i + 1]);
            else if (arguments.Is(i, "SLOT"u8) && arguments.Is(0, "CLUSTERSCAN"u8))
            {
                if (!StrictInteger.TryParse(arguments[i + 1], out long slot) || slot is < 0 or >= HashSlot.Count)
                    return "ERR Invalid or out of range slot"u8;
                scan = scan with { Slot = (int)slot };
            }
            else if (!arguments.Is(i, "COUNT"u8)) return "ERR syntax error"u8;
            else if (!StrictInteger.TryParse(arguments[i + 1], out long count)) return CommandCall.NotAnInteger;
            else if (count < 1) return "ERR syntax error"u8;
            else scan = scan with { Count = (int)Math.Min(count, int.MaxValue) };
        }

        return default;
    }

    private KeyScan WithType(ReadOnlySpan<byte> name)
    {
        for (var type = KeyType.String; type <= KeyType.Json; type++)
            if (Ascii.EqualsIgnoreCase(name, KeyTags.NameBytesOf(type))) return this with { Type = type, IsUnknownType = false };
        return this with { IsUnknownType = true };
    }
}
