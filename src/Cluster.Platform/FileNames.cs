using System.Text.RegularExpressions;

namespace Cluster.Platform;

/// <summary>Users' names as file names. Windows reserves some, and it and macOS ignore case.</summary>
internal static partial class FileNames
{
    /// <summary>Ends the name of a file that is not complete, or no longer needed.</summary>
    public const string TemporarySuffix = ".tmp";

    /// <summary>For full paths. On macOS it depends on the volume whether case counts.</summary>
    public static StringComparison Comparison =>
        OperatingSystem.IsWindows() ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;

    public static StringComparer Comparer => StringComparer.FromComparison(Comparison);

    /// <summary>Null, or why this system cannot take it as the name of a file or folder.</summary>
    public static string? Problem(string name) => OperatingSystem.IsWindows() ? ProblemOnWindows(name) : null;

    /// <summary>The same for the last name of a path as it was typed.</summary>
    public static string? ProblemOfPath(string path) => Problem(Path.GetFileName(Path.TrimEndingDirectorySeparator(path)));

    public static string? ProblemOnWindows(string name) =>
        Device().IsMatch(name) ? $"Windows reserves the name '{name}' for a device"
        : name.Contains('"') ? $"the name '{name}' has a quote; on a command line, leave out the backslash before a closing quote"
        : Forbidden().IsMatch(name) ? $"a name on Windows has no control character and none of <>:\"|?*, unlike '{name}'"
        : null;

    /// <summary>
    /// Turns up to 64 letters, digits, dashes and underscores into a name that every system takes and keeps apart from all others. A name
    /// with capitals or a reserved one gets a suffix with a bit for each capital: "Users+1", "con+0".
    /// </summary>
    public static string Encode(string name)
    {
        var capitals = name.Index().Aggregate(0UL, static (bits, at) => char.IsAsciiLetterUpper(at.Item) ? bits | 1UL << at.Index : bits);
        return capitals == 0 && ProblemOnWindows(name) is null ? name : $"{name}+{capitals:x}";
    }

    public static string Decode(string fileName) => fileName.Split('+')[0];

    [GeneratedRegex(@"^(CON|PRN|AUX|NUL|CONIN\$|CONOUT\$|(COM|LPT)[1-9¹²³]) *(\.|$)", RegexOptions.IgnoreCase)]
    private static partial Regex Device();

    [GeneratedRegex("""[<>:"|?*\x00-\x1F]""")]
    private static partial Regex Forbidden();
}
