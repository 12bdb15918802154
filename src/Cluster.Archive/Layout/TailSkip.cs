using System.Globalization;

namespace Cluster.Archive.Layout;

/// <summary>A run of one node's tails that are superseded, but cannot be deleted. Its name says all (docs/formats/archive.md).</summary>
/// <param name="Folder">Ends with a slash.</param>
internal readonly record struct TailSkip(string Folder, long First, long Last)
{
    private const string Suffix = ".skip";

    /// <summary>Sorts before the first of its tails, and before the shorter skips that start there.</summary>
    public string Name => FormattableString.Invariant($"{Folder}{First:x16}-{~Last:x16}{Suffix}");

    /// <summary>Sorts after the last of its tails, and before the next sequence.</summary>
    public string End => FormattableString.Invariant($"{Folder}{Last:x16}z");

    /// <summary>The run in the name of a skip, or the one sequence in that of a tail's object. Null for other names.</summary>
    public static TailSkip? Of(string name)
    {
        var file = name.AsSpan(name.LastIndexOf('/') + 1);
        if (file.Length < 16 || Hex(file[..16]) is not (>= 0 and var first))
            return null;
        var skip = new TailSkip(name[..^file.Length], first, file.Length > 33 ? ~Hex(file[17..33]) ?? -1 : -1);
        return skip.Last >= first && skip.Name == name ? skip
            : file[16..].StartsWith(".tail", StringComparison.Ordinal) ? skip with { Last = first }
            : null;
    }

    public bool Covers(TailSkip? other) => other is { } span && span.Folder == Folder && span.First >= First && span.Last <= Last;

    private static long? Hex(ReadOnlySpan<char> digits) =>
        long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value) ? value : null;
}
