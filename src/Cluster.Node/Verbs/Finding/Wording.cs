using System.Globalization;
using System.Text;

namespace Cluster.Node.Verbs.Finding;

/// <summary>The pieces of the lines of `archive find`. A user's name never breaks a line or a command.</summary>
internal static class Wording
{
    public static string Count(long count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count} {noun}{(count == 1 ? "" : "s")}");

    /// <summary>For example "3 rows deleted, 1 inserted". Null if all counts are 0.</summary>
    public static string? Tally(string noun, long deleted, long updated, long inserted)
    {
        (long Count, string What)[] all = [(deleted, "deleted"), (updated, "updated"), (inserted, "inserted")];
        var parts = all.Where(part => part.Count > 0).Select((part, at) =>
            string.Create(CultureInfo.InvariantCulture, $"{(at == 0 ? Count(part.Count, noun) : part.Count)} {part.What}")).ToList();
        return parts.Count == 0 ? null : string.Join(", ", parts);
    }

    public static string Name(byte[] name) => Argument(Encoding.UTF8.GetString(name));

    /// <summary>One word for a POSIX shell.</summary>
    public static string Argument(string text)
    {
        if (text.Length > 0 && text.All(letter => char.IsLetterOrDigit(letter) || "-_.:/@".Contains(letter))) return text;
        return text.Any(char.IsControl) ? $"$'{string.Concat(text.Select(Escape))}'" : $"'{text.Replace("'", @"'\''")}'";
    }

    private static string Escape(char letter) =>
        char.IsControl(letter) ? $@"\u{(int)letter:x4}" : letter is '\\' or '\'' ? $@"\{letter}" : $"{letter}";
}
