using System.Text;

namespace Cluster.Commands.Scripting;

/// <summary>What a script or function declares about itself. The values are stored with functions: append only.</summary>
[Flags]
internal enum ScriptFlags
{
    None = 0,
    NoWrites = 1,
    AllowOom = 2,
    AllowStale = 4,
    NoCluster = 8,
    AllowCrossSlotKeys = 16,
}

/// <summary>An error in a script's or library's source or registration. The message is the client's error.</summary>
internal sealed class ScriptException(string error) : Exception(error)
{
    public byte[] Error => Encoding.Latin1.GetBytes(Message);
}

/// <summary>The first line of a script or library, such as `#!lua flags=no-writes` or `#!lua name=queues`.</summary>
internal static class Shebang
{
    public const int NameLengthMax = 256;

    public const string NameRule =
        "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";

    /// <summary>By bit of <see cref="ScriptFlags"/>.</summary>
    public static readonly string[] FlagNames = ["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"];

    /// <summary>None for an unknown name.</summary>
    public static ScriptFlags FlagOf(string name) => Array.IndexOf(FlagNames, name) is >= 0 and var bit ? (ScriptFlags)(1 << bit) : 0;

    /// <summary>The source without a shebang. The line end stays, so line numbers do.</summary>
    public static ReadOnlySpan<byte> Code(ReadOnlySpan<byte> source) =>
        source.StartsWith("#!"u8) ? source[source.IndexOf((byte)'\n')..] : source;

    /// <summary>Null for a script without a shebang. Such a script may try to write even through EVAL_RO.</summary>
    public static ScriptFlags? FlagsOfScript(ReadOnlySpan<byte> source)
    {
        if (!source.StartsWith("#!"u8)) return null;
        string[] words = Words(source, "ERR Invalid script shebang");
        if (words[0] != "#!lua") throw new ScriptException($"ERR Unexpected engine in script shebang: {words[0]}");
        var flags = ScriptFlags.None;
        foreach (string option in words[1..])
        {
            if (!option.StartsWith("flags=", StringComparison.Ordinal))
                throw new ScriptException($"ERR Unknown lua shebang option: {option}");
            foreach (string name in option["flags=".Length..].Split(',', StringSplitOptions.RemoveEmptyEntries))
                flags |= FlagOf(name) != 0 ? FlagOf(name) : throw new ScriptException($"ERR Unexpected flag in script shebang: {name}");
        }

        return flags;
    }

    public static string NameOfLibrary(ReadOnlySpan<byte> source)
    {
        if (!source.StartsWith("#!"u8)) throw new ScriptException("ERR Missing library metadata");
        string[] words = Words(source, "ERR Invalid library metadata");
        string? name = null;
        foreach (string option in words[1..])
        {
            if (!option.StartsWith("name=", StringComparison.OrdinalIgnoreCase))
                throw new ScriptException($"ERR Invalid metadata value given: {option}");
            if (name is not null) throw new ScriptException("ERR Invalid metadata value, name argument was given multiple times");
            name = option["name=".Length..] is var value && value is ['"', .. var quoted, '"'] ? quoted : value;
        }

        if (name is null) throw new ScriptException("ERR Library name was not given");
        if (!IsName(name)) throw new ScriptException("ERR " + NameRule);
        if (!Ascii.EqualsIgnoreCase(words[0], "#!lua")) throw new ScriptException($"ERR Engine '{words[0][2..]}' not found");
        return name;
    }

    public static bool IsName(string name) =>
        name.Length is > 0 and <= NameLengthMax && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '_');

    private static string[] Words(ReadOnlySpan<byte> source, string error) => source.IndexOf((byte)'\n') is >= 0 and < 4096 and var end
        ? Encoding.Latin1.GetString(source[..end]).Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries)
        : throw new ScriptException(error);
}
