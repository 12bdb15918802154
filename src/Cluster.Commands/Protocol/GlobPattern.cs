using System.Buffers;

namespace Cluster.Commands.Protocol;

/// <summary>
/// Patterns as Redis has them for keys: `*`, `?`, `[abc]`, `[^a-c]`, `\x`. Bytes, not characters.
/// Stars divide a pattern into parts. The first and the last part are compared in place; each other one is searched for once.
/// Time is linear in pattern plus text, except for a part between two stars that has `?` or a class: that costs up to part times text.
/// </summary>
internal static class GlobPattern
{
    public static bool Matches(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text)
    {
        long steps = long.MaxValue;
        return Matches(pattern, text, ref steps);
    }

    /// <summary>Subtracts its work from <paramref name="steps"/>. If they are negative afterwards, the result means nothing.</summary>
    public static bool Matches(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text, ref long steps)
    {
        steps -= pattern.Length;
        if (steps < 0) return false;
        var part = TakePart(ref pattern, out int width, out _);
        if (width > text.Length || !StartsWith(text, part, ref steps)) return false;
        text = text[width..];
        while (!pattern.IsEmpty)
        {
            pattern = pattern.TrimStart((byte)'*');
            part = TakePart(ref pattern, out width, out bool isLiteral);
            if (width > text.Length) return false;
            if (pattern.IsEmpty) return StartsWith(text[^width..], part, ref steps);
            int at = isLiteral ? FindLiteral(text, part, width, ref steps) : Find(text, part, width, ref steps);
            if (at < 0) return false;
            text = text[(at + width)..];
        }

        return text.IsEmpty;
    }

    /// <summary>Takes the elements before the next star. They match <paramref name="width"/> bytes.</summary>
    private static ReadOnlySpan<byte> TakePart(scoped ref ReadOnlySpan<byte> pattern, out int width, out bool isLiteral)
    {
        int p = 0;
        isLiteral = true;
        for (width = 0; p < pattern.Length && pattern[p] != '*'; width++)
        {
            isLiteral &= pattern[p] is not ((byte)'?' or (byte)'[');
            _ = MatchesOne(pattern, ref p, 0);
        }

        var part = pattern[..p];
        pattern = pattern[p..];
        return part;
    }

    private static bool StartsWith(ReadOnlySpan<byte> text, ReadOnlySpan<byte> part, ref long steps)
    {
        int p = 0;
        bool matches = true;
        for (int t = 0; matches && p < part.Length; t++) matches = MatchesOne(part, ref p, text[t]);
        steps -= p;
        return matches;
    }

    private static int Find(ReadOnlySpan<byte> text, ReadOnlySpan<byte> part, int width, ref long steps)
    {
        for (int at = 0; at <= text.Length - width && steps >= 0; at++)
            if (StartsWith(text[at..], part, ref steps)) return at;
        return -1;
    }

    /// <summary>Knuth-Morris-Pratt. The span's own IndexOf is quadratic on repetitive text.</summary>
    private static int FindLiteral(ReadOnlySpan<byte> text, ReadOnlySpan<byte> part, int width, ref long steps)
    {
        var table = ArrayPool<(byte Value, int Border)>.Shared.Rent(width);
        for (int i = 0, p = 0; i < width; i++, p++)
        {
            if (part[p] == '\\') p++;
            table[i] = (part[p], i == 0 ? 0 : Extend(table, table[i - 1].Border, part[p]));
        }

        int t = 0, matched = 0;
        while (matched < width && t < text.Length) matched = Extend(table, matched, text[t++]);
        ArrayPool<(byte Value, int Border)>.Shared.Return(table);
        steps -= width + t;
        return matched == width ? t - width : -1;
    }

    /// <summary>The longest prefix of the literal that matches after one more byte.</summary>
    private static int Extend((byte Value, int Border)[] table, int matched, byte value)
    {
        while (matched > 0 && table[matched].Value != value) matched = table[matched - 1].Border;
        return table[matched].Value == value ? matched + 1 : 0;
    }

    /// <summary>Matches one non-star element and advances past it.</summary>
    private static bool MatchesOne(ReadOnlySpan<byte> pattern, ref int p, byte value)
    {
        switch (pattern[p])
        {
            case (byte)'?':
                p++;
                return true;
            case (byte)'[':
                p++;
                return MatchesClass(pattern, ref p, value);
            case (byte)'\\' when p + 1 < pattern.Length:
                p += 2;
                return pattern[p - 1] == value;
            default:
                return pattern[p++] == value;
        }
    }

    /// <summary>A class without its ']' ends with the pattern.</summary>
    private static bool MatchesClass(ReadOnlySpan<byte> pattern, ref int p, byte value)
    {
        bool isNot = p < pattern.Length && pattern[p] == '^';
        if (isNot) p++;
        bool found = false;
        while (p < pattern.Length && pattern[p] != ']')
        {
            if (pattern[p] == '\\' && p + 1 < pattern.Length)
            {
                found |= pattern[p + 1] == value;
                p += 2;
            }
            else if (p + 2 < pattern.Length && pattern[p + 1] == '-')
            {
                byte low = Math.Min(pattern[p], pattern[p + 2]);
                byte high = Math.Max(pattern[p], pattern[p + 2]);
                found |= value >= low && value <= high;
                p += 3;
            }
            else
            {
                found |= pattern[p++] == value;
            }
        }

        if (p < pattern.Length) p++;
        return found != isNot;
    }
}
