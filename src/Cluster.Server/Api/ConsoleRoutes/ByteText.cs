using System.Buffers;
using System.Globalization;
using System.Text;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <summary>
/// Any bytes as text that is safe to show and can be typed back. Visible UTF-8 stays as it is. The rest becomes \n, \r, \t or \xHH, and a
/// backslash is doubled.
/// </summary>
internal static class ByteText
{
    private const string Escaped = "\\\n\r\t", Letters = "\\nrt";
    private const int NonJoiner = 0x200C, Joiner = 0x200D, BlackFlag = 0x1F3F4, FirstTag = 0xE0020, LastTag = 0xE007F;

    public static string Of(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        Rune previous = default;
        for (int length; !bytes.IsEmpty; bytes = bytes[length..])
        {
            bool isValid = Rune.DecodeFromUtf8(bytes, out var rune, out length) == OperationStatus.Done;
            bool isShown = isValid && (IsVisible(rune) || Joins(previous, rune, bytes[length..]));
            previous = isShown ? rune : default;
            if (Escaped.IndexOf((char)bytes[0]) is >= 0 and var known) text.Append('\\').Append(Letters[known]);
            else if (isShown) text.Append(CultureInfo.InvariantCulture, $"{rune}");
            else foreach (byte value in bytes[..length]) text.Append(CultureInfo.InvariantCulture, $"\\x{value:x2}");
        }

        return text.ToString();
    }

    /// <summary>A backslash that begins no escape stands for itself.</summary>
    public static byte[] Parse(string text)
    {
        var bytes = new List<byte>(text.Length);
        for (var rest = Encoding.UTF8.GetBytes(text).AsSpan(); !rest.IsEmpty;)
        {
            var (value, length) = rest switch
            {
                [(byte)'\\', var letter, ..] when Letters.IndexOf((char)letter) is >= 0 and var known => ((byte)Escaped[known], 2),
                [(byte)'\\', (byte)'x', _, _, ..]
                    when byte.TryParse(rest[2..4], NumberStyles.AllowHexSpecifier, null, out byte hex) => (hex, 4),
                _ => (rest[0], 1),
            };
            bytes.Add(value);
            rest = rest[length..];
        }

        return [.. bytes];
    }

    /// <summary>Joiners belong to emoji and to scripts such as Persian, and tags to the flags of regions. Elsewhere they hide.</summary>
    /// <param name="previous">Zero unless it is shown.</param>
    private static bool Joins(Rune previous, Rune rune, ReadOnlySpan<byte> rest) => rune.Value switch
    {
        NonJoiner or Joiner => !previous.IsAscii
            && Rune.DecodeFromUtf8(rest, out var next, out _) == OperationStatus.Done && !next.IsAscii && IsVisible(next),
        >= FirstTag and <= LastTag => previous.Value is BlackFlag or (>= FirstTag and < LastTag),
        _ => false,
    };

    private static bool IsVisible(Rune rune) => Rune.GetUnicodeCategory(rune)
        is not (UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator);
}
